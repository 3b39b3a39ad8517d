"""Runs both variants of each bug on plain Kafka and under ``every-fault``. Writes ``docs/reference/public-bugs.md``.

A known miss is no failure. The run fails if a bug does not reproduce, or if a result differs from its review in
``reviews.py``. The ports 9092, 15432, 18080 and 18081 must be free.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator, Sequence
from pathlib import Path

from scripts.long_forms.parts import run_part
from tests.everyfault.long_forms.public_bugs.catalog import BUGS, Bug
from tests.everyfault.long_forms.public_bugs.page import update_page
from tests.everyfault.long_forms.public_bugs.reproductions import check_delivery, reproduce
from tests.everyfault.long_forms.public_bugs.results import load_result
from tests.everyfault.long_forms.public_bugs.trials import run_trial
from tests.everyfault.long_forms.selection import parse_selection
from tests.everyfault.long_forms.services.catalog import Service
from tests.everyfault.long_forms.services.installation import Installation


def _parse_arguments() -> tuple[argparse.Namespace, list[Service]]:
    parser = argparse.ArgumentParser(prog="python -m tests.everyfault.long_forms.public_bugs", description=__doc__)
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--install", action="store_true", help="only install the services")
    modes.add_argument("--reproduce", action="store_true", help="only run the services on plain Kafka")
    modes.add_argument("--trials", action="store_true", help="only run the services under every-fault")
    modes.add_argument("--page", action="store_true", help="only write the page, from the stored runs")
    all_services = [service for bug in BUGS for service in bug.services]
    options, services = parse_selection(parser, Path("build/public-bugs"), all_services)
    return options, [] if options.page else services


def _run_on_plain_kafka(bug: Bug, installation: Installation) -> list[str]:
    """Store the variant's result, and return what was not expected."""
    delivery = reproduce(bug, installation)
    print(f"{installation.service.name}: delivers {delivery} on plain Kafka", flush=True)
    return [f"{bug.name}: {line}" for line in check_delivery(delivery, is_faulty=bug.affects(installation.service))]


def _run_under_faults(bug: Bug, service: Service, directory: Path) -> list[str]:
    """Store the variant's trial. Return no problem, since only both variants together give a result."""
    print(f"{service.name}: {run_trial(bug, service, directory).summarize()}", flush=True)
    return []


def _run_variants(services: Sequence[Service], options: argparse.Namespace) -> Iterator[str]:
    variants = [(bug, service) for bug in BUGS for service in bug.services if service in services]
    for bug, service in variants:
        if not options.trials:
            installation = Installation(service, options.directory)
            yield from run_part(f"the reproduction of {service.name}", _run_on_plain_kafka, bug, installation)
        if not options.reproduce:
            yield from run_part(f"the trial of {service.name}", _run_under_faults, bug, service, options.directory)


def main() -> None:
    """Install and run the selected services, and update the page."""
    options, services = _parse_arguments()
    for service in services:
        Installation(service, options.directory).update()
    if options.install:
        return

    surprises = list(_run_variants(services, options))
    results = [result for bug in BUGS if (result := load_result(bug, options.directory))]
    surprises += [f"{result.bug.name}: {line}" for result in results for line in result.list_surprises()]
    if surprises:
        # The page would count a result that nobody has explained.
        raise SystemExit("\n".join(dict.fromkeys(surprises)))
    if len(results) == len(BUGS):
        update_page(results)
    else:
        print("the page is unchanged, since it needs a reproduction and a trial of each service")


if __name__ == "__main__":
    main()
