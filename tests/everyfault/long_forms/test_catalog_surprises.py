"""Tests how the long forms in ``tests/everyfault/long_forms`` treat a risk that fails the trial."""

from unittest.mock import Mock

import pytest

from everyfault.cases.risks import Risk, RiskCode
from everyfault.report.results import Report
from tests.everyfault.long_forms import client_defects, correct_relay
from tests.everyfault.long_forms.sample_runs import FAILING_RISK, LOST_CASE, build_run, build_trial
from tests.everyfault.long_forms.services.catalog import STREAMS, Service
from tests.everyfault.long_forms.services.runs import list_surprises

CORRECT_SERVICE = Service("correct", STREAMS)
LOSSY_SERVICE = Service("lossy", STREAMS, lossy_cases="crash=*")
ACCUSATION = "the risk unconfirmed-loss fails the trial"


def check_run(service, run):
    return [line.removeprefix(f"{service.name}: full: ") for line in list_surprises(service, build_trial(run))]


def test_failing_risk_accuses_a_correct_service():
    assert check_run(CORRECT_SERVICE, FAILING_RISK) == [ACCUSATION]


def test_accepted_risk_is_no_accusation():
    assert check_run(CORRECT_SERVICE, build_run(unconfirmed_loss=False)) == []


def test_lossy_service_may_have_a_failing_risk_beside_its_loss():
    assert check_run(LOSSY_SERVICE, build_run(LOST_CASE, unconfirmed_loss=True)) == []


def test_failing_risk_does_not_replace_the_loss_of_a_lossy_service():
    assert check_run(LOSSY_SERVICE, FAILING_RISK) == ["no case crash=* is lost"]


@pytest.mark.parametrize(("exit_code", "fails"), [(0, True), (1, False)])
def test_exit_code_that_contradicts_the_risks_is_a_surprise(exit_code, fails):
    surprises = check_run(CORRECT_SERVICE, build_run(exit_code=exit_code, unconfirmed_loss=fails))

    assert surprises[0].startswith(f"exit code {exit_code} with 0 of 0 wrong")


def test_failing_risk_accuses_only_the_present_release_of_a_client():
    defect = client_defects.DEFECTS[0]
    report = FAILING_RISK.report

    assert ACCUSATION in client_defects.list_surprises(defect, defect.application, report)
    assert ACCUSATION not in client_defects.list_surprises(defect, defect.old_application, report)


@pytest.mark.parametrize("risks", [[], [Risk(RiskCode.UNCONFIRMED_LOSS, "", fails=True)]], ids=["none", "failing"])
def test_correct_relay_must_have_no_failing_risk(monkeypatch, risks):
    report = Mock(Report, results=[], wrong=[], seconds=1.0, failing_risks=risks)
    monkeypatch.setattr(correct_relay, "every_fault", Mock(return_value=report))

    assert len(list(correct_relay.check_run(correct_relay.RUNS[0]))) == len(risks)
