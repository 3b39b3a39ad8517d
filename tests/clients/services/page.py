"""Writes the table of ``docs/reference/services.md`` from the stored runs."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

from scripts.pages import render_table
from tests.clients.delivery import BROKER_COUNT
from tests.clients.delivery_page import format_case
from tests.clients.services.catalog import SERVICES, Service
from tests.clients.services.installation import Installation
from tests.clients.services.runs import Run, load_runs
from tests.clients.tables import replace_generated_text

PAGE_PATH = Path(__file__).parents[3] / "docs/reference/services.md"

_METHOD = f"""\
`make long NAME=services-test` runs the default cases on `tests/clients/services/catalog.py`,
with {BROKER_COUNT} brokers.
A case is listed if it was wrong in any run.
The time is that of the shortest full run on {os.cpu_count()} cores, with the brokers' start.
A lossy service takes longer, since each wrong case runs three times.
"""
_TITLES = ("Framework", "Settings", "Verdict", "Wrong cases", "Runs", "In full")


def update_page(directory: Path) -> None:
    """Replace the page's table, if the directory has a verdict for each service. The slow ones may be missing."""
    rows = []
    for service in SERVICES:
        runs = load_runs(Installation(service, directory))
        if runs and all(run.has_verdict for run in runs):
            rows.append(_format_row(service, runs))
        elif not service.is_slow:
            return
    replace_generated_text(PAGE_PATH, "services-test", f"{_METHOD}\n{render_table(_TITLES, rows)}")


def _format_row(service: Service, runs: Sequence[Run]) -> Sequence[str]:
    framework = service.program.framework
    wrong_cases = [case for run in runs for case in run.wrong_cases]
    outcomes = sorted({f"**{case['outcome']}**" for case in wrong_cases})
    names = sorted({f"`{format_case(case)}`" for case in wrong_cases})
    guarantee = "exactly once" if service.exactly_once else "at least once"
    return (
        f"{framework.name} {framework.version}",
        service.settings_text,
        ", ".join(outcomes) or guarantee,
        ", ".join(names) or f"none of {len(runs[0].cases)}",
        str(len(runs)),
        "" if wrong_cases else f"{min(run.seconds for run in runs) / 60:.1f} min",
    )
