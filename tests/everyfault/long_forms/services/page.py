"""Writes the table of ``docs/reference/services.md`` from the stored runs."""

from __future__ import annotations

import os
from collections.abc import Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

from scripts.pages import render_table
from tests.everyfault.long_forms.delivery import BROKER_COUNT
from tests.everyfault.long_forms.delivery_page import format_case
from tests.everyfault.long_forms.risks import format_failing_risks
from tests.everyfault.long_forms.services.catalog import SERVICES, Service
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.instances import list_unmet_faults, load_instance_run
from tests.everyfault.long_forms.services.runs import Run, load_runs
from tests.support.clients.tables import replace_generated_text
from tests.support.paths import ROOT

PAGE_PATH = ROOT / "docs/reference/services.md"

_METHOD = f"""\
`make long NAME=services-test` runs the default cases on the services of \
`tests/everyfault/long_forms/services/catalog.py`,
with {BROKER_COUNT} brokers.
"Two instances" is a separate trial of `handover` and `takeover`, for each correct service that shares its partitions.
"In full" is the time of the whole trial on {os.cpu_count()} cores. A service that loses records takes longer, since
each wrong case runs three times.
"""
_TITLES = ("Framework", "Settings", "Verdict", "Wrong cases", "Risks", "Two instances", "In full")
_MAX_LISTED_CASES = 3
_NOT_RUN = "not run"


def update_page(directory: Path) -> None:
    """Put the runs of a directory into the page's table. Other cells stay, since all services together take hours."""
    earlier_rows = _read_rows()
    rows = []
    for service in SERVICES:
        framework = service.program.framework
        name = (f"{framework.name} {framework.version}", service.settings_text)
        cells = earlier_rows.get(name) or {"Verdict": _NOT_RUN}
        installation = Installation(service, directory)
        if runs := load_runs(installation):
            cells |= _format_runs(service, runs)
        if instance_run := load_instance_run(installation):
            cells["Two instances"] = _format_instance_run(instance_run)
        elif service.runs_with_two_instances:
            cells.setdefault("Two instances", _NOT_RUN)
        rows.append([*name, *(cells.get(title, "") for title in _TITLES[len(name) :])])
    replace_generated_text(PAGE_PATH, "services-test", f"{_METHOD}\n{render_table(_TITLES, rows)}")


def _read_rows() -> dict[tuple[str, str], dict[str, str]]:
    """Return the page's rows by their framework and settings, or none if its table has other columns."""
    _, _, table = PAGE_PATH.read_text("utf-8").partition(render_table(_TITLES, []))
    rows = [line.removeprefix("| ").removesuffix(" |").split(" | ") for line in table.splitlines()]
    return {(row[0], row[1]): dict(zip(_TITLES, row, strict=True)) for row in rows}


def _format_runs(service: Service, runs: Sequence[Run]) -> dict[str, str]:
    if not all(run.has_verdict for run in runs):
        return {"Verdict": "no verdict", "Wrong cases": "", "Risks": "", "In full": ""}
    wrong_cases = [case for run in runs for case in run.wrong_cases]
    risk_codes = sorted({f"`{code}`" for run in runs for code in run.risk_codes})
    guarantee = "exactly once" if service.exactly_once else "at least once"
    return {
        "Verdict": _format_failure(runs) or guarantee,
        "Wrong cases": _format_case_names(service, wrong_cases) or f"none of {len(runs[0].cases)}",
        "Risks": ", ".join(risk_codes),
        "In full": "" if wrong_cases else f"{min(run.seconds for run in runs) / 60:.1f} min",
    }


def _format_failure(runs: Sequence[Run]) -> str:
    """Name the outcomes of the wrong cases, or else the failing risks. The text is empty if all runs pass."""
    outcomes = sorted({f"**{case['outcome']}**" for run in runs for case in run.wrong_cases})
    return ", ".join(outcomes) or format_failing_risks(sorted({code for run in runs for code in run.failing_risks}))


def _format_case_names(service: Service, cases: Sequence[dict[str, Any]]) -> str:
    """List a few cases. Those that the catalog expects come first, since they show the cause."""
    names = sorted(set(map(format_case, cases)), key=lambda name: (not fnmatchcase(name, service.lossy_cases), name))
    text = ", ".join(f"`{name}`" for name in names[:_MAX_LISTED_CASES])
    omitted_count = len(names) - _MAX_LISTED_CASES
    return f"{text} and {omitted_count} more" if omitted_count > 0 else text


def _format_instance_run(run: Run) -> str:
    if not run.has_verdict:
        return "no verdict"
    return _format_failure([run]) or ("not met" if list_unmet_faults(run) else "right")
