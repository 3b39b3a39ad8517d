"""Verdicts that follow from the ids of the inputs, on a real broker."""

import pytest

from mockcontroller import every_fault
from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.interop.delivery_commands import (
    RELAY_ARGUMENTS,
    RETRIED_WRITE,
    SERVICE_OPTIONS,
    build_command,
    list_risks,
    list_verdicts,
    write_orders,
)

pytestmark = pytest.mark.usefixtures("newest_kafka")

REJECTION = "rejected-batch@Produce#2"


def judge_log_pusher(directory, on_error, faults):
    address = f"127.0.0.1:{reserve_port()}"
    command = build_command("log_pushing_service.py", f"http://{address}/loki/api/v1/push", on_error)
    return every_fault(command, input=write_orders(directory), output_http=address, faults=faults, **SERVICE_OPTIONS)


def test_nested_batch_may_be_sent_again_with_the_next(tmp_path):
    report = judge_log_pusher(tmp_path, "keep", "http-503@Http#1,resume")

    assert list_verdicts(report) == {"http-503@Http#1": "ok", "resume@Input#11": "ok"}, report
    assert report.risks == []


def test_nested_batch_that_is_committed_after_an_error_is_lost(tmp_path):
    report = judge_log_pusher(tmp_path, "commit", "http-503@Http#1")

    assert list_verdicts(report) == {"http-503@Http#1": "lost 3/3"}, report
    assert report.results[0].delivery.lost_inputs


def test_failed_batch_may_be_sent_again_in_parts(tmp_path):
    command = build_command("regrouping_relay.py", *RELAY_ARGUMENTS)

    report = every_fault(command, real_brokers=1, input=write_orders(tmp_path), faults=REJECTION, exactly_once=True)

    assert (list_verdicts(report), report.risks) == ({REJECTION: "ok"}, []), report


def test_loss_in_the_control_is_a_risk_that_names_its_inputs(tmp_path):
    options = {"input": write_orders(tmp_path), "faults": f"{RETRIED_WRITE},gaps", **SERVICE_OPTIONS}

    report = every_fault(build_command("forgetful_service.py"), **options)

    assert list_verdicts(report) == {RETRIED_WRITE: "ok", "gaps@Input#11": "not-met"}, report
    (risk,) = report.failing_risks
    assert (risk.code, risk.cases) == ("unconfirmed-loss", ["gaps@Input#11"])
    assert len(risk.inputs) >= 10


def judge_retries(directory, delay_s, **options):
    command = build_command("retrying_service.py", str(delay_s))
    options |= {"topic": "orders-retry:1", "output_topic": ["invoices"], "faults": REJECTION}
    return every_fault(command, input=write_orders(directory), **options, **SERVICE_OPTIONS)


def test_retry_that_was_not_seen_is_a_risk(tmp_path):
    report = judge_retries(tmp_path, 600)

    assert report.results[0].right, report
    risk = list_risks(report)["unchecked-dead-letter"]
    assert (len(risk.inputs), "--quiet-time" in risk.message, risk.fails) == (1, True, True)


def test_longer_quiet_time_sees_the_retry(tmp_path):
    report = judge_retries(tmp_path, 20, quiet_time=25)

    assert (list_verdicts(report), report.risks) == ({REJECTION: "ok"}, []), report
    assert report.results[0].delivery.fates == {"delivered": 20}
