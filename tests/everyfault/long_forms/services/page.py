"""Generates the table of ``docs/reference/services.md`` from the stored trials."""

from __future__ import annotations

from collections.abc import Sequence
from fnmatch import fnmatchcase

from scripts.pages import render_table
from tests.everyfault.long_forms.page_text import NO_VERDICT, NOT_RUN, describe_source, format_failure, format_names
from tests.everyfault.long_forms.results import Trial, load_results
from tests.everyfault.long_forms.runs import BROKER_COUNT
from tests.everyfault.long_forms.services.catalog import SERVICES, Service
from tests.everyfault.long_forms.services.checks import FORM_NAME, INSTANCES_LABEL

_METHOD = f"""\
`make long NAME=services-test` runs the default cases on the services of \
`tests/everyfault/long_forms/services/catalog.py`,
with {BROKER_COUNT} brokers and the cases of `--invent-records`.
"Two instances" is a separate trial of `handover` and `takeover`, for each correct service that shares its partitions.
"In full" is the time of the whole trial. The table omits that time for a service with wrong cases,
since each of those cases runs three times.
"""
_TITLES = ("Framework", "Settings", "Verdict", "Wrong cases", "Risks", "Two instances", "In full")
_MAX_LISTED_CASES = 3


def render_results() -> str:
    """Return the generated part of the page."""
    results = load_results(FORM_NAME)
    rows = [_format_row(service, results.get(service.name, ())) for service in SERVICES]
    return f"{_METHOD}{describe_source(FORM_NAME, results)}\n\n{render_table(_TITLES, rows)}"


def _format_row(service: Service, trials: Sequence[Trial]) -> Sequence[str]:
    cells = {"Framework": service.program.framework.name, "Settings": service.settings_text, "Verdict": NOT_RUN}
    if service.runs_with_two_instances:
        cells["Two instances"] = NOT_RUN
    if trials:
        cells["Framework"] = trials[0].library
        cells["Risks"] = format_names(sorted({code for trial in trials for code in trial.risks}))
        cells |= _format_full_trials(service, [trial for trial in trials if trial.label != INSTANCES_LABEL])
    for trial in trials:
        if trial.label == INSTANCES_LABEL:
            cells["Two instances"] = format_failure([trial]) or ", ".join(trial.remarks) or "right"
    return [cells.get(title, "") for title in _TITLES]


def _format_full_trials(service: Service, trials: Sequence[Trial]) -> dict[str, str]:
    if not all(trial.has_verdict for trial in trials):
        return {"Verdict": NO_VERDICT}
    wrong_names = {name for trial in trials for name, _ in trial.wrong_cases}
    guarantee = "exactly once" if service.exactly_once else "at least once"
    if codes := sorted({code for trial in trials for code in trial.accepted_risks}):
        guarantee += f"; needs `--accept-risk {','.join(codes)}`"
    return {
        "Verdict": format_failure(trials) or guarantee,
        "Wrong cases": _format_case_names(service, wrong_names) or f"none of {trials[0].case_count}",
        "In full": "" if wrong_names else f"{min(trial.seconds for trial in trials) / 60:.1f} min",
    }


def _format_case_names(service: Service, names: set[str]) -> str:
    """List a few cases. Those that the catalog expects come first, since they show the cause."""
    sorted_names = sorted(names, key=lambda name: (not fnmatchcase(name, service.lossy_cases), name))
    text = format_names(sorted_names[:_MAX_LISTED_CASES])
    omitted_count = len(names) - _MAX_LISTED_CASES
    return f"{text} and {omitted_count} more" if omitted_count > 0 else text
