"""A trial that has no evidence for a pass does not pass, on a real broker."""

import pytest

from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import (
    RETRIED_WRITE,
    SERVICE_OPTIONS,
    build_command,
    find_warning,
    list_verdicts,
    write_orders,
)

pytestmark = pytest.mark.usefixtures("newest_kafka")

CRASH_AT_INVOICE = "crash=before@Produce#2"


@pytest.fixture
def judge(tmp_path):
    def run_trial(mode, faults, program="audited_service.py", **options):
        options = {"input": write_orders(tmp_path), **SERVICE_OPTIONS, **options}
        return every_fault(build_command(program, mode), faults=faults, **options)

    return run_trial


def list_failing(report):
    return [risk.code for risk in report.failing_risks]


def test_loss_in_an_output_with_a_time_is_found_by_default(judge):
    report = judge("commit-first", CRASH_AT_INVOICE)

    assert list_verdicts(report) == {CRASH_AT_INVOICE: "lost 3/3"}, report


def test_correct_service_with_a_time_passes(judge):
    report = judge("correct", f"{CRASH_AT_INVOICE},bad-record,backlog")

    assert (report.wrong, report.risks) == ([], []), report
    assert all(result.is_counted for result in report.results), report
    assert "invoices" in find_warning(report, "the other text was not compared")


def test_service_that_rejects_the_default_input_does_not_pass(judge):
    assert list_failing(judge("commit-first", RETRIED_WRITE, input=None)) == ["default-input"]


def test_service_that_only_logs_does_not_pass(judge):
    assert list_failing(judge("log", "drop=before@OffsetCommit#1")) == ["printed-lines"]


def test_orders_that_fail_beside_a_bad_record_are_named(judge):
    report = judge("fail-batch", "bad-record")

    assert list_failing(report) == ["unconfirmed-loss"], report
    assert report.failing_risks[0].inputs


def test_service_that_stops_without_any_fault_does_not_pass(judge):
    report = judge("stall", f"{RETRIED_WRITE},backlog", timeout=20)

    assert list_failing(report) == ["unconfirmed-loss"], report
    assert "stopped without any fault" in report.failing_risks[0].message


def test_retry_topic_that_the_service_creates_is_no_dead_letter_topic(judge):
    report = judge("3600", "rejected-write@Produce#1", program="retrying_service.py")

    assert list_failing(report) == ["unchecked-dead-letter"], report
    assert "--topic orders-retry" in report.failing_risks[0].message
