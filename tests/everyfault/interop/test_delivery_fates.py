"""The fate of each input of a service, on a real broker."""

import json

import pytest

from mockcontroller import every_fault
from tests.everyfault.command.every_fault_runs import run_every_fault
from tests.everyfault.interop.delivery_commands import (
    RETRIED_WRITE,
    SERVICE_FLAGS,
    SERVICE_OPTIONS,
    build_command,
    list_risks,
    list_verdicts,
    write_orders,
)

pytestmark = pytest.mark.usefixtures("newest_kafka")

REJECTION = "rejected-write@Produce#1"
CRASH = "crash=after@OffsetCommit#1"
INVOICING = build_command("invoicing_service.py")
BATCHING = build_command("batching_service.py", "{work_dir}/rows")
BATCH_OPTIONS = {**SERVICE_OPTIONS, "output_command": "cat {work_dir}/rows"}


def test_dead_letter_of_another_record_restores_nothing(tmp_path):
    command = [*INVOICING, "letter-of-next-record"]
    report = every_fault(command, input=write_orders(tmp_path), faults=REJECTION, **SERVICE_OPTIONS)

    assert list_verdicts(report) == {REJECTION: "lost 3/3"}, report
    (lost,) = report.results[0].delivery.lost_inputs
    assert lost == ("orders", lost.partition, 0, str(lost.partition + 1), "OffsetCommit#1")


def test_error_message_with_the_key_restores_nothing():
    report = every_fault([*INVOICING, "letter-with-key"], faults=REJECTION, **SERVICE_OPTIONS)
    assert list_verdicts(report) == {REJECTION: "lost 3/3"}, report


def test_dead_letter_with_nested_json_restores_its_input(tmp_path):
    report = every_fault(
        [*INVOICING, "nested-letter"], input=write_orders(tmp_path), faults=REJECTION, **SERVICE_OPTIONS
    )

    assert (list_verdicts(report), report.risks) == ({REJECTION: "ok"}, []), report
    assert report.results[0].delivery.fates["dead-letter"] > 0


def test_slow_output_is_no_heartbeat_and_no_stall():
    report = every_fault(build_command("queueing_service.py"), faults=CRASH, timeout=20, **SERVICE_OPTIONS)
    assert (list_verdicts(report), report.record_count) == ({CRASH: "lost 3/3"}, 40), report


def test_last_batch_that_every_run_loses_is_named(tmp_path):
    # With one partition, both runs without faults lose the same records.
    report = every_fault(
        [*BATCHING, "auto"], input=write_orders(tmp_path), topic="orders:1", faults=CRASH, **BATCH_OPTIONS
    )

    message = list_risks(report)["no-output"].message
    assert all(f"A70{number}" in message for number in (17, 18, 19, 20)), report


def test_uncommitted_records_are_not_lost(tmp_path):
    options = {"quiet_time": 2, "timeout": 20, "faults": "drop=after@Fetch#1", "repeat": 3, **BATCH_OPTIONS}
    report = every_fault([*BATCHING, "written"], input=write_orders(tmp_path), **options)

    (result,) = report.results
    assert (result.shown, result.delivery.fates) == ("ok", {"delivered": 16, "not-committed": 4}), report


def test_input_without_output_is_named_and_fails_on_request():
    options = [*SERVICE_FLAGS, "--output-topic", "invoices", "--faults", RETRIED_WRITE, "--fail-on", "no-output"]
    process = run_every_fault(*options, "--", *INVOICING, "without-17")

    assert "1 input: '17' (orders-0 offset 8, key '17'); no case can show" in process.stdout
    assert process.stdout.endswith("none wrong, 1 risk (1 failing)\n")
    assert process.returncode == 1


def test_service_that_rejects_the_default_input_does_not_pass():
    options = [*SERVICE_FLAGS, "--faults", RETRIED_WRITE, "--format", "json"]
    process = run_every_fault(*options, "--", *INVOICING, "validating")

    (risk,) = json.loads(process.stdout)["risks"]
    assert (risk["code"], process.returncode) == ("default-input", 1)
    assert "the numbers 1 to 20" in risk["message"]


def test_rejected_batch_is_not_masked_by_the_next_send():
    report = every_fault([*INVOICING, "unchecked"], faults="rejected-batch@Produce#1", **SERVICE_OPTIONS)
    assert [(result.shown, result.delivery.lost) for result in report.results] == [("lost 3/3", 1)], report


def test_name_of_a_rejection_reaches_each_topic_and_finds_the_unchecked_one():
    command = build_command("two_topic_service.py")
    report = every_fault(command, output_topic=["invoices", "audit"], faults="rejected-batch", **SERVICE_OPTIONS)

    verdicts = [list_verdicts(report)[f"rejected-batch topic={topic}@Produce#1"] for topic in ("invoices", "audit")]
    assert verdicts == ["duplicated", "lost 3/3"], report
    assert report.wrong[0].delivery.lost < 20
