"""Runs ``every-fault --service`` with both variants of each bug, and writes ``docs/reference/public-bugs.md``.

A known miss is no failure. This fails if a result differs from its review in ``reviews.py``.
The ports 9092, 15432 and 18081 must be free.
"""

from __future__ import annotations

import argparse
from pathlib import Path

from scripts.long_forms.parts import run_part
from tests.clients.public_bugs.catalog import BUGS, Bug
from tests.clients.public_bugs.page import update_page
from tests.clients.public_bugs.results import load_result
from tests.clients.public_bugs.trials import run_trial
from tests.clients.selection import parse_selection
from tests.clients.services.catalog import Service
from tests.clients.services.installation import Installation


def _run_variant(bug: Bug, service: Service, directory: Path) -> list[str]:
    """Store its run, and return no problem, since only the runs of both variants give a result."""
    print(f"{service.name}: {run_trial(bug, service, directory).summarize()}", flush=True)
    return []


def main() -> None:
    """Install and judge the selected services, and update the page."""
    parser = argparse.ArgumentParser(prog="python -m tests.clients.public_bugs", description=__doc__)
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--install", action="store_true", help="only install the services")
    modes.add_argument("--page", action="store_true", help="only write the page, from the stored runs")
    all_services = [service for bug in BUGS for service in bug.services]
    options, services = parse_selection(parser, Path("build/public-bugs"), all_services)
    if options.page:
        services = []
    for service in services:
        Installation(service, options.directory).update()
    if options.install:
        return

    for bug in BUGS:
        for service in bug.services:
            if service in services:
                run_part(f"the run of {service.name}", _run_variant, bug, service, options.directory)
    results = [result for bug in BUGS if (result := load_result(bug, options.directory))]
    if len(results) == len(BUGS):
        update_page(results)
    else:
        print("the page is unchanged, since it needs a run of each faulty service")
    surprises = [f"{result.bug.name}: {line}" for result in results for line in result.list_surprises()]
    if surprises:
        raise SystemExit("\n".join(surprises))


if __name__ == "__main__":
    main()
