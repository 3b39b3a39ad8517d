"""Tests the option ``--topic NAME:PARTITIONS:REPLICAS``."""

from collections import Counter

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller import running, running_cluster
from tests.support.mocks.requests import send

CLUSTER_OPTIONS = {"nodes": "1=4.4,2=4.4,3=4.4", "broker_listen": "127.0.0.1:0"}
DEFAULT_NODE_ID = 3000


def read_partitions(mock, name):
    """Return a topic's partitions as the last broker reports them, since one test kills the first."""
    server = mock.bootstrap_server.split(",")[-1]
    response = send(server, "Metadata", version=9, topics=[{"name": name}], allow_auto_topic_creation=False)
    return response.topics[0].partitions


def test_replicas_are_spread_at_the_start_and_after_a_reset():
    def assert_evenly_spread(mock):
        partitions = read_partitions(mock, "t")
        assert Counter(partition.leader_id for partition in partitions) == {1: 2, 2: 2, 3: 2}
        assert Counter(node for partition in partitions for node in partition.isr_nodes) == {1: 4, 2: 4, 3: 4}

    with running_cluster(topic=["t:6:2"], **CLUSTER_OPTIONS) as mock:
        assert_evenly_spread(mock)
        mock.reset()
        assert_evenly_spread(mock)


def test_first_broker_has_all_partitions_of_a_topic_without_a_replica_count():
    with running_cluster(topic=["t:3:1", "u:3"], **CLUSTER_OPTIONS) as mock:
        assert [partition.replica_nodes for partition in read_partitions(mock, "u")] == [[1], [1], [1]]


def test_killed_node_has_replicas_too():
    with running_cluster(topic=["t:1:3"], killed=[1], **CLUSTER_OPTIONS) as mock:
        assert read_partitions(mock, "t")[0].replica_nodes == [1, 2, 3]


def test_stored_topic_is_kept_when_a_restart_asks_for_more_partitions(tmp_path):
    def start_and_list_leaders(topic):
        with running(topic=[topic], data_dir=tmp_path, broker_listen="127.0.0.1:0") as mock:
            return [partition.leader_id for partition in read_partitions(mock, "t")]

    assert start_and_list_leaders("t:2:1") == [DEFAULT_NODE_ID] * 2
    assert start_and_list_leaders("t:5:1") == [DEFAULT_NODE_ID] * 2


def test_quorum_without_a_leader_warns_that_the_topic_was_not_created(caplog):
    with running(topic=["t:1:1"], voters=[DEFAULT_NODE_ID, 1, 2], absent_voters="down", broker_listen="127.0.0.1:0"):
        assert "--topic t was not created" in caplog.text


@pytest.mark.parametrize(
    ("topic", "message"),
    [
        ("t:1:0", "replicas must be a number from 1"),
        ("t:1:", "replicas must be a number from 1"),
        ("t:1:x", "replicas must be a number from 1"),
        ("t::1", "partitions must be a number from 1"),
        ("t:1:1:1", "expected NAME"),
        ("t:1:4", "replicas must not exceed the number of brokers, which is 3"),
    ],
)
def test_invalid_values_are_rejected(topic, message):
    with (
        pytest.raises(OptionError, match=f"topic {topic}: {message}"),
        running_cluster(topic=[topic], **CLUSTER_OPTIONS),
    ):
        pass


def test_replicas_require_a_broker():
    with pytest.raises(OptionError, match="require broker_listen or real_brokers"), running(topic=["t:1:1"]):
        pass
