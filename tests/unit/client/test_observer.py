"""Tests the observer of the metadata log against scripted controllers (N6)."""

from __future__ import annotations

import pytest
import trio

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
from tests.unit.client.scripted import CONTROLLER_APIS, Network, ScriptedNode, build_cluster_response

A = Address("a", 1)
B = Address("b", 2)
APIS = {**CONTROLLER_APIS, ApiKey.FETCH: (4, 18), ApiKey.FETCH_SNAPSHOT: (0, 1)}
LEADER_EPOCH = 5
HIGH_WATERMARK = 7


def build_fetch_response(
    code: int = ErrorCode.NONE, *, high_watermark: int = HIGH_WATERMARK, diverges_at: int = -1
) -> FetchResponse:
    """Build a response without records that names node 2 as the leader."""
    partition = PartitionData(
        error_code=code,
        high_watermark=high_watermark,
        records=b"",
        current_leader=LeaderIdAndEpoch(leader_id=2, leader_epoch=LEADER_EPOCH),
        diverging_epoch=EpochEndOffset(epoch=diverges_at, end_offset=diverges_at),
    )
    return FetchResponse(
        responses=[FetchableTopicResponse(partitions=[partition])],
        node_endpoints=[NodeEndpoint(node_id=2, host=B.host, port=B.port)],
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

    return ScriptedNode(
        apis=APIS,
        handlers={
            ApiKey.FETCH: fetch,
            ApiKey.FETCH_SNAPSHOT: FetchSnapshotResponse(error_code=ErrorCode.UNKNOWN_SERVER_ERROR),
        },
    )


async def test_observer_finds_the_leader_and_waits_for_its_high_watermark(
    nursery: trio.Nursery, autojump_clock: object
) -> None:
    """A newly elected leader reports a high watermark of -1."""
    follower = ScriptedNode(apis=APIS, handlers={ApiKey.FETCH: build_fetch_response(ErrorCode.FENCED_LEADER_EPOCH)})
    leader = make_leader(build_fetch_response(high_watermark=-1), build_fetch_response())
    for node in (follower, leader):
        node.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(2, (1, A), (2, B))
    async with MetadataObserver(str(A), connect=Network(nursery, {A: follower, B: leader}).connect) as observer:
        assert (await observer.fetch(HIGH_WATERMARK, LEADER_EPOCH)).high_watermark == HIGH_WATERMARK
        assert observer.leader_id == 2
    assert list_fetch_epochs(follower)[0] == 0
    assert list_fetch_epochs(leader)[-1] == LEADER_EPOCH
    for fetch in list_fetches(follower) + list_fetches(leader):
        assert fetch.replica_id == fetch.replica_state.replica_id == -1


async def test_diverging_log_is_a_protocol_error(nursery, autojump_clock):
    network = Network(nursery, {B: make_leader(build_fetch_response(diverges_at=3))})
    async with MetadataObserver(str(B), connect=network.connect) as observer:
        with pytest.raises(ProtocolError, match="its log diverges"):
            await observer.fetch(HIGH_WATERMARK, LEADER_EPOCH)


async def test_missing_snapshot_is_reported_by_name(nursery, autojump_clock):
    network = Network(nursery, {B: make_leader()})
    async with MetadataObserver(str(B), connect=network.connect) as observer:
        with pytest.raises(SnapshotGoneError, match="00000000000000000009-0000000005"):
            await observer.fetch_snapshot(SnapshotId(end_offset=9, epoch=LEADER_EPOCH), 0)
