"""Runs ``every-fault --service`` with each service, and stores the trials in ``docs/results``.

This fails unless each gets the verdict that its design implies. The port 9092 must be free.
"""

from __future__ import annotations

import argparse
import shlex
from pathlib import Path

from scripts.long_forms.parts import run_part
from tests.everyfault.long_forms.runs import build_command
from tests.everyfault.long_forms.selection import add_directory_option, parse_selection
from tests.everyfault.long_forms.services.catalog import SERVICES
from tests.everyfault.long_forms.services.checks import check_service
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.runs import list_arguments


def _parse_arguments() -> tuple[argparse.Namespace, list[Installation]]:
    parser = argparse.ArgumentParser(prog="python -m tests.everyfault.long_forms.services", description=__doc__)
    parser.add_argument("--runs", type=int, default=1, metavar="N", help="judge each correct service N times")
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--print", action="store_true", help="only print the shell commands")
    modes.add_argument("--install", action="store_true", help="only install the services")
    add_directory_option(parser, Path("build/services"))
    options, services = parse_selection(parser, SERVICES)
    if options.runs < 1:
        parser.error("--runs: must be at least 1")
    return options, [Installation(service, options.directory) for service in services]


def main() -> None:
    """Install and judge the selected services, or print their commands."""
    options, installations = _parse_arguments()
    if options.print:
        for installation in installations:
            print(f"# {installation.service.name}\n{shlex.join(build_command(list_arguments(installation)))}")
        return
    for installation in installations:
        installation.update()
    if options.install:
        return

    surprises = []
    for installation in installations:
        surprises += run_part(installation.service.name, check_service, installation, options.runs)
    if surprises:
        raise SystemExit("\n".join(surprises))


if __name__ == "__main__":
    main()
