"""Tests that a fork has the leaders, the epochs and the log of its original, at its own addresses."""

import re

import pytest

from mockcontroller import running_cluster
from tests.support.mocks.layouts import describe_quorum, separate_roles
from tests.support.mocks.requests import send

COMBINED = {"nodes": "1=4.4,2=4.4,3=4.4", "broker_listen": "127.0.0.1:0"}
LAYOUTS = {
    "combined": COMBINED,
    "overlay": {**COMBINED, "static_configs": True},
    "separate": {"nodes": separate_roles()},
    "static": {"nodes": separate_roles("3.9"), "quorum": "static"},
}


def list_ports(cluster):
    return {int(address.rpartition(":")[2]) for address in f"{cluster.bootstrap},{cluster.bootstrap_server}".split(",")}


def describe_without_ports(cluster):
    """Return the epoch, the leader and each batch of the log."""
    raft = cluster.cluster.raft
    return raft.epoch, raft.leader_id, [re.sub(r"port=\d+", "", repr(batch)) for batch in raft.log]


def read_partitions(cluster):
    topics = send(cluster.bootstrap_server.split(",")[0], "Metadata", 12, topics=None).topics
    return {topic.name: topic.partitions for topic in topics}


def create_topic(cluster, name):
    topic = {"name": name, "num_partitions": 3, "replication_factor": 2}
    result = send(cluster.active.bootstrap, "CreateTopics", 7, topics=[topic]).topics[0]
    assert result.error_code == 0
    return result.topic_id


@pytest.mark.extended
@pytest.mark.parametrize("layout", LAYOUTS)
def test_fork_has_the_same_log_and_leaders_also_after_its_reset(make_mock_cluster, layout):
    original = make_mock_cluster(**LAYOUTS[layout], topic="orders:6:3")
    original.elect(2)

    fork = original.fork().fork()
    assert describe_without_ports(fork) == describe_without_ports(original)
    assert read_partitions(fork) == read_partitions(original)
    assert describe_quorum(fork) == describe_quorum(original)

    create_topic(fork, "new")
    fork.reset()
    assert describe_without_ports(fork) == describe_without_ports(original)


@pytest.mark.parametrize("layout", LAYOUTS)
def test_fork_names_only_its_own_addresses_even_for_a_node_that_is_down(make_mock_cluster, layout):
    original = make_mock_cluster(**LAYOUTS[layout])
    original_records = repr(original.records)
    original.kill(3)

    fork = original.fork()

    for records in (fork.records, list(fork.cluster.state.committed.records())):
        assert set(map(int, re.findall(r"port=(\d+)", repr(records)))) == list_ports(fork)
    assert repr(original.records) == original_records


def test_fork_does_not_name_the_address_of_a_deleted_node(make_mock_cluster):
    original = make_mock_cluster(**COMBINED)
    original_ports = list_ports(original)
    original.stop(3)
    original.delete(3)
    assert original_ports.isdisjoint(map(int, re.findall(r"port=(\d+)", repr(original.fork().records))))


def test_nodes_of_a_fork_can_fail_and_restart(make_mock_cluster):
    fork = make_mock_cluster(nodes=separate_roles(), topic="orders:3:3", broker_session_timeout_ms=20).fork()
    incarnation_id = fork.registrations[1].incarnation_id

    fork.kill(11)
    fork.wait_for(lambda: fork.cluster.state.committed.brokers[11].fenced)
    fork.stop(1)
    fork.start(1)
    fork.start(11)

    assert fork.active_id == 2
    assert fork.registrations[1].incarnation_id != incarnation_id
    assert all(len(partition.isr_nodes) == 3 for partition in read_partitions(fork)["orders"])


def test_forked_leader_without_a_majority_resigns(make_mock_cluster):
    original = make_mock_cluster(**COMBINED, controller_quorum_fetch_timeout_ms=200)
    original.kill(2)
    original.kill(3)
    fork = original.fork()
    fork.wait_for(lambda: fork.active_id == -1)


def test_leader_that_is_not_active_yet_is_elected_again_in_the_fork(make_mock_cluster):
    original = make_mock_cluster(**COMBINED)
    original.hold_commits()
    original.elect(3)

    fork = original.fork()

    assert fork.active_id == 3
    create_topic(fork, "new")


def test_deleted_initial_topic_stays_deleted_under_a_new_leader_and_in_a_fork(make_mock_cluster):
    original = make_mock_cluster(**COMBINED, topic="orders")
    response = send(original.active.bootstrap, "DeleteTopics", 5, topic_names=["orders"], timeout_ms=30_000)
    assert response.responses[0].error_code == 0
    original.elect(2)
    fork = original.fork()
    fork.elect(3)
    assert read_partitions(original) == read_partitions(fork) == {}


def test_seeded_fork_draws_no_id_that_it_has_inherited():
    with running_cluster(**COMBINED, seed=1) as cluster:
        topic_ids = set()
        for index in range(4):
            topic_ids.add(create_topic(cluster, f"topic-{index}"))
            cluster = cluster.fork()
    assert len(topic_ids) == 4
