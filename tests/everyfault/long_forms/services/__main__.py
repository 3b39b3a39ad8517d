"""Runs ``every-fault --service`` with each service, and writes the table of ``docs/reference/services.md``.

This fails unless each gets the verdict that its design implies. The port 9092 must be free.
"""

from __future__ import annotations

import argparse
import shlex
from collections.abc import Iterator

from scripts.long_forms.parts import run_part
from tests.everyfault.long_forms.selection import parse_selection
from tests.everyfault.long_forms.services.catalog import DIRECTORY, SERVICES
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.instances import INSTANCE_OPTIONS, list_instance_surprises, run_two_instances
from tests.everyfault.long_forms.services.page import update_page
from tests.everyfault.long_forms.services.runs import build_command, list_surprises, run_service


def _parse_arguments() -> tuple[argparse.Namespace, list[Installation]]:
    parser = argparse.ArgumentParser(prog="python -m tests.everyfault.long_forms.services", description=__doc__)
    parser.add_argument("--runs", type=int, default=1, metavar="N", help="judge each correct service N times")
    parser.add_argument("--slow", action="store_true", help="include Kafka Streams with its defaults")
    parts = parser.add_mutually_exclusive_group()
    parts.add_argument("--single", action="store_true", help="run only the default cases, with one instance")
    parts.add_argument("--instances", action="store_true", help="run only the cases with two instances")
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--print", action="store_true", help="only print the shell commands")
    modes.add_argument("--install", action="store_true", help="only install the services")
    options, services = parse_selection(parser, DIRECTORY, SERVICES)
    if options.runs < 1:
        parser.error("--runs: must be at least 1")
    services = [service for service in services if options.slow or not service.is_slow]
    if not services:
        parser.error("--only: matches only slow services; add --slow")
    if options.instances:
        services = [service for service in services if service.runs_with_two_instances]
        if not services:
            parser.error("--instances: --only matches no correct service that can have two instances")
    return options, [Installation(service, options.directory) for service in services]


def _check_service(installation: Installation, run_count: int) -> Iterator[str]:
    """Print the result of each run, and yield what was not expected."""
    service = installation.service
    for run in run_service(installation, 1 if service.lossy_cases else run_count):
        print(f"{service.name}: {run.summarize()}", flush=True)
        yield from (f"{service.name}: {line}" for line in list_surprises(service, run))


def _check_two_instances(installation: Installation) -> Iterator[str]:
    """Print the result of the run with two instances, and yield what was not expected."""
    label = f"{installation.service.name}, two instances"
    run = run_two_instances(installation)
    print(f"{label}: {run.summarize()}", flush=True)
    yield from (f"{label}: {line}" for line in list_instance_surprises(installation.service, run))


def main() -> None:
    """Install and judge the selected services, or print their commands."""
    options, installations = _parse_arguments()
    if options.print:
        extra_options = INSTANCE_OPTIONS if options.instances else ()
        for installation in installations:
            print(f"# {installation.service.name}\n{shlex.join(build_command(installation, *extra_options))}")
        return
    for installation in installations:
        installation.update()
    if options.install:
        return

    surprises: list[str] = []
    for installation in installations:
        name = installation.service.name
        if not options.instances:
            surprises += run_part(name, _check_service, installation, options.runs)
        if not options.single and installation.service.runs_with_two_instances:
            surprises += run_part(f"{name}, two instances", _check_two_instances, installation)
    update_page(options.directory)
    if surprises:
        raise SystemExit("\n".join(surprises))


if __name__ == "__main__":
    main()
