"""Runs both variants of each bug on plain Kafka and under ``every-fault``, and stores the trials in ``docs/results``.

A known miss is no failure. The run fails if a bug does not reproduce, or if a result differs from its review in
``reviews.py``. The ports 9092, 15432, 18080 and 18081 must be free.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from pathlib import Path

from scripts.long_forms.parts import run_part
from tests.everyfault.long_forms.public_bugs.catalog import BUGS, Bug
from tests.everyfault.long_forms.public_bugs.reproductions import check_delivery, reproduce
from tests.everyfault.long_forms.public_bugs.trials import check_variant
from tests.everyfault.long_forms.selection import add_directory_option, parse_selection
from tests.everyfault.long_forms.services.catalog import Service
from tests.everyfault.long_forms.services.installation import Installation


def _parse_arguments() -> tuple[argparse.Namespace, list[Service]]:
    parser = argparse.ArgumentParser(prog="python -m tests.everyfault.long_forms.public_bugs", description=__doc__)
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--install", action="store_true", help="only install the services")
    modes.add_argument("--reproduce", action="store_true", help="only run the services on plain Kafka; store nothing")
    add_directory_option(parser, Path("build/public-bugs"))
    return parse_selection(parser, [service for bug in BUGS for service in bug.services])


def _check_reproduction(bug: Bug, service: Service, directory: Path) -> Iterator[str]:
    delivery = reproduce(bug, Installation(service, directory))
    return (f"{service.name}: {line}" for line in check_delivery(delivery, is_faulty=bug.affects(service)))


def main() -> None:
    """Install and run the selected services."""
    options, services = _parse_arguments()
    for service in services:
        Installation(service, options.directory).update()
    if options.install:
        return

    check = _check_reproduction if options.reproduce else check_variant
    variants = [(bug, service) for bug in BUGS for service in bug.services if service in services]
    surprises = []
    for bug, service in variants:
        surprises += run_part(service.name, check, bug, service, options.directory)
    if surprises:
        raise SystemExit("\n".join(surprises))


if __name__ == "__main__":
    main()
