"""Generates the table of ``docs/reference/delivery.md`` from the stored trials."""

from __future__ import annotations

from collections.abc import Sequence

from scripts.pages import render_table
from tests.everyfault.long_forms.applications import APPLICATIONS, Application
from tests.everyfault.long_forms.delivery import CLIENT_DEFECTS, FORM_NAME, TIMEOUT_S
from tests.everyfault.long_forms.page_text import NO_VERDICT, NOT_RUN, describe_source, format_failure, format_names
from tests.everyfault.long_forms.results import Trial, load_results

_METHOD = f"""\
`make long NAME=delivery-test` runs the applications of `tests/everyfault/long_forms/applications.py` on two \
brokers, with
`--timeout {TIMEOUT_S}`. The producers and the transactional relays run with `--exactly-once`.
"Per case" is the median time of a case, and "In full" is the time of the whole trial.
"Found by" lists the faults of the wrong cases.
"""
_DEFECTS = """\
Two transactional relays hang because of defects in their clients. The relay on confluent-kafka runs on one broker,
and hits [a defect of librdkafka 2.16](../dev/upstream-defects.md#{confluent-kafka-transactional.section}).
The setting `metadata.recovery.strategy=none` avoids that defect. The Java relay hangs only in some runs, because of
[a defect of its producer](../dev/upstream-defects.md#{java-transactional.section}).
""".format_map(CLIENT_DEFECTS)
_TITLES = ("Client", "Application", "Settings", "Verdict", "Wrong cases", "Found by", "Per case", "In full")


def render_results() -> str:
    """Return the generated part of the page."""
    results = load_results(FORM_NAME)
    rows = [_format_row(application, results.get(application.name, ())) for application in APPLICATIONS]
    return f"{_METHOD}{describe_source(FORM_NAME, results)}\n\n{_DEFECTS}\n{render_table(_TITLES, rows)}"


def _format_row(application: Application, trials: Sequence[Trial]) -> Sequence[str]:
    cells = {"Application": f"{application.settings} {application.kind}", "Settings": application.settings_text}
    if not trials:
        cells |= {"Client": application.client.name, "Verdict": NOT_RUN}
    elif not trials[0].has_verdict:
        cells |= {"Client": trials[0].library, "Verdict": NO_VERDICT}
    else:
        cells |= _format_full_trial(application, trials[0])
    return [cells.get(title, "") for title in _TITLES]


def _format_full_trial(application: Application, trial: Trial) -> dict[str, str]:
    repeats_input = application.kind == "relay" and "duplicated" in trial.right
    verdict = format_failure([trial]) or ("at least once" if repeats_input else "ok")
    return {
        "Client": trial.library,
        "Verdict": "; ".join([verdict, *trial.remarks]),
        "Wrong cases": f"{len(trial.wrong_cases)} of {trial.case_count}",
        "Found by": format_names(sorted({name.rpartition("@")[0] for name, _ in trial.wrong_cases})),
        "Per case": f"{trial.median_case_seconds:.1f} s",
        "In full": f"{trial.seconds / 60:.1f} min",
    }
