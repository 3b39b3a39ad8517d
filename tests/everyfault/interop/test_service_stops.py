"""When ``every-fault --service`` takes a service for done, and when for stalled."""

import pytest

from everyfault.cases.errors import BaselineFailedError
from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import (
    RETRIED_WRITE,
    SERVICE_OPTIONS,
    build_command,
    find_warning,
    list_verdicts,
)

pytestmark = pytest.mark.usefixtures("newest_kafka")

BILLING = build_command("billing_service.py")
STALLING = [*BILLING, "--stall", "--producer=retries=0"]


def test_exit_code_after_sigterm_is_ignored():
    report = every_fault([*BILLING, "--exit-code=143"], faults=RETRIED_WRITE, **SERVICE_OPTIONS)

    assert [(result.shown, result.delivery.restarts) for result in report.results] == [("ok", 0)], report


def test_command_that_does_not_exit_gets_the_advice_to_add_the_option():
    with pytest.raises(BaselineFailedError, match="add --service"):
        every_fault(BILLING, real_brokers=1, input_topic=["orders"], timeout=8)


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param(["--commit=first", "--pause=3"], id="zero-lag"),
        # This pause is longer than the quiet time of the first run.
        pytest.param(["--commit=last", "--pause=7"], id="silence"),
    ],
)
def test_service_is_not_stopped_before_its_late_writes(arguments):
    report = every_fault(build_command("pausing_service.py", *arguments), faults=RETRIED_WRITE, **SERVICE_OPTIONS)

    assert report.record_count == 20
    assert list_verdicts(report) == {RETRIED_WRITE: "ok"}, report


def test_second_stage_finishes_a_transactional_topic_before_the_stop():
    command = build_command("two_stage_service.py", "8")

    report = every_fault(command, topic=["priced-orders:2"], faults="crash=before@EndTxn#1", **SERVICE_OPTIONS)

    assert (report.coverage.judged_topics, report.record_count) == (["invoices", "priced-orders"], 40)
    assert list_verdicts(report) == {"crash=before@EndTxn#1": "ok"}, report
    assert "no group offsets" not in " ".join(report.warnings)


def test_service_without_group_offsets_is_stopped_by_a_quiet_time_with_a_warning():
    # The timeout shortens the wait for a first commit.
    report = every_fault([*BILLING, "--commit=never"], faults=RETRIED_WRITE, timeout=12, **SERVICE_OPTIONS)

    assert report.record_count == 20
    assert list_verdicts(report) == {RETRIED_WRITE: "ok"}, report
    assert "fetch positions and a quiet time" in find_warning(report, "no group offsets")


def test_stall_is_hung_unless_clients_do_not_retry_the_fault():
    report = every_fault(STALLING, faults=f"{RETRIED_WRITE},rejected-write@Produce#1", timeout=12, **SERVICE_OPTIONS)

    assert list_verdicts(report) == {RETRIED_WRITE: "hung 1/1", "rejected-write@Produce#1": "ok"}, report
    assert [(result.delivery.restarts, result.delivery.lost) for result in report.results] == [(1, 0)] * 2
    assert find_warning(report, "every-fault restarted it").startswith("rejected-write@Produce#1: ")


def test_heartbeats_neither_prevent_the_stop_nor_are_judged():
    report = every_fault([*BILLING, "--heartbeats"], faults="drop=after@Fetch#1", timeout=20, **SERVICE_OPTIONS)

    assert (report.coverage.judged_topics, report.record_count) == (["invoices"], 20)
    assert list_verdicts(report) == {"drop=after@Fetch#1": "ok"}, report
    assert "topic heartbeats" in find_warning(report, "goes on writing")


def test_restart_does_not_excuse_a_service_that_skips_its_last_record():
    report = every_fault([*BILLING, "--skip"], faults="rejected-write@Produce#20", **SERVICE_OPTIONS)

    assert [(result.shown, result.delivery.stalled) for result in report.results] == [("lost 3/3", False)], report
