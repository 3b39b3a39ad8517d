"""Compares our `kafka-configs` with Kafka's against a real 4.4.0 broker and controller.

The nodes are shared, so each test uses unique names or undoes its changes. Two differences are documented: our tool
prints passwords and unknown configs as `[hidden]` (C8), and its errors are one line that never repeats the arguments.
"""

from __future__ import annotations

import contextlib
import io
import re
from typing import NamedTuple

import pytest

from kafkaproto.tools.kafka.kafka_configs import main
from mockcontroller.real_kafka.tools import KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools

from .conftest import RealCluster

BROKER_ID = "1"
CONTROLLER_ID = "3000"
TOPIC_CONFIG_COUNT = 37


class ToolResult(NamedTuple):
    returncode: int
    stdout: str
    stderr: str


def run_our_tool(*arguments: str) -> ToolResult:
    """Run our `kafka-configs` in this process."""
    out = io.StringIO()
    err = io.StringIO()
    code: object
    with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err):
        try:
            code = main(arguments)
        except SystemExit as exit_request:
            code = exit_request.code
    return ToolResult(int(str(code)), out.getvalue(), err.getvalue())


@pytest.fixture
def tools(kafka_tools: GetKafkaTools) -> KafkaTools:
    return kafka_tools("4.4.0")


def compare_tools(tools: KafkaTools, *arguments: str) -> str:
    """Check that both tools succeed with the same output, and return it."""
    expected = tools.configs(*arguments)
    actual = run_our_tool(*arguments)
    assert actual.returncode == expected.returncode, expected.stderr + actual.stderr
    assert actual.stdout == expected.stdout, expected.stderr + actual.stderr
    assert actual.returncode == 0
    return actual.stdout


def assert_one_line_error(result: ToolResult) -> None:
    assert result.returncode == 1
    assert result.stdout == ""
    assert result.stderr.count("\n") == 1


def test_topic_configs_match_kafkas_tool(real_cluster: RealCluster, tools: KafkaTools) -> None:
    name = "configs-of-a-topic"
    connection = ("--bootstrap-server", real_cluster.broker.bootstrap)
    topic = ("--entity-type", "topics", "--entity-name", name)
    create = ("--create", "--topic", name, "--config", "retention.ms=5000")
    created = tools.run("org.apache.kafka.tools.TopicCommand", *connection, *create)
    assert created.returncode == 0, created.stderr

    changes = (
        "--add-config",
        "cleanup.policy=[compact,delete],segment.bytes=2000000",
        "--delete-config",
        "retention.ms",
    )
    result = run_our_tool(*connection, "--alter", *topic, *changes)
    assert result == (0, f"Completed updating config for topic {name}.\n", "")
    output = compare_tools(tools, *connection, "--describe", *topic)
    assert "cleanup.policy=compact,delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:" in output
    assert "retention.ms" not in output
    _heading, *configs = compare_tools(tools, *connection, "--describe", "--topic", name, "--all").splitlines()
    assert len(configs) == TOPIC_CONFIG_COUNT

    for change in ("retention.ms=abc", "no.such=1"):
        assert_one_line_error(run_our_tool(*connection, "--alter", *topic, "--add-config", change))
        assert tools.configs(*connection, "--alter", *topic, "--add-config", change).returncode == 1


def test_group_configs_match_kafkas_tool(real_cluster: RealCluster, tools: KafkaTools) -> None:
    connection = ("--bootstrap-server", real_cluster.broker.bootstrap)
    name = "configs-of-a-group"
    group = ("--entity-type", "groups", "--entity-name", name)
    for run in (run_our_tool, tools.configs):
        result = run(*connection, "--alter", *group, "--add-config", "share.isolation.level=read_committed")
        assert result.returncode == 0

    output = compare_tools(tools, *connection, "--describe", "--group", name)
    assert "DYNAMIC_GROUP_CONFIG:share.isolation.level=read_committed, DEFAULT_CONFIG:" in output
    assert name in compare_tools(tools, *connection, "--describe", "--entity-type", "groups")

    result = run_our_tool(*connection, "--alter", *group, "--add-config", "consumer.heartbeat.interval.ms=1")
    assert_one_line_error(result)
    assert run_our_tool(*connection, "--alter", *group, "--delete-config", "share.isolation.level").returncode == 0


