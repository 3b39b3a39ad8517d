"""Tests events, such as the loss of a broker, that change more partitions than fit into one batch."""

import pytest
import trio

from kafkaproto import messages
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning
from mockcontroller.decisions.partitions.events import BATCH_SIZE, handle_broker_fenced, iter_partitions
from mockcontroller.state.raft import NO_LEADER
from tests.support.large_cluster import build_registration, write_cluster
from tests.support.mocks.broker_requests import register_broker, send_heartbeat
from tests.support.mocks.controller_harness import Peer

PARTITION_COUNT = 2500
DEFAULT_NODE_ID = 3000
PAST_SESSION_TIMEOUT_S = 10
"""broker.session.timeout.ms is 9 s by default."""
HOUR_S = 3600
MAX_STARTUP_BATCH_RECORDS = 5000
"""The mock moves at most this many partitions to its own broker in one batch."""


@pytest.fixture
async def mock(tmp_path):
    """A mock that starts from a copy of a cluster's metadata. Brokers 1 to 3 have a replica of every partition."""
    async with arunning(from_=write_cluster(tmp_path, PARTITION_COUNT, brokers=3)) as mock:
        yield mock


def assert_every_partition_has(peer, *, leader, isr):
    partitions = [entry.partition for entry in iter_partitions(peer.controller.state)]
    assert {partition.leader for partition in partitions} == {leader}
    assert {tuple(partition.isr) for partition in partitions} == {tuple(isr)}


async def start_broker(peer, broker_id):
    _, epoch = await register_broker(peer, build_registration(broker_id))
    await send_heartbeat(peer, broker_id, epoch)


def list_partition_changes(peer):
    return [record for record in peer.records if record.NAME == "PartitionChangeRecord"]


async def test_copied_brokers_are_fenced_only_after_a_broker_registers(mock, autojump_clock):
    peer = Peer(mock._node.controller)
    record_count = len(peer.records)
    await trio.sleep(HOUR_S)
    assert len(peer.records) == record_count

    await start_broker(peer, broker_id=1)

    brokers = peer.controller.state.committed.brokers
    assert [broker_id for broker_id, broker in brokers.items() if broker.fenced] == [2, 3]
    assert_every_partition_has(peer, leader=1, isr=[1])


@pytest.mark.extended
async def test_expired_session_changes_every_partition_in_bounded_batches(mock, autojump_clock):
    peer = Peer(mock._node.controller)
    # Once the sessions of the copied brokers are overdue, broker 1 takes over all partitions.
    await trio.sleep(HOUR_S)
    await start_broker(peer, broker_id=1)

    await trio.sleep(PAST_SESSION_TIMEOUT_S)

    assert_every_partition_has(peer, leader=NO_LEADER, isr=[1])
    assert max(len(batch.records) for batch in peer.controller.log) == BATCH_SIZE


@pytest.mark.extended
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


async def test_many_initial_partitions_all_have_a_leader_when_the_mock_is_ready():
    async with arunning(topic=[f"t{number}:900" for number in range(12)], broker_listen="127.0.0.1:0") as mock:
        peer = Peer(mock._node.controller)
        assert len(peer.controller.state.committed.topics) == 12
        assert_every_partition_has(peer, leader=DEFAULT_NODE_ID, isr=[DEFAULT_NODE_ID])
        assert max(len(batch.records) for batch in peer.controller.log) <= MAX_STARTUP_BATCH_RECORDS
