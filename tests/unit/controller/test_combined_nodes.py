"""L1: nodes of a mock are brokers until a real one serves, and clients of their listeners never hear of elections."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from typing import Any

import trio
import trio.testing

from kafkaproto.messages import (
    CreateTopicsRequest,
    CreateTopicsResponse,
    MetadataRequest,
    MetadataResponse,
    PartitionChangeRecord,
    UnregisterBrokerRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import Raft
from tests.unit.controller.harness import Peer, running
from tests.unit.controller.quorums import running_quorum
from tests.unit.handlers.broker_requests import CLUSTER_ID, CLUSTER_OPTIONS
from tests.unit.handlers.partitions import Cluster
from tests.unit.handlers.topic_requests import build_topic

NODE = 3000
REAL = 1
CLIENT: Mapping[str, Any] = {"kind": "broker", "listener": "PLAINTEXT"}
"""One at a broker's listener."""


@asynccontextmanager
async def running_broker(hang_up: Callable[[], None] = lambda: None, **options: Any) -> AsyncIterator[Peer]:
    """A node that is controller and broker."""
    raft = Raft()
    raft.broker_state.endpoints[NODE] = (Endpoint("PLAINTEXT", "mock.example", 9092),)
    async with running(CLUSTER_OPTIONS, raft=raft, **options) as peer:
        await peer.controller.register_brokers(hang_up)
        yield peer


async def metadata(peer: Peer) -> MetadataResponse:
    return await peer.ask(MetadataResponse, MetadataRequest(topics=None), 12, **CLIENT)


async def addresses(peer: Peer) -> dict[int, tuple[str, int]]:
    """Where a client is sent."""
    return {one.node_id: (one.host, one.port) for one in (await metadata(peer)).brokers}


async def create(peer: Peer, name: str, partitions: int = 1) -> int:
    request = CreateTopicsRequest(topics=[build_topic(name, partitions)], timeout_ms=1000)
    (created,) = (await peer.ask(CreateTopicsResponse, request, 7, **CLIENT)).topics
    return created.error_code


async def leaders(peer: Peer, name: str) -> list[int]:
    (found,) = [one for one in (await metadata(peer)).topics if one.name == name]
    return [one.leader_id for one in found.partitions]


async def test_a_real_broker_takes_over(autojump_clock: trio.testing.MockClock) -> None:
    """One batch gives it the partitions and unregisters the mock's node, whose clients then look for another broker."""
    ended: list[float] = []
    async with running_broker(lambda: ended.append(trio.current_time())) as peer:
        assert await addresses(peer) == {NODE: ("mock.example", 9092)}
        assert await create(peer, "t", 2) == 0
        assert await leaders(peer, "t") == [NODE, NODE]
        cluster = Cluster(peer)
        await cluster.start(REAL)
        await trio.testing.wait_all_tasks_blocked()
        last = [one.message for one in list(peer.controller.log)[-1].records]
        assert [type(one) for one in last] == [PartitionChangeRecord, PartitionChangeRecord, UnregisterBrokerRecord]
        (directory,) = peer.controller.state.committed.brokers[REAL].log_dirs
        for index in range(2):
            moved = cluster.partition(index)
            assert moved.replicas == [REAL]
            assert moved.isr == [REAL]
            assert moved.leader == REAL
            assert moved.directories == [directory]
        assert await addresses(peer) == {REAL: ("b.example", 9092)}
        assert len(ended) == 1


async def test_without_real_brokers_it_is_one_again(autojump_clock: trio.testing.MockClock) -> None:
    """Else its clients would have none. What the real broker had stays its own."""
    ended: list[None] = []
    async with running_broker(lambda: ended.append(None)) as peer:
        cluster = Cluster(peer)
        await cluster.start(REAL)
        await create(peer, "t")
        await trio.sleep(60)
        assert list(await addresses(peer)) == [NODE]
        assert await leaders(peer, "t") == [-1]
        assert await create(peer, "u") == 0
        assert await leaders(peer, "u") == [NODE]
        await cluster.send_heartbeat(REAL)
        await trio.testing.wait_all_tasks_blocked()
        assert list(await addresses(peer)) == [REAL]
        assert await leaders(peer, "t") == await leaders(peer, "u") == [REAL]
        assert len(ended) == 2


async def test_a_change_of_leader_is_waited_out(autojump_clock: trio.testing.MockClock) -> None:
    """Neither while nobody leads, nor where a leader steps down before the commit, a client gets 41."""
    committers = {one: HeldCommitter(holding=False) for one in (3000, 3001, 3002)}
    async with running_quorum("3000=4.4,3001=4.4,3002=4.4", committers=committers, cluster_id=CLUSTER_ID) as quorum:
        await Cluster(quorum.active).start(REAL)
        codes: dict[str, int] = {}

        async def client(name: str, node_id: int) -> None:
            codes[name] = await create(quorum[node_id], name)

        async with trio.open_nursery() as nursery:
            committers[3000].hold()
            nursery.start_soon(client, "at-the-leader", 3000)
            nursery.start_soon(client, "at-another", 3001)
            await committers[3000].held()
            quorum.raft.vacate()
            nursery.start_soon(client, "without-a-leader", 3002)
            await trio.sleep(30)
            assert codes == {}
            await quorum[3001].controller.lead()
        assert codes == {"at-the-leader": 0, "at-another": 0, "without-a-leader": 0}


async def test_without_a_leader_for_a_minute(autojump_clock: trio.testing.MockClock) -> None:
    """7, whatever time-out the request has."""
    async with running_quorum("3000=4.4,3001=4.4", cluster_id=CLUSTER_ID) as quorum:
        await quorum.kill(3000)
        start = trio.current_time()
        assert await create(quorum[3001], "t") == ErrorCode.REQUEST_TIMED_OUT
        assert 60 <= trio.current_time() - start < 61


async def test_what_a_killed_mock_left_behind_is_taken_away() -> None:
    """A node without a broker's listener is no broker, and its registration would block upgrades."""
    async with running_broker() as peer:
        raft = peer.controller.state.raft
        image = peer.controller.state.committed
        log = raft.log.fork(image.end_offset)
    async with running(
        CLUSTER_OPTIONS, raft=Raft(log, epoch=1, image=image.clone(), high_watermark=image.end_offset)
    ) as again:
        assert dict(again.controller.state.committed.brokers) == {}
