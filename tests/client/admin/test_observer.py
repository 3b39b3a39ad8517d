"""Tests the observer of the metadata log against scripted controllers.

See N6 in docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from kafkaproto.client import Address, ProtocolError
from kafkaproto.client.observer import MetadataObserver, SnapshotGoneError
from kafkaproto.messages import FetchRequest, FetchResponse, FetchSnapshotResponse
from kafkaproto.messages.fetch_response import (
    EpochEndOffset,
    FetchableTopicResponse,
    LeaderIdAndEpoch,
    NodeEndpoint,
    PartitionData,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from kafkaproto.records.snapshot import SnapshotId
from tests.support.client.scripted import CONTROLLER_APIS, Network, ScriptedNode, build_cluster_response

FOLLOWER_ID = 1
LEADER_ID = 2
FOLLOWER = Address("follower.invalid", 9093)
LEADER = Address("leader.invalid", 9093)
APIS = {**CONTROLLER_APIS, ApiKey.FETCH: (4, 18), ApiKey.FETCH_SNAPSHOT: (0, 1)}
LEADER_EPOCH = 5
HIGH_WATERMARK = 7
UNKNOWN_HIGH_WATERMARK = -1
NO_REPLICA_ID = -1


def build_fetch_response(
    code: int = ErrorCode.NONE, *, high_watermark: int = HIGH_WATERMARK, **partition_fields
) -> FetchResponse:
    """Build a response without records that names the leader and its address."""
    partition = PartitionData(
        error_code=code,
        high_watermark=high_watermark,
        records=b"",
        current_leader=LeaderIdAndEpoch(leader_id=LEADER_ID, leader_epoch=LEADER_EPOCH),
        **partition_fields,
    )
    return FetchResponse(
        responses=[FetchableTopicResponse(partitions=[partition])],
        node_endpoints=[NodeEndpoint(node_id=LEADER_ID, host=LEADER.host, port=LEADER.port)],
    )


def list_fetches(node: ScriptedNode) -> list[FetchRequest]:
    return [request.body for request in node.received if isinstance(request.body, FetchRequest)]


def list_fetch_epochs(node: ScriptedNode) -> list[int]:
    return [fetch.topics[0].partitions[0].current_leader_epoch for fetch in list_fetches(node)]


def make_leader(*responses: FetchResponse) -> ScriptedNode:
    """Build a leader that returns the responses in turn, and rejects fetches in any other epoch."""
    remaining = list(responses)

    def fetch(request: Request) -> FetchResponse:
        assert isinstance(request.body, FetchRequest)
        if request.body.topics[0].partitions[0].current_leader_epoch != LEADER_EPOCH:
            return build_fetch_response(ErrorCode.FENCED_LEADER_EPOCH)
        return remaining.pop(0)

    return ScriptedNode(apis=APIS, handlers={ApiKey.FETCH: fetch})


@pytest.fixture
def follower():
    return ScriptedNode(apis=APIS, handlers={ApiKey.FETCH: build_fetch_response(ErrorCode.FENCED_LEADER_EPOCH)})


@pytest.fixture
def new_leader():
    """A newly elected leader, which knows its high watermark only at the second fetch."""
    return make_leader(build_fetch_response(high_watermark=UNKNOWN_HIGH_WATERMARK), build_fetch_response())


@pytest.fixture
async def observer(nursery, autojump_clock, follower, new_leader):
    """An observer that bootstraps from the follower."""
    description = build_cluster_response(LEADER_ID, (FOLLOWER_ID, FOLLOWER), (LEADER_ID, LEADER))
    for node in (follower, new_leader):
        node.handlers[ApiKey.DESCRIBE_CLUSTER] = description
    network = Network(nursery, {FOLLOWER: follower, LEADER: new_leader})
    async with MetadataObserver(str(FOLLOWER), connect=network.connect) as observer:
        yield observer


async def test_observer_finds_the_leader_and_waits_for_its_high_watermark(observer):
    fetched = await observer.fetch(offset=HIGH_WATERMARK, last_epoch=LEADER_EPOCH)
    assert fetched.high_watermark == HIGH_WATERMARK
    assert observer.leader_id == LEADER_ID


async def test_observer_starts_at_epoch_zero_and_learns_the_leader_epoch(observer, follower, new_leader):
    await observer.fetch(offset=HIGH_WATERMARK, last_epoch=LEADER_EPOCH)
    assert list_fetch_epochs(follower)[0] == 0
    assert list_fetch_epochs(new_leader)[-1] == LEADER_EPOCH


async def test_fetches_carry_no_replica_id(observer, follower, new_leader):
    """With a replica id, the quorum would list the client among its observers."""
    await observer.fetch(offset=HIGH_WATERMARK, last_epoch=LEADER_EPOCH)
    for node in (follower, new_leader):
        replica_ids = {(fetch.replica_id, fetch.replica_state.replica_id) for fetch in list_fetches(node)}
        assert replica_ids == {(NO_REPLICA_ID, NO_REPLICA_ID)}


async def test_diverging_log_is_a_protocol_error(nursery, autojump_clock):
    response = build_fetch_response(diverging_epoch=EpochEndOffset(epoch=3, end_offset=3))
    network = Network(nursery, {LEADER: make_leader(response)})
    async with MetadataObserver(str(LEADER), connect=network.connect) as observer:
        with pytest.raises(ProtocolError, match="its log diverges"):
            await observer.fetch(offset=HIGH_WATERMARK, last_epoch=LEADER_EPOCH)


async def test_missing_snapshot_is_reported_by_name(nursery, autojump_clock):
    """Real controllers return UNKNOWN_SERVER_ERROR for a missing snapshot."""
    leader = make_leader()
    leader.handlers[ApiKey.FETCH_SNAPSHOT] = FetchSnapshotResponse(error_code=ErrorCode.UNKNOWN_SERVER_ERROR)
    network = Network(nursery, {LEADER: leader})
    async with MetadataObserver(str(LEADER), connect=network.connect) as observer:
        with pytest.raises(SnapshotGoneError, match="00000000000000000009-0000000005"):
            await observer.fetch_snapshot(SnapshotId(end_offset=9, epoch=LEADER_EPOCH), position=0)