def test_client_metrics_configs_match_kafkas_tool(real_cluster: RealCluster, tools: KafkaTools) -> None:
    connection = ("--bootstrap-server", real_cluster.broker.bootstrap)
    name = "configs-of-a-subscription"
    subscription = ("--entity-type", "client-metrics", "--entity-name", name)
    changes = ("--add-config", "metrics=[a,b],interval.ms=1000,match=[client_id=x.*]")
    assert run_our_tool(*connection, "--alter", *subscription, *changes).returncode == 0
    output = compare_tools(tools, *connection, "--describe", "--client-metrics", name, "--all")
    assert (
        "  match=client_id=x.* sensitive=false synonyms={DYNAMIC_CLIENT_METRICS_CONFIG:match=client_id=x.*}" in output
    )
    assert name in compare_tools(tools, *connection, "--describe", "--entity-type", "client-metrics")
    result = run_our_tool(*connection, "--alter", *subscription, "--delete-config", "metrics,interval.ms,match")
    assert result.returncode == 0


@pytest.mark.parametrize("option", ["--topic", "--group", "--client-metrics"])
def test_unknown_entity_is_reported_as_by_kafkas_tool(
    real_cluster: RealCluster, tools: KafkaTools, option: str
) -> None:
    connection = ("--bootstrap-server", real_cluster.broker.bootstrap)
    assert "doesn't exist" in compare_tools(tools, *connection, "--describe", option, "not-there")


def test_broker_logger_levels_match_kafkas_tool(real_cluster: RealCluster, tools: KafkaTools) -> None:
    check_logger_commands(tools, ("--bootstrap-server", real_cluster.broker.bootstrap), BROKER_ID)


def test_controller_logger_levels_match_kafkas_tool(real_cluster: RealCluster, tools: KafkaTools) -> None:
    check_logger_commands(tools, ("--bootstrap-controller", real_cluster.controller.bootstrap), CONTROLLER_ID)


def check_logger_commands(tools: KafkaTools, connection: tuple[str, str], node: str) -> None:
    """Change and restore the node's root level, and try an invalid level and an unknown node."""
    loggers = ("--entity-type", "broker-loggers", "--entity-name", node)
    before = compare_tools(tools, *connection, "--describe", *loggers)
    (level,) = re.findall(r"^  root=(\S+)", before, re.MULTILINE)

    result = run_our_tool(*connection, "--alter", *loggers, "--add-config", "root=FATAL")
    assert result == (0, f"Completed updating config for broker-logger {node}.\n", "")
    output = compare_tools(tools, *connection, "--describe", "--broker-logger", node)
    assert "  root=FATAL sensitive=false synonyms={}" in output
    assert run_our_tool(*connection, "--alter", *loggers, "--add-config", "root=loud").returncode == 1
    assert run_our_tool(*connection, "--alter", *loggers, "--add-config", f"root={level}").returncode == 0
    assert compare_tools(tools, *connection, "--describe", *loggers) == before
    assert "doesn't exist" in compare_tools(tools, *connection, "--describe", "--broker-logger", "77")


def test_broker_and_default_configs_match_kafkas_tool(real_cluster: RealCluster, tools: KafkaTools) -> None:
    connection = ("--bootstrap-server", real_cluster.broker.bootstrap)
    broker = ("--entity-type", "brokers", "--entity-name", BROKER_ID)
    defaults = ("--entity-type", "brokers", "--entity-default")
    assert run_our_tool(*connection, "--alter", *broker, "--add-config", "log.cleaner.threads=2").returncode == 0
    assert run_our_tool(*connection, "--alter", *defaults, "--add-config", "background.threads=11").returncode == 0
    assert "DYNAMIC_BROKER_CONFIG:log.cleaner.threads=2" in compare_tools(tools, *connection, "--describe", *broker)
    assert "background.threads=11" in compare_tools(tools, *connection, "--describe", "--broker-defaults")
    assert run_our_tool(*connection, "--alter", *broker, "--delete-config", "log.cleaner.threads").returncode == 0
    assert run_our_tool(*connection, "--alter", *defaults, "--delete-config", "background.threads").returncode == 0


@pytest.mark.parametrize(
    ("entity_type", "change"), [("groups", "share.delivery.count.limit=3"), ("client-metrics", "interval.ms=2000")]
)
def test_controller_describes_only_named_entities_with_all(
    real_cluster: RealCluster, tools: KafkaTools, entity_type: str, change: str
) -> None:
    """Controllers accept changes, but only brokers can list groups and subscriptions."""
    connection = ("--bootstrap-controller", real_cluster.controller.bootstrap)
    entity = ("--entity-type", entity_type, "--entity-name", "configs-at-a-controller")
    assert run_our_tool(*connection, "--alter", *entity, "--add-config", change).returncode == 0

    assert change in compare_tools(tools, *connection, "--describe", *entity, "--all")
    for selection in (entity, ("--entity-type", entity_type)):
        assert tools.configs(*connection, "--describe", *selection).returncode == 1
        assert_one_line_error(run_our_tool(*connection, "--describe", *selection))

    config_name, _, _ = change.partition("=")
    assert run_our_tool(*connection, "--alter", *entity, "--delete-config", config_name).returncode == 0
