"""Runs Kafka's `kafka-configs` for groups, client metrics and loggers against the mock and a real controller.

Covers S1 of docs/dev/requirements.md.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import ConfigRecord
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController
from tests.support.real_kafka.nodes import RealController
from tests.support.releases import NEWEST

NODE_ID = "3000"
"""The default id of both the mock and the real controller."""
UNKNOWN_NODE_ID = "77"

ACCEPTED_COMMANDS: Sequence[tuple[str, ...]] = (
    ("--alter", "--group", "g", "--add-config", "consumer.heartbeat.interval.ms=6000"),
    ("--describe", "--group", "g", "--all"),
    ("--alter", "--group", "g", "--delete-config", "consumer.heartbeat.interval.ms"),
    ("--alter", "--client-metrics", "s", "--add-config", "metrics=[a,b],interval.ms=1000"),
    ("--describe", "--client-metrics", "s", "--all"),
    ("--alter", "--client-metrics", "s", "--delete-config", "metrics"),
    ("--describe", "--client-metrics", "s", "--all"),
    ("--alter", "--broker-logger", NODE_ID, "--add-config", "root=FATAL"),
    # The tool reports an unknown node on stdout, and succeeds.
    ("--describe", "--broker-logger", UNKNOWN_NODE_ID),
)
REJECTED_COMMANDS: Sequence[tuple[str, ...]] = (
    # The interval is below the minimum.
    ("--alter", "--group", "g", "--add-config", "consumer.heartbeat.interval.ms=1"),
    # The config is unknown.
    ("--alter", "--client-metrics", "s", "--add-config", "no.such=1"),
    # The log level is unknown.
    ("--alter", "--broker-logger", NODE_ID, "--add-config", "root=loud"),
    # The root logger must have a level.
    ("--alter", "--broker-logger", NODE_ID, "--delete-config", "root"),
    # Controllers lack the APIs that list these entities.
    ("--describe", "--entity-type", "groups"),
    ("--describe", "--entity-type", "client-metrics"),
)
EXPECTED_RECORDS = [
    (ConfigResourceType.GROUP, "g", "consumer.heartbeat.interval.ms", "6000"),
    (ConfigResourceType.GROUP, "g", "consumer.heartbeat.interval.ms", None),
    (ConfigResourceType.CLIENT_METRICS, "s", "metrics", "a,b"),
    (ConfigResourceType.CLIENT_METRICS, "s", "interval.ms", "1000"),
    (ConfigResourceType.CLIENT_METRICS, "s", "metrics", None),
]
"""The fields of the ConfigRecords that the accepted commands write. A null value deletes the config."""


def parse_exception_classes(stderr: str) -> list[str]:
    """Return the exception and its cause, which the tool prints after its command line."""
    if not stderr:
        return []
    _command_line, exception_line, *_stack_trace = stderr.splitlines()
    # The line has the form "EXCEPTION: CAUSE: MESSAGE".
    return exception_line.split(": ")[:2]


def assert_same_result(tools, command, *, real, mock, exit_code):
    expected = tools.configs("--bootstrap-controller", real.bootstrap, *command)
    actual = tools.configs("--bootstrap-controller", mock.bootstrap, *command)
    assert expected.returncode == exit_code, expected.stderr
    assert actual.returncode == exit_code, actual.stderr
    assert actual.stdout == expected.stdout, actual.stderr
    assert parse_exception_classes(actual.stderr) == parse_exception_classes(expected.stderr)


def list_group_and_metrics_records(mock):
    resource_types = (ConfigResourceType.GROUP, ConfigResourceType.CLIENT_METRICS)
    return [
        (record.resource_type, record.resource_name, record.name, record.value)
        for record in mock.records
        if isinstance(record, ConfigRecord) and record.resource_type in resource_types
    ]


def test_mock_responds_like_a_real_controller_and_writes_only_accepted_changes(
    real_controller: RealController, make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    tools = kafka_tools(NEWEST)
    mock = make_mock_controller(behaviour="vanilla")
    for command in ACCEPTED_COMMANDS:
        assert_same_result(tools, command, real=real_controller, mock=mock, exit_code=0)
    for command in REJECTED_COMMANDS:
        assert_same_result(tools, command, real=real_controller, mock=mock, exit_code=1)
    # The order is not compared, since the tool sends the configs of one request in hash order.
    assert Counter(list_group_and_metrics_records(mock)) == Counter(EXPECTED_RECORDS)
