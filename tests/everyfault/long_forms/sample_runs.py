"""Runs with each kind of verdict, for the tests of the long forms' own code."""

import tempfile
from pathlib import Path

from tests.everyfault.long_forms.applications import Library
from tests.everyfault.long_forms.recording import Recorder
from tests.everyfault.long_forms.results import replace_trials
from tests.everyfault.long_forms.runs import Run

LIBRARY = Library("client", "1.0", "Python")


def build_case(fault, outcome, *, right):
    return {"fault": fault, "api": "Produce", "nth": 1, "outcome": outcome, "right": right, "delivery": {"seconds": 2}}


def build_run(*cases, exit_code=None, **fails_by_risk):
    risks = [{"code": code.replace("_", "-"), "fails": fails} for code, fails in fails_by_risk.items()]
    if exit_code is None:
        exit_code = int(any(fails_by_risk.values()) or not all(case["right"] for case in cases))
    return Run(exit_code, seconds=90.0, report={"error": None, "cases": list(cases), "risks": risks})


RIGHT_CASE = build_case("drop=after", "same", right=True)
LOST_CASE = build_case("crash=before", "lost", right=False)
PASS = build_run(RIGHT_CASE)
PASS_WITH_RISK = build_run(RIGHT_CASE, latest=False)
LOSS = build_run(RIGHT_CASE, LOST_CASE)
FAILING_RISK = build_run(RIGHT_CASE, unconfirmed_loss=True)
NO_VERDICT = Run(exit_code=2, seconds=1.0, report={})


def build_trial(run, entry="entry", label="full", **details):
    with tempfile.TemporaryDirectory() as directory:
        return Recorder(entry, "0123abcd", LIBRARY, Path(directory)).run_trial(label, lambda: run, **details)


def store_runs(form_name, entry, *runs, **details):
    replace_trials(form_name, entry, [build_trial(run, entry, **details) for run in runs])
