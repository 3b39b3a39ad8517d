"""Compares our `kafka-configs` with Kafka's against a real 4.4.0 broker and controller.

The nodes are shared, so each test uses unique names or undoes its changes. Two differences are documented: our tool
prints passwords and unknown configs as `[hidden]` (C8 in docs/dev/requirements.md), and its errors are one line that
never repeats the arguments.
"""

from __future__ import annotations

import re

import pytest

from kafkaproto.tools.kafka.kafka_configs import main
from tests.support.commands.in_process import run
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST

UNKNOWN_NODE_ID = "77"
TOPIC_CONFIG_COUNT = 37
"""The number of configs that Kafka 4.4.0 describes for a topic."""
TOPIC = "configs-of-a-topic"
GROUP = "configs-of-a-group"


class ConfigTools:
    """Runs our `kafka-configs` and Kafka's against one node."""

    def __init__(self, kafka_tools, node, *, bootstrap_option):
        self.node_id = str(node.node_id)
        self._kafka_tools = kafka_tools
        self._connection = (bootstrap_option, node.bootstrap)

    def run_ours(self, *arguments):
        return run(main, *self._connection, *arguments)

    def run_kafkas(self, *arguments):
        return self._kafka_tools.configs(*self._connection, *arguments)

    def alter(self, entity, *changes):
        """Change configs with our tool, and wait until the node shows that. It applies them only after the response."""
        before = self.describe_all(entity)
        result = self.run_ours("--alter", *entity, *changes)
        assert result.code == 0, result.err
        wait_until(lambda: self.describe_all(entity) != before, "the node applies the change")
        return result

    def describe_all(self, entity):
        return self.run_ours("--describe", *entity, "--all").out

    def compare_descriptions(self, *arguments):
        """Check that `--describe` succeeds with the same output in both tools, and return that output."""
        expected = self.run_kafkas("--describe", *arguments)
        actual = self.run_ours("--describe", *arguments)
        assert expected.returncode == 0, expected.stderr
        assert actual.code == 0, actual.err
        assert actual.out == expected.stdout, expected.stderr + actual.err
        return actual.out

    def assert_both_fail(self, *arguments):
        assert_one_line_error(self.run_ours(*arguments))
        assert self.run_kafkas(*arguments).returncode == 1


def assert_one_line_error(result):
    assert result.code == 1
    assert result.out == ""
    assert result.err.count("\n") == 1


def select_entity(entity_type, name):
    return ("--entity-type", entity_type, "--entity-name", name)


@pytest.fixture
def broker(kafka_tools, real_cluster):
    return ConfigTools(kafka_tools(NEWEST), real_cluster.broker, bootstrap_option="--bootstrap-server")


@pytest.fixture
def controller(kafka_tools, real_cluster):
    return ConfigTools(kafka_tools(NEWEST), real_cluster.controller, bootstrap_option="--bootstrap-controller")


@pytest.fixture(params=["broker", "controller"])
def node(request):
    return request.getfixturevalue(request.param)


@pytest.fixture(scope="module")
def topic(kafka_tools, real_cluster):
    """Create TOPIC with a value for retention.ms, and return the arguments that select it."""
    connection = ("--bootstrap-server", real_cluster.broker.bootstrap)
    create = ("--create", "--topic", TOPIC, "--config", "retention.ms=5000")
    result = kafka_tools(NEWEST).run("org.apache.kafka.tools.TopicCommand", *connection, *create)
    assert result.returncode == 0, result.stderr
    return select_entity("topics", TOPIC)


def test_altered_topic_configs_match_kafkas_tool(broker, topic):
    wait_until(lambda: "retention.ms=5000" in broker.describe_all(topic), "the broker knows the topic")
    additions = "cleanup.policy=[compact,delete],segment.bytes=2000000"
    result = broker.alter(topic, "--add-config", additions, "--delete-config", "retention.ms")
    assert result.out == f"Completed updating config for topic {TOPIC}.\n"
    assert result.err == ""

    output = broker.compare_descriptions(*topic)
    assert "cleanup.policy=compact,delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:" in output
    assert "retention.ms" not in output
    _heading, *all_configs = broker.compare_descriptions("--topic", TOPIC, "--all").splitlines()
    assert len(all_configs) == TOPIC_CONFIG_COUNT


