"""Runs Kafka's `kafka-configs` for groups, client metrics and loggers against the mock and a real controller (S1)."""

from __future__ import annotations

from collections.abc import Sequence

from kafkaproto.messages import ConfigRecord
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController

from .real_kafka import RealController

NODE_ID = "3000"
METRICS_RESOURCE = 16
GROUP_RESOURCE = 32

ACCEPTED_COMMANDS: Sequence[tuple[str, ...]] = (
    ("--alter", "--group", "g", "--add-config", "consumer.heartbeat.interval.ms=6000"),
    ("--describe", "--group", "g", "--all"),
    ("--alter", "--group", "g", "--delete-config", "consumer.heartbeat.interval.ms"),
    ("--alter", "--client-metrics", "s", "--add-config", "metrics=[a,b],interval.ms=1000"),
    ("--describe", "--client-metrics", "s", "--all"),
    ("--alter", "--client-metrics", "s", "--delete-config", "metrics"),
    ("--describe", "--client-metrics", "s", "--all"),
    ("--alter", "--broker-logger", NODE_ID, "--add-config", "root=FATAL"),
    ("--describe", "--broker-logger", "77"),
)
REJECTED_COMMANDS: Sequence[tuple[str, ...]] = (
    ("--alter", "--group", "g", "--add-config", "consumer.heartbeat.interval.ms=1"),
    ("--alter", "--client-metrics", "s", "--add-config", "no.such=1"),
    ("--alter", "--broker-logger", NODE_ID, "--add-config", "root=loud"),
    ("--alter", "--broker-logger", NODE_ID, "--delete-config", "root"),
    # Controllers lack the APIs that list these entities.
    ("--describe", "--entity-type", "groups"),
    ("--describe", "--entity-type", "client-metrics"),
)


def parse_exception_classes(stderr: str) -> list[str]:
    """Return the exception and its cause, which the tool prints after its command line."""
    if not stderr:
        return []
    return stderr.splitlines()[1].split(": ")[:2]


def test_output_and_errors_match_real_controller(
    real_controller: RealController, make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    tools = kafka_tools("4.4.0")
    mock = make_mock_controller(behaviour="vanilla")
    exit_codes = [(command, 0) for command in ACCEPTED_COMMANDS] + [(command, 1) for command in REJECTED_COMMANDS]
    for command, exit_code in exit_codes:
        expected = tools.configs("--bootstrap-controller", real_controller.bootstrap, *command)
        actual = tools.configs("--bootstrap-controller", mock.bootstrap, *command)
        assert actual.returncode == expected.returncode, actual.stderr
        assert actual.stdout == expected.stdout, actual.stderr
        assert actual.returncode == exit_code
        assert parse_exception_classes(actual.stderr) == parse_exception_classes(expected.stderr)
    check_only_accepted_changes_are_written(mock)


def check_only_accepted_changes_are_written(mock) -> None:
    """Compare the mock's config records, in which an empty value stands for a deletion."""
    changes = [
        (record.resource_type, record.resource_name, record.name, record.value or "")
        for record in mock.records
        if isinstance(record, ConfigRecord) and record.resource_type in (METRICS_RESOURCE, GROUP_RESOURCE)
    ]
    # The tool sends the configs of one request in hash order.
    assert sorted(changes) == sorted(
        [
            (GROUP_RESOURCE, "g", "consumer.heartbeat.interval.ms", "6000"),
            (GROUP_RESOURCE, "g", "consumer.heartbeat.interval.ms", ""),
            (METRICS_RESOURCE, "s", "metrics", "a,b"),
            (METRICS_RESOURCE, "s", "interval.ms", "1000"),
            (METRICS_RESOURCE, "s", "metrics", ""),
        ]
    )
