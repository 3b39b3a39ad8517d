"""Kafka's own ``kafka-configs`` reads the values in the planner's commands unchanged."""

from __future__ import annotations

import shlex

from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.messages import ConfigRecord
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController
from tests.support.releases import NEWEST

VALUES = {
    "plugin.plain": "1",
    "plugin.list": "a,b",
    "plugin.assignment": "a = b",
    "plugin.nested": "a,log.retention.ms=1,",
    "plugin.empty": "",
}


def test_kafkas_tool_writes_exactly_the_suggested_values(
    kafka_tools: GetKafkaTools, make_mock_controller: MakeMockController
) -> None:
    mock = make_mock_controller(broker_listen="127.0.0.1:0")
    connection = remedies.Connection(options=("--bootstrap-controller", mock.bootstrap))
    _, *arguments = shlex.split(remedies.alter_configs(ALL_BROKERS, VALUES, connection))
    record_count = len(mock.records)

    result = kafka_tools(NEWEST).configs(*arguments)

    assert result.returncode == 0, result.stderr
    written = [record for record in mock.records[record_count:] if isinstance(record, ConfigRecord)]
    assert {record.name: record.value for record in written} == VALUES
