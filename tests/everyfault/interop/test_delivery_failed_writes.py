"""``every-fault --real-brokers`` on the ways in which an application reacts to a failed write."""

import json

import pytest

from mockcontroller import every_fault
from mockcontroller.real_kafka.main_classes import main_class
from tests.everyfault.command.every_fault_runs import run_every_fault
from tests.everyfault.interop.delivery_commands import RELAY, build_command, find_warning, list_verdicts
from tests.support.releases import NEWEST

pytestmark = pytest.mark.usefixtures("newest_kafka")

UNCHECKED_PRODUCER = build_command("unchecked_producer.py", "{output_topic}")
REJECTION = "rejected-write@Produce#1"


def test_unchecked_last_write_is_lost_and_an_exit_after_an_earlier_one_is_right():
    producer = build_command("producer.py", "{output_topic}", "exit-before-next")

    report = every_fault(producer, real_brokers=1, faults="drop=before,rejected-write")

    assert list_verdicts(report) == {
        f"{fault}@Produce#{nth}": verdict
        for fault in ("drop=before", "rejected-write")
        for nth, verdict in ((1, "ok"), (4, "duplicated"), (6, "lost 3/3"))
    }, report


def test_silent_producer_that_starts_over_loses_a_rejected_write():
    report = every_fault(UNCHECKED_PRODUCER, real_brokers=1)

    assert [result.name for result in report.wrong] == [REJECTION, "rejected-batch@Produce#1"], report
    assert find_warning(report, "starts over").startswith(REJECTION)


def test_ignored_rejection_without_input_is_wrong_if_it_is_named():
    report = every_fault(UNCHECKED_PRODUCER, real_brokers=1, faults="rejected-write")

    assert list_verdicts(report)[REJECTION] == "lost 3/3", report


def test_loss_counts_although_the_application_exits_before_its_crash():
    (result,) = every_fault(
        [*UNCHECKED_PRODUCER, "4"], real_brokers=1, faults="crash=before delay=30@Produce#1"
    ).results

    assert (result.shown, result.delivery.triggered) == ("lost 3/3", False)


def test_relay_that_gives_up_a_held_write_needs_no_restart_and_is_then_crashed_at_once():
    relay = [*RELAY, "--producer=message.timeout.ms=3000"]

    (result,) = every_fault(relay, real_brokers=1, restarts=0, faults="crash=before delay=30@Produce#1").results

    assert result.shown == "ok"
    assert "the application is killed" in result.delivery.timeline


def test_relay_that_commits_past_a_rejected_write_loses_it():
    (result,) = every_fault([*RELAY, "--failed-write=ignore"], real_brokers=1, faults=REJECTION).results

    assert result.shown == "lost 3/3"
    assert "after its write had failed" in result.delivery.cause


def test_relay_that_exits_at_a_rejected_write_is_restarted_and_keeps_its_order():
    faults = "rejected-write,crash=after@Produce#5"

    report = every_fault(RELAY, real_brokers=1, faults=faults, restarts=0, ordered=True, keys=4)

    assert list_verdicts(report) == {
        "rejected-write@Produce#1": "ok",
        "rejected-write@Produce#11": "ok",
        "rejected-write@Produce#20": "ok",
        "crash=after@Produce#5": "duplicated",
    }, report
    assert {result.delivery.restarts for result in report.results} == {1}
    assert report.warnings == []


def test_record_in_a_dead_letter_topic_is_not_lost():
    relay = [*RELAY, "--failed-write=dead-letter"]

    report = every_fault(relay, real_brokers=1, topic="dead-letters", faults="rejected-write")

    assert [(result.shown, result.delivery.restarts) for result in report.results] == [("ok", 0)] * 3, report
    assert all(result.delivery.diverted for result in report.results)
    assert "topic dead-letters" in find_warning(report, "do not count as lost")


def test_send_that_is_repeated_at_the_end_is_reordered():
    producer = build_command("producer.py", "{output_topic}", "repeat-at-end")

    report = every_fault(
        producer, real_brokers=1, ordered=True, faults="error=NOT_ENOUGH_REPLICAS@Produce#2,drop=after@Produce#2"
    )

    # After the lost response, the record's first occurrence is in its place.
    assert list_verdicts(report) == {
        "error=NOT_ENOUGH_REPLICAS@Produce#2": "reordered 3/3",
        "drop=after@Produce#2": "duplicated",
    }, report
    assert report.wrong[0].difference == ["1 key reordered: key='key' value='3' is before key='key' value='2'"]


def test_order_is_judged_within_each_key_of_an_input_file(tmp_path):
    orders = tmp_path / "orders.txt"
    orders.write_text("pear:placed\npear:paid\nfig:placed\nfig:paid\n")
    options = ["--real-brokers", "1", "--ordered", "--input", str(orders), "--key-separator", ":", "--format", "json"]
    faults = "error=INVALID_RECORD@Produce#1,error=INVALID_RECORD@Produce#2"

    process = run_every_fault(*options, "--faults", faults, "--", *RELAY, "--failed-write=repeat-at-end")

    assert process.returncode == 1, process.stderr
    # The second record is the last of its key, so only another key overtakes it.
    assert [case["outcome"] for case in json.loads(process.stdout)["cases"]] == ["reordered", "same"]


def test_first_batch_that_a_later_one_overtakes_is_blamed_on_kafka(kafka_tools):
    producer = kafka_tools(NEWEST).command(
        main_class("kafka-console-producer", NEWEST),
        *("--bootstrap-server", "{bootstrap_server}", "--topic", "{output_topic}"),
        *("--max-partition-memory-bytes", "1", "--message-send-max-retries", "100000"),
    )
    command = ["sh", "-c", 'seq 20 | "$@"', "sh", *producer]
    # The delay lets the client send its second batch before it learns of the error.
    faults = "error=NOT_LEADER_OR_FOLLOWER delay=1@Produce#1"

    (result,) = every_fault(command, real_brokers=1, num_partitions=1, faults=faults, timeout=30).results

    assert (result.shown, result.delivery.cause.split(":")[0]) == ("hung 1/1", "KAFKA-15591")
    assert any("OUT_OF_ORDER_SEQUENCE_NUMBER" in line for line in result.delivery.timeline)
