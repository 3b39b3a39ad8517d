"""Runs ``every-fault --service`` with services that have a database, an HTTP API or callers.

The trials are stored in ``docs/results``. This fails unless each service gets the verdict that its design implies.
The ports 9092, 15432 and 18080 must be free.
"""

from __future__ import annotations

import argparse
import shlex
from pathlib import Path

from scripts.long_forms.parts import run_part
from tests.everyfault.long_forms.dependencies.catalog import CA_FILE, DATABASE_PORT, SCENARIOS, Scenario
from tests.everyfault.long_forms.dependencies.checks import DEFAULT_REPEAT_COUNT, check_scenario
from tests.everyfault.long_forms.runs import build_command
from tests.everyfault.long_forms.selection import add_directory_option, parse_selection
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.runs import list_arguments


def _parse_arguments() -> tuple[argparse.Namespace, list[Scenario]]:
    parser = argparse.ArgumentParser(prog="python -m tests.everyfault.long_forms.dependencies", description=__doc__)
    parser.add_argument(
        "--repeats",
        type=int,
        default=DEFAULT_REPEAT_COUNT,
        metavar="N",
        help="after the full run of a correct service, run the cases at its calls N more times; default: %(default)s",
    )
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument(
        "--print", action="store_true", help=f"only print the shell commands; replace {DATABASE_PORT} and {CA_FILE}"
    )
    modes.add_argument("--install", action="store_true", help="only install the services")
    add_directory_option(parser, Path("build/dependencies"))
    options, scenarios = parse_selection(parser, SCENARIOS)
    if options.repeats < 0:
        parser.error("--repeats: must be at least 0")
    return options, scenarios


def _print_command(installation: Installation) -> None:
    service = installation.service
    command = build_command(list_arguments(installation), faults=service.lossy_cases)
    print(f"# {service.name}\n{shlex.join(command)}")


def main() -> None:
    """Install and judge the selected services, or print their commands."""
    options, scenarios = _parse_arguments()
    installations = [Installation(scenario.service, options.directory) for scenario in scenarios]
    if options.print:
        for installation in installations:
            _print_command(installation)
        return
    for installation in installations:
        installation.update()
    if options.install:
        return

    surprises = []
    for scenario in scenarios:
        surprises += run_part(scenario.name, check_scenario, scenario, options.directory, options.repeats)
    if surprises:
        raise SystemExit("\n".join(surprises))


if __name__ == "__main__":
    main()
