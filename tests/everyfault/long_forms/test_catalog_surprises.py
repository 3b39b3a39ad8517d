"""Tests how the long forms in ``tests/everyfault/long_forms`` treat a risk that fails the trial."""

from unittest.mock import Mock

import pytest

from everyfault.cases.risks import Risk, RiskCode
from everyfault.report.results import Report
from tests.everyfault.long_forms import client_defects, correct_relay
from tests.everyfault.long_forms.services.catalog import STREAMS, Service
from tests.everyfault.long_forms.services.runs import Run, list_surprises

CORRECT_SERVICE = Service("correct", STREAMS)
LOSSY_SERVICE = Service("lossy", STREAMS, lossy_cases="crash=*")
LOST_CASE = {"fault": "crash=before", "api": "Produce", "nth": 1, "outcome": "lost", "right": False}
ACCUSATION = "the risk unconfirmed-loss fails the trial"


def build_report(*, fails, cases=()):
    return {"error": None, "cases": list(cases), "risks": [{"code": "unconfirmed-loss", "fails": fails}]}


def test_failing_risk_accuses_a_correct_service():
    run = Run(exit_code=1, seconds=1.0, report=build_report(fails=True))

    assert (run.passes, list(list_surprises(CORRECT_SERVICE, run))) == (False, [ACCUSATION])


def test_accepted_risk_is_no_accusation():
    run = Run(exit_code=0, seconds=1.0, report=build_report(fails=False))

    assert (run.passes, list(list_surprises(CORRECT_SERVICE, run))) == (True, [])


def test_lossy_service_may_have_a_failing_risk_beside_its_loss():
    run = Run(exit_code=1, seconds=1.0, report=build_report(fails=True, cases=[LOST_CASE]))

    assert list(list_surprises(LOSSY_SERVICE, run)) == []


def test_failing_risk_does_not_replace_the_loss_of_a_lossy_service():
    run = Run(exit_code=1, seconds=1.0, report=build_report(fails=True))

    assert list(list_surprises(LOSSY_SERVICE, run)) == ["no case crash=* is lost"]


@pytest.mark.parametrize(("exit_code", "fails"), [(0, True), (1, False)])
def test_exit_code_that_contradicts_the_risks_is_a_surprise(exit_code, fails):
    run = Run(exit_code, seconds=1.0, report=build_report(fails=fails))

    assert next(list_surprises(CORRECT_SERVICE, run)).startswith(f"exit code {exit_code} with 0 of 0 wrong")


def test_failing_risk_accuses_only_the_present_release_of_a_client():
    defect = client_defects.DEFECTS[0]
    report = build_report(fails=True)

    assert ACCUSATION in client_defects.list_surprises(defect, defect.application, report)
    assert ACCUSATION not in client_defects.list_surprises(defect, defect.old_application, report)


@pytest.mark.parametrize("risks", [[], [Risk(RiskCode.UNCONFIRMED_LOSS, "", fails=True)]], ids=["none", "failing"])
def test_correct_relay_must_have_no_failing_risk(monkeypatch, risks):
    report = Mock(Report, results=[], wrong=[], seconds=1.0, failing_risks=risks)
    monkeypatch.setattr(correct_relay, "every_fault", Mock(return_value=report))

    assert len(list(correct_relay.check_run(correct_relay.RUNS[0]))) == len(risks)
