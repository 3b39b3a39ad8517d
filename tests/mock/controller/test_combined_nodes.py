"""Tests mock nodes that are both controller and broker (L1).

Such a node acts as a broker only while no real broker is unfenced, and forwards its clients' writes to the leader.
Here the requests of the real broker are simulated. In a quorum, the first node leads at the start.

Requirement ids, such as L1, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from typing import Any
from unittest.mock import Mock

import trio
import trio.testing

from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.messages import (
    CreateTopicsRequest,
    CreateTopicsResponse,
    MetadataRequest,
    MetadataResponse,
    PartitionChangeRecord,
    UnregisterBrokerRecord,
)
from kafkaproto.messages.broker_registration_request import Listener
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import NO_LEADER, Raft
from tests.mock.controller.quorums import running_quorum
from tests.mock.handlers.partitions import Cluster
from tests.mock.handlers.topic_requests import build_topic
from tests.support.mocks.broker_requests import CLUSTER_ID, CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import Peer, running_controller

NODE = 3000
"""The mock's default node id."""
REAL_BROKER = 1
REAL_LISTENER = Listener(name="PLAINTEXT", host="b.example", port=9092)
PAST_SESSION_TIMEOUT_S = 60
"""Well beyond broker.session.timeout.ms, which is 9 s by default."""
FORWARDING_TIMEOUT_S = 60
"""How long a broker retries a request to the controller."""
BROKER_CLIENT: Mapping[str, Any] = {"kind": "broker", "listener": "PLAINTEXT"}
"""The fields of a client that is connected to a broker listener."""


@asynccontextmanager
async def running_broker(disconnect_clients: Callable[[], None] = lambda: None, **options: Any) -> AsyncIterator[Peer]:
    """Run a node that is controller and broker. It calls ``disconnect_clients`` to disconnect its clients."""
    raft = Raft()
    raft.broker_state.endpoints[NODE] = (Endpoint("PLAINTEXT", "mock.example", 9092),)
    async with running_controller(CLUSTER_OPTIONS, raft=raft, **options) as peer:
        await peer.controller.register_brokers(disconnect_clients)
        yield peer


async def request_metadata(peer: Peer) -> MetadataResponse:
    return await peer.send(MetadataResponse, MetadataRequest(topics=None), version=12, **BROKER_CLIENT)


async def list_broker_addresses(peer: Peer) -> dict[int, tuple[str, int]]:
    response = await request_metadata(peer)
    return {broker.node_id: (broker.host, broker.port) for broker in response.brokers}


async def create_topic(peer: Peer, name: str, partitions: int = 1) -> int:
    request = CreateTopicsRequest(topics=[build_topic(name, partitions)], timeout_ms=1000)
    response = await peer.send(CreateTopicsResponse, request, version=7, **BROKER_CLIENT)
    (result,) = response.topics
    return result.error_code


async def list_leaders(peer: Peer, name: str) -> list[int]:
    response = await request_metadata(peer)
    (topic,) = [topic for topic in response.topics if topic.name == name]
    return [partition.leader_id for partition in topic.partitions]


async def test_real_broker_takes_over_the_partitions(autojump_clock: trio.testing.MockClock) -> None:
    """One batch moves the partitions and unregisters the mock's broker, which then disconnects its clients."""
    disconnect_clients = Mock()
    async with running_broker(disconnect_clients) as peer:
        assert await list_broker_addresses(peer) == {NODE: ("mock.example", 9092)}
        assert await create_topic(peer, "t", partitions=2) == ErrorCode.NONE
        assert await list_leaders(peer, "t") == [NODE, NODE]

        cluster = Cluster(peer)
        await cluster.start(REAL_BROKER, listeners=[REAL_LISTENER])
        await trio.testing.wait_all_tasks_blocked()

        last_batch = list(peer.controller.log)[-1]
        record_types = [type(record.message) for record in last_batch.records]
        assert record_types == [PartitionChangeRecord, PartitionChangeRecord, UnregisterBrokerRecord]
        (directory,) = peer.controller.state.committed.brokers[REAL_BROKER].log_dirs
        for index in range(2):
            partition = cluster.partition(index, topic="t")
            assert partition.replicas == [REAL_BROKER]
            assert partition.isr == [REAL_BROKER]
            assert partition.leader == REAL_BROKER
            assert partition.directories == [directory]
        assert await list_broker_addresses(peer) == {REAL_BROKER: (REAL_LISTENER.host, REAL_LISTENER.port)}
        assert disconnect_clients.call_count == 1