@pytest.mark.parametrize("change", ["retention.ms=abc", "no.such=1"], ids=["invalid value", "unknown config"])
def test_invalid_topic_config_fails_in_both_tools(broker, topic, change):
    broker.assert_both_fail("--alter", *topic, "--add-config", change)


def test_group_configs_match_kafkas_tool(broker):
    group = select_entity("groups", GROUP)
    change = "share.isolation.level=read_committed"
    broker.alter(group, "--add-config", change)
    assert broker.run_kafkas("--alter", *group, "--add-config", change).returncode == 0

    assert f"DYNAMIC_GROUP_CONFIG:{change}, DEFAULT_CONFIG:" in broker.compare_descriptions("--group", GROUP)
    assert GROUP in broker.compare_descriptions("--entity-type", "groups")

    broker.alter(group, "--delete-config", "share.isolation.level")


def test_group_config_below_its_minimum_is_reported_in_one_line(broker):
    group = select_entity("groups", GROUP)
    assert_one_line_error(broker.run_ours("--alter", *group, "--add-config", "consumer.heartbeat.interval.ms=1"))


def test_client_metrics_configs_match_kafkas_tool(broker):
    name = "configs-of-a-subscription"
    subscription = select_entity("client-metrics", name)
    broker.alter(subscription, "--add-config", "metrics=[a,b],interval.ms=1000,match=[client_id=x.*]")

    line = "  match=client_id=x.* sensitive=false synonyms={DYNAMIC_CLIENT_METRICS_CONFIG:match=client_id=x.*}"
    assert line in broker.compare_descriptions("--client-metrics", name, "--all")
    assert name in broker.compare_descriptions("--entity-type", "client-metrics")

    broker.alter(subscription, "--delete-config", "metrics,interval.ms,match")


@pytest.mark.parametrize("option", ["--topic", "--group", "--client-metrics"])
def test_unknown_entity_is_reported_as_by_kafkas_tool(broker, option):
    assert "doesn't exist" in broker.compare_descriptions(option, "not-there")


def test_logger_levels_match_kafkas_tool(node):
    loggers = select_entity("broker-loggers", node.node_id)
    before = node.compare_descriptions(*loggers)
    (original_level,) = re.findall(r"^  root=(\S+)", before, re.MULTILINE)

    result = node.alter(loggers, "--add-config", "root=FATAL")
    assert result.out == f"Completed updating config for broker-logger {node.node_id}.\n"
    assert result.err == ""
    assert "  root=FATAL sensitive=false synonyms={}" in node.compare_descriptions("--broker-logger", node.node_id)

    node.alter(loggers, "--add-config", f"root={original_level}")
    assert node.compare_descriptions(*loggers) == before


def test_unknown_logger_level_is_rejected(node):
    loggers = select_entity("broker-loggers", node.node_id)
    assert node.run_ours("--alter", *loggers, "--add-config", "root=loud").code == 1


def test_loggers_of_an_unknown_node_are_reported_as_by_kafkas_tool(node):
    assert "doesn't exist" in node.compare_descriptions("--broker-logger", UNKNOWN_NODE_ID)


def test_broker_and_default_configs_match_kafkas_tool(broker):
    this_broker = select_entity("brokers", broker.node_id)
    defaults = ("--entity-type", "brokers", "--entity-default")
    broker.alter(this_broker, "--add-config", "log.cleaner.threads=2")
    broker.alter(defaults, "--add-config", "background.threads=11")

    assert "DYNAMIC_BROKER_CONFIG:log.cleaner.threads=2" in broker.compare_descriptions(*this_broker)
    assert "background.threads=11" in broker.compare_descriptions("--broker-defaults")

    broker.alter(this_broker, "--delete-config", "log.cleaner.threads")
    broker.alter(defaults, "--delete-config", "background.threads")


@pytest.mark.parametrize(
    ("entity_type", "config", "value"),
    [("groups", "share.delivery.count.limit", 3), ("client-metrics", "interval.ms", 2000)],
)
def test_describing_at_a_controller_needs_an_entity_name_and_the_all_option(controller, entity_type, config, value):
    """Controllers accept changes, but only brokers can list groups and subscriptions."""
    entity = select_entity(entity_type, "configs-at-a-controller")
    controller.alter(entity, "--add-config", f"{config}={value}")

    assert f"{config}={value}" in controller.compare_descriptions(*entity, "--all")
    controller.assert_both_fail("--describe", *entity)
    controller.assert_both_fail("--describe", "--entity-type", entity_type)

    controller.alter(entity, "--delete-config", config)
