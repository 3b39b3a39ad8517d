"""``every-fault --real-brokers`` accounts for each acknowledged record, and reports what it has not judged."""

import shlex

import pytest

from mockcontroller import every_fault
from tests.everyfault.command.every_fault_runs import run_every_fault
from tests.everyfault.interop.delivery_commands import (
    RELAY,
    TRANSACTIONAL_RELAY,
    build_command,
    find_warning,
    list_verdicts,
)

pytestmark = pytest.mark.usefixtures("newest_kafka")


def test_loss_without_faults_is_wrong_and_the_printed_options_repeat_it():
    arguments = ["--real-brokers", "1", "--", *build_command("same_sequence_producer.py", "{output_topic}")]

    process = run_every_fault(*arguments)

    assert process.returncode == 1, process.stderr
    (options,) = [line for line in process.stdout.splitlines() if line.lstrip().startswith("--faults")]
    repetition = run_every_fault(*shlex.split(options), *arguments)
    assert repetition.returncode == 1, repetition.stderr
    for output in (process.stdout, repetition.stdout):
        assert "no-fault@Produce#2: its output lacks records without any fault" in output
        assert "4 lost although acknowledged" in output


def test_loss_in_a_topic_beside_the_output_is_wrong():
    producer = build_command("producer.py", "invoices", "ignore")

    report = every_fault(producer, real_brokers=1, topic="invoices", faults="error=NOT_ENOUGH_REPLICAS@Produce#2")

    (result,) = report.results
    assert result.shown == "lost 3/3", report
    assert result.difference == ["1 lost: topic=invoices key='key' value='2'"]
    assert "not judged: topic invoices" in report.coverage_lines


def test_banner_as_the_only_output_does_not_pass(tmp_path):
    consumer = build_command("file_consumer.py", "{input_topic}", "{group}", str(tmp_path / "rows"))

    report = every_fault(consumer, real_brokers=1, faults="crash=after@OffsetCommit#1")

    assert [risk.code for risk in report.failing_risks] == ["default-input", "printed-lines"], report
    assert "a file or a database" in find_warning(report, "1 line for 20 input records")
    assert "a run without faults had 20 input records, 20 fetched; 1 printed line" in report.coverage_lines


def test_uncommitted_input_gets_a_warning_with_exactly_once():
    relay = [*TRANSACTIONAL_RELAY, "isolation.level=read_uncommitted"]

    report = every_fault(relay, real_brokers=1, exactly_once=True, faults="broker-errors@Fetch#1")

    assert not report.wrong, report
    assert "set isolation.level=read_committed" in find_warning(report, "read_uncommitted")


def test_input_that_an_idle_relay_leaves_unread_is_not_lost():
    report = every_fault([*RELAY, "--idle-timeout=6"], real_brokers=1, exactly_once=True, faults="delay=10@Fetch#1")

    (result,) = report.results
    assert (result.shown, result.delivery.ended_early) == ("ok", True), report
    assert "it exited with 0" in find_warning(report, "ended early")


def test_records_that_are_compacted_expired_deleted_or_aborted_are_not_lost():
    report = every_fault(
        build_command("removing_producer.py", "{output_topic}"),
        real_brokers=1,
        real_broker_property=[
            "log.cleaner.backoff.ms=100",
            "log.retention.check.interval.ms=100",
            "log.initial.task.delay.ms=0",
        ],
        setup=build_command("set_configs.py", "topic", "{output_topic}", "cleanup.policy=compact", "segment.ms=1"),
        faults="drop=before@Produce#1",
    )

    assert list_verdicts(report) == {"drop=before@Produce#1": "ok"}, report
    assert (report.coverage.acknowledged, report.coverage.output) == (20, 4)
    for suffix in ("", "-expired", "-truncated", "-deleted"):
        assert "deleted or compacted" in find_warning(report, f"topic {{output_topic}}{suffix} were not checked")
    assert "{output_topic}-aborted lacks 4 records" in find_warning(report, "failed or was aborted")
