"""Writes the table of ``docs/reference/services.md`` from the stored runs."""

from __future__ import annotations

import os
from collections.abc import Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

from scripts.pages import render_table
from tests.clients.delivery import BROKER_COUNT
from tests.clients.delivery_page import format_case
from tests.clients.services.catalog import SERVICES, Service
from tests.clients.services.installation import Installation
from tests.clients.services.instances import list_unmet_faults, load_instance_run
from tests.clients.services.runs import Run, load_runs
from tests.clients.tables import replace_generated_text

PAGE_PATH = Path(__file__).parents[3] / "docs/reference/services.md"

_METHOD = f"""\
`make long NAME=services-test` runs the default cases on `tests/clients/services/catalog.py`,
with {BROKER_COUNT} brokers.
A case is listed if it was wrong in any run. The risks omit `default-input`.
"Two instances" is a separate run of `handover` and `takeover`, for each correct service that can share its partitions.
The time is that of the shortest full run on {os.cpu_count()} cores, with the brokers' start.
A lossy service takes longer, since each wrong case runs three times.
"""
_TITLES = ("Framework", "Settings", "Verdict", "Wrong cases", "Risks", "Two instances", "Runs", "In full")
_MAX_LISTED_CASES = 3


def update_page(directory: Path) -> None:
    """Replace the page's table, if the directory has a verdict for each service. The slow ones may be missing."""
    rows = []
    for service in SERVICES:
        installation = Installation(service, directory)
        runs = load_runs(installation)
        if runs and all(run.has_verdict for run in runs):
            rows.append(_format_row(service, runs, load_instance_run(installation)))
        elif not service.is_slow:
            return
    replace_generated_text(PAGE_PATH, "services-test", f"{_METHOD}\n{render_table(_TITLES, rows)}")


def _format_row(service: Service, runs: Sequence[Run], instance_run: Run | None) -> Sequence[str]:
    framework = service.program.framework
    wrong_cases = [case for run in runs for case in run.wrong_cases]
    risk_codes = sorted({f"`{code}`" for run in runs for code in run.risk_codes})
    guarantee = "exactly once" if service.exactly_once else "at least once"
    return (
        f"{framework.name} {framework.version}",
        service.settings_text,
        _format_outcomes(wrong_cases) or guarantee,
        _format_case_names(service, wrong_cases) or f"none of {len(runs[0].cases)}",
        ", ".join(risk_codes),
        _format_instance_run(instance_run) if service.runs_with_two_instances else "",
        str(len(runs)),
        "" if wrong_cases else f"{min(run.seconds for run in runs) / 60:.1f} min",
    )


def _format_outcomes(cases: Sequence[dict[str, Any]]) -> str:
    return ", ".join(sorted({f"**{case['outcome']}**" for case in cases}))


def _format_case_names(service: Service, cases: Sequence[dict[str, Any]]) -> str:
    """List a few cases. Those that the catalog expects come first, since they show the cause."""
    names = sorted(set(map(format_case, cases)), key=lambda name: (not fnmatchcase(name, service.lossy_cases), name))
    text = ", ".join(f"`{name}`" for name in names[:_MAX_LISTED_CASES])
    omitted_count = len(names) - _MAX_LISTED_CASES
    return f"{text} and {omitted_count} more" if omitted_count > 0 else text


def _format_instance_run(run: Run | None) -> str:
    if run is None:
        return "not run"
    if not run.has_verdict:
        return "no verdict"
    return _format_outcomes(run.wrong_cases) or ("not met" if list_unmet_faults(run) else "right")
