"""Tests copied clusters, and partition events that are too large for one batch."""

import pytest
import trio

from kafkaproto import messages
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning
from mockcontroller.decisions.partitions.events import BATCH_SIZE, handle_broker_fenced, iter_partitions
from mockcontroller.failure_points.cluster_state import capture_state
from mockcontroller.state.raft import NO_LEADER
from tests.large_cluster import PARTITIONS_PER_TOPIC, build_registration, write_cluster
from tests.unit.controller.harness import Peer
from tests.unit.handlers.broker_requests import register_broker, send_heartbeat

PARTITION_COUNT = 2500
CONFIGS_PER_TOPIC = 2


@pytest.fixture
async def mock(tmp_path):
    async with arunning(from_=write_cluster(tmp_path, PARTITION_COUNT, brokers=3)) as mock:
        yield mock


def collect_leaders_and_isrs(peer):
    """Return the distinct ``(leader, *isr)`` tuples of all partitions."""
    return {(entry.partition.leader, *entry.partition.isr) for entry in iter_partitions(peer.controller.state)}


async def test_copied_brokers_are_fenced_in_batches_only_after_a_broker_registers(mock, autojump_clock):
    peer = Peer(mock._node.controller)
    record_count = len(peer.records)
    await trio.sleep(3600)
    assert len(peer.records) == record_count

    # Broker 1 registers, and takes over every partition.
    _, epoch = await register_broker(peer, build_registration(1))
    await send_heartbeat(peer, broker_id=1, epoch=epoch)
    assert [broker.fenced for broker in peer.controller.state.committed.brokers.values()] == [False, True, True]
    assert collect_leaders_and_isrs(peer) == {(1, 1)}

    # Its session expires, which changes every partition again.
    await trio.sleep(10)
    assert collect_leaders_and_isrs(peer) == {(NO_LEADER, 1)}
    assert max(len(batch.records) for batch in peer.controller.log) == BATCH_SIZE


def list_partition_changes(peer):
    return [record for record in peer.records if record.NAME == "PartitionChangeRecord"]


async def test_event_split_into_batches_writes_each_change_once(mock):
    peer = Peer(mock._node.controller)
    expected = handle_broker_fenced(peer.controller.state, broker_id=2)

    reply = await peer.reply(messages.UnregisterBrokerRequest(broker_id=2))

    assert reply.outcome == "NONE"
    assert len(expected) == PARTITION_COUNT
    assert list_partition_changes(peer) == expected


async def test_event_retried_after_a_failed_commit_writes_each_change_once(mock):
    peer = Peer(mock._node.controller)
    request = messages.UnregisterBrokerRequest(broker_id=2)
    expected = handle_broker_fenced(peer.controller.state, broker_id=2)
    mock.fail_commits()
    assert (await peer.reply(request)).outcome == "NOT_CONTROLLER"
    await peer.controller.lead()

    assert (await peer.reply(request)).outcome == "NONE"

    assert list_partition_changes(peer) == expected


async def test_large_election_has_a_result_for_each_partition(mock):
    peer = Peer(mock._node.controller)
    led_partitions = list(iter_partitions(peer.controller.state, lambda partition: partition.leader == 2))
    await peer.reply(messages.UnregisterBrokerRequest(broker_id=2))
    reply = await peer.reply(messages.ElectLeadersRequest(topic_partitions=None), version=2)

    codes = []
    for topic in reply.body.replica_election_results:
        codes += [result.error_code for result in topic.partition_result]
    assert codes == [ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE] * len(led_partitions)


async def test_state_relative_to_a_clone_holds_only_the_difference(mock):
    base = mock._cluster.state.committed.clone()
    before = capture_state(mock._cluster)
    request = messages.DeleteTopicsRequest(topic_names=["topic-7"], timeout_ms=1000)
    await Peer(mock._node.controller).reply(request, version=5)
    difference = capture_state(mock._cluster, base)
    # The topic's own record, its partitions and its configs.
    assert len(difference) == 1 + PARTITIONS_PER_TOPIC + CONFIGS_PER_TOPIC
    assert before + difference == capture_state(mock._cluster)


async def test_many_initial_partitions_all_have_a_leader_when_the_mock_is_ready():
    async with arunning(topic=[f"t{number}:900" for number in range(12)], broker_listen="127.0.0.1:0") as mock:
        peer = Peer(mock._node.controller)
        assert len(peer.controller.state.committed.topics) == 12
        assert collect_leaders_and_isrs(peer) == {(3000, 3000)}
        assert max(len(batch.records) for batch in peer.controller.log) <= 5000
