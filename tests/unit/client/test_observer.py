"""N6: what an observer of the metadata log asks of controllers that answer by script."""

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
from kafkaproto.protocol.frames import Request
from kafkaproto.records.snapshot import SnapshotId
from tests.unit.client.scripted import CONTROLLER_APIS, Network, ScriptedNode, cluster

A = Address("a", 1)
B = Address("b", 2)
APIS = {**CONTROLLER_APIS, 1: (4, 18), 59: (0, 1)}


def answer(code: int = 0, *, high_watermark: int = 7, diverges: int = -1) -> FetchResponse:
    """Node 2 leads in epoch 5."""
    partition = PartitionData(
        error_code=code, high_watermark=high_watermark, records=b"",
        current_leader=LeaderIdAndEpoch(leader_id=2, leader_epoch=5),
        diverging_epoch=EpochEndOffset(epoch=diverges, end_offset=diverges),
    )  # fmt: skip
    return FetchResponse(
        responses=[FetchableTopicResponse(partitions=[partition])],
        node_endpoints=[NodeEndpoint(node_id=2, host=B.host, port=B.port)],
    )


def epochs(node: ScriptedNode) -> list[int]:
    """Those in which it was asked to fetch."""
    bodies = [request.body for request in node.received if isinstance(request.body, FetchRequest)]
    assert all(body.replica_id == body.replica_state.replica_id == -1 for body in bodies)
    return [body.topics[0].partitions[0].current_leader_epoch for body in bodies]


def leads(*answers: FetchResponse) -> ScriptedNode:
    """A leader in epoch 5, with answers to those who know that."""
    left = list(answers)

    def fetch(request: Request) -> FetchResponse:
        assert isinstance(request.body, FetchRequest)
        return left.pop(0) if request.body.topics[0].partitions[0].current_leader_epoch == 5 else answer(74)

    return ScriptedNode(apis=APIS, handlers={1: fetch, 59: FetchSnapshotResponse(error_code=-1)})


async def test_the_leader_is_found_and_then_asked_alone(nursery: trio.Nursery, autojump_clock: object) -> None:
    """Also after it was just elected, and doesn't know yet what is committed."""
    follower = ScriptedNode(apis=APIS, handlers={1: answer(74)})
    leader = leads(answer(high_watermark=-1), answer())
    follower.handlers[60] = leader.handlers[60] = cluster(2, (1, A), (2, B))
    async with MetadataObserver(str(A), connect=Network(nursery, {A: follower, B: leader}).connect) as observer:
        assert (await observer.fetch(7, 5)).high_watermark == 7
        assert observer.leader_id == 2
    assert epochs(follower)[0] == 0
    assert epochs(leader)[-1] == 5


async def test_errors_that_say_how_to_go_on(nursery: trio.Nursery, autojump_clock: object) -> None:
    network = Network(nursery, {B: leads(answer(diverges=3))})
    async with MetadataObserver(str(B), connect=network.connect) as observer:
        with pytest.raises(ProtocolError, match="its log diverges"):
            await observer.fetch(7, 5)
        with pytest.raises(SnapshotGoneError, match="00000000000000000009-0000000005"):
            await observer.fetch_snapshot(SnapshotId(9, 5), 0)
