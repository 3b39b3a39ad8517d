"""One call alters and describes the configs of many resources on real Kafka, beyond its limit on records."""

import pytest

from kafkaproto.client import ConfigResourceType, ErrorCode, Resource
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import MIN_INSYNC_REPLICAS, RECORDS_MAX
from tests.support.real_kafka.nodes import RealCombined, wait_until
from tests.support.releases import NEWEST

NUMERIC_CONFIGS = (
    "delete.retention.ms",
    "file.delete.delay.ms",
    "flush.messages",
    "flush.ms",
    "index.interval.bytes",
    "local.retention.bytes",
    "local.retention.ms",
    "max.compaction.lag.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms",
    "min.compaction.lag.ms",
    MIN_INSYNC_REPLICAS,
    "retention.bytes",
    "retention.ms",
    "segment.bytes",
    "segment.index.bytes",
    "segment.jitter.ms",
    "segment.ms",
)
RECORDS_PER_TOPIC = len(NUMERIC_CONFIGS) + 1
"""A change of min.insync.replicas also writes a ClearElrRecord."""
TOPICS = [f"topic-{number}" for number in range(RECORDS_MAX // RECORDS_PER_TOPIC + 1)]
"""The first request has exactly as many records as Kafka allows. Without the ClearElrRecords, all topics would fit."""


@pytest.fixture(scope="module")
def node(kafka_tools, tmp_path_factory):
    """A node of its own, since so many topics would slow the tests of a shared one."""
    kafka_tools(NEWEST)
    with RealCombined(NEWEST, folder=tmp_path_factory.mktemp("many-topics")) as node:
        with AdminClient(bootstrap_servers=node.bootstrap_server) as admin:
            assert admin.create_topics(TOPICS) == dict.fromkeys(TOPICS)
            wait_until(lambda: set(admin.list_topics()) >= set(TOPICS), "the broker knows the topics")
        yield node


@pytest.fixture(params=["bootstrap_servers", "bootstrap_controllers"])
def admin(request, node):
    address = node.bootstrap_server if request.param == "bootstrap_servers" else node.bootstrap
    with AdminClient(**{request.param: address}) as admin:
        yield admin


def read_values(admin, name):
    descriptions = admin.describe_configs(TOPICS)
    return [int(entry.value) for topic in TOPICS for entry in descriptions[topic] if entry.name == name]


def test_changes_of_more_than_10000_records_are_all_applied(admin):
    # Kafka writes no record for a value that stays the same.
    first_value = max(read_values(admin, "retention.ms")) + 1
    values = list(range(first_value, first_value + len(TOPICS)))
    changes = {topic: dict.fromkeys(NUMERIC_CONFIGS, value) for topic, value in zip(TOPICS, values, strict=True)}
    assert admin.alter_configs(changes) == dict.fromkeys(TOPICS)
    wait_until(lambda: read_values(admin, MIN_INSYNC_REPLICAS) == values, "the node applies the changes")
    assert read_values(admin, "retention.ms") == values


def test_topics_a_missing_topic_and_a_broker_each_get_their_own_result(node, admin):
    broker = Resource(ConfigResourceType.BROKER, str(node.node_id))
    resources = [TOPICS[0], "missing", broker, TOPICS[1]]
    results = admin.describe_configs(resources)
    assert list(results) == resources
    assert results["missing"].code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert [entry.value for entry in results[broker] if entry.name == "node.id"] == [broker.name]
    for topic in TOPICS[:2]:
        assert results[topic] == admin.describe_configs(topic)