async def test_node_acts_as_broker_while_the_real_broker_is_fenced(autojump_clock: trio.testing.MockClock) -> None:
    """Without this, clients would have no broker at all. The fenced broker keeps its partitions."""
    disconnect_clients = Mock()
    async with running_broker(disconnect_clients) as peer:
        cluster = Cluster(peer)
        await cluster.start(REAL_BROKER)
        await create_topic(peer, "t")
        await trio.sleep(PAST_SESSION_TIMEOUT_S)
        assert list(await list_broker_addresses(peer)) == [NODE]
        assert await list_leaders(peer, "t") == [NO_LEADER]
        assert await create_topic(peer, "u") == ErrorCode.NONE
        assert await list_leaders(peer, "u") == [NODE]

        await cluster.send_heartbeat(REAL_BROKER)
        await trio.testing.wait_all_tasks_blocked()
        assert list(await list_broker_addresses(peer)) == [REAL_BROKER]
        assert await list_leaders(peer, "t") == await list_leaders(peer, "u") == [REAL_BROKER]
        assert disconnect_clients.call_count == 2, "once for each time that the real broker was unfenced"


async def test_forwarded_request_waits_for_the_next_leader(autojump_clock: trio.testing.MockClock) -> None:
    """Clients never see NOT_CONTROLLER, whether there is no leader or it resigns before the commit."""
    committers = {node_id: HeldCommitter(holding=False) for node_id in (3000, 3001, 3002)}
    async with running_quorum("3000=4.4,3001=4.4,3002=4.4", committers=committers, cluster_id=CLUSTER_ID) as quorum:
        await Cluster(quorum.active).start(REAL_BROKER)
        codes: dict[str, int] = {}

        async def create_at_node(name: str, node_id: int) -> None:
            codes[name] = await create_topic(quorum[node_id], name)

        async with trio.open_nursery() as nursery:
            committers[3000].hold()
            nursery.start_soon(create_at_node, "at-the-leader", 3000)
            nursery.start_soon(create_at_node, "at-a-follower", 3001)
            await committers[3000].held()
            quorum.raft.vacate()  # no node leads now
            nursery.start_soon(create_at_node, "without-a-leader", 3002)
            await trio.sleep(FORWARDING_TIMEOUT_S / 2)
            assert codes == {}
            await quorum[3001].controller.lead()
        assert codes == {
            "at-the-leader": ErrorCode.NONE,
            "at-a-follower": ErrorCode.NONE,
            "without-a-leader": ErrorCode.NONE,
        }


async def test_forwarded_request_times_out_after_a_minute_without_a_leader(
    autojump_clock: trio.testing.MockClock,
) -> None:
    """The request's own timeout does not matter."""
    async with running_quorum("3000=4.4,3001=4.4", cluster_id=CLUSTER_ID) as quorum:
        await quorum.kill(3000)
        start = trio.current_time()
        assert await create_topic(quorum[3001], "t") == ErrorCode.REQUEST_TIMED_OUT
        assert FORWARDING_TIMEOUT_S <= trio.current_time() - start < FORWARDING_TIMEOUT_S + 1


async def test_restart_without_broker_listener_removes_the_broker_registration() -> None:
    """The stale registration would block upgrades."""
    async with running_broker() as peer:
        raft = peer.controller.state.raft
        image = peer.controller.state.committed
        log = raft.log.fork(image.end_offset)

    restored_raft = Raft(log, epoch=1, image=image.clone(), high_watermark=image.end_offset)
    async with running_controller(CLUSTER_OPTIONS, raft=restored_raft) as restarted:
        assert dict(restarted.controller.state.committed.brokers) == {}
