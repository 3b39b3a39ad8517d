"""Transactions that outlast their process, and the errors that make one abort."""

import pytest

from everyfault.application.faults.mock_actions import AbortableError
from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import SERVICE_OPTIONS, build_command, list_verdicts

pytestmark = pytest.mark.usefixtures("newest_kafka")

CRASH = "crash=before@EndTxn#1"
SERVICE = build_command("transactional_service.py")


def was_aborted(result):
    return any(line.startswith("every-fault aborts") for line in result.delivery.timeline)


@pytest.mark.parametrize(("recovery", "verdict"), [("resumes", "ok"), ("forgets", "lost 3/3")])
def test_transaction_stays_open_through_the_restart(recovery, verdict):
    command = build_command("two_phase_sink.py", "{work_dir}/checkpoint", recovery)
    report = every_fault(
        command, real_brokers=1, input_topic="orders", output_topic="invoices", exactly_once=True, faults=CRASH
    )

    (result,) = report.results
    assert (result.shown, was_aborted(result)) == (verdict, recovery == "forgets"), report


def test_forgotten_transaction_that_blocks_the_new_process_is_aborted():
    report = every_fault([*SERVICE, "random-id"], exactly_once=True, faults=CRASH, **SERVICE_OPTIONS)
    assert [(result.shown, was_aborted(result)) for result in report.results] == [("ok", True)], report


def test_notice_at_each_start_is_no_duplicate():
    report = every_fault(SERVICE, exactly_once=True, faults="crash@EndTxn#1", **SERVICE_OPTIONS)

    assert [(result.shown, was_aborted(result)) for result in report.results] == [("ok", False)] * 2, report
    assert report.coverage.other_topics == ["lifecycle"]


def test_service_that_leaves_the_rewind_to_a_rebalance_passes_the_default_error():
    case = f"{AbortableError.name}@TxnOffsetCommit#1"
    report = every_fault(SERVICE, exactly_once=True, faults=case, **SERVICE_OPTIONS)
    assert list_verdicts(report) == {case: "ok"}, report
