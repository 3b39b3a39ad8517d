"""Tests which brokers get the replicas of new partitions, by rack and fencing (N2)."""

from __future__ import annotations

from collections import Counter

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.partitions.replica_placement import ReplicaPlacer
from mockcontroller.exchange.api_error import ApiError
from tests.unit.controller.harness import Peer, running_controller
from tests.unit.handlers.broker_requests import (
    CLUSTER_OPTIONS,
    build_broker_registration,
    register_broker,
    send_heartbeat,
)


async def build_placer(
    peer: Peer, racks: dict[int, str | None], *, fenced: frozenset[int] = frozenset()
) -> ReplicaPlacer:
    """Register brokers in these racks, and return a placer for them."""
    for broker_id, rack in racks.items():
        code, epoch = await register_broker(peer, build_broker_registration(broker_id, rack=rack))
        assert code == ErrorCode.NONE
        if broker_id not in fenced:
            await send_heartbeat(peer, broker_id, epoch)
    return ReplicaPlacer(peer.controller.state)


async def test_replicas_are_spread_over_racks() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        racks = {1: "a", 2: "a", 3: "a", 4: "b", 5: "b", 6: "c"}
        placer = await build_placer(peer, racks)

        assignments = placer.place(first=0, partitions=18, replicas=3)
        assert len(assignments) == 18
        for replicas in assignments:
            assert sorted(racks[broker_id] for broker_id in replicas) == ["a", "b", "c"]
        # All racks lead equally often, and so do the brokers within a rack.
        assert Counter(leader for leader, *_ in assignments) == {1: 2, 2: 2, 3: 2, 4: 3, 5: 3, 6: 6}

        for replicas in placer.place(first=0, partitions=18, replicas=5):
            assert Counter(racks[broker_id] for broker_id in replicas) == {"a": 2, "b": 2, "c": 1}


async def test_fenced_broker_represents_its_rack_but_never_leads() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        placer = await build_placer(peer, {1: "a", 2: "b", 3: "b"}, fenced=frozenset({1}))
        assert placer.place(first=0, partitions=3, replicas=2) == [[2, 1], [2, 1], [3, 1]]
        assert placer.place(first=0, partitions=1, replicas=3) == [[2, 1, 3]]


async def test_fenced_brokers_come_last_without_racks() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        placer = await build_placer(peer, {1: None, 2: None, 3: None}, fenced=frozenset({2}))
        assert placer.place(first=0, partitions=2, replicas=3) == [[1, 3, 2], [3, 1, 2]]


async def test_placement_fails_with_more_replicas_than_brokers() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        placer = await build_placer(peer, {1: None, 2: None, 3: None}, fenced=frozenset({2}))
        with pytest.raises(ApiError):
            placer.place(first=0, partitions=1, replicas=4)


async def test_placement_fails_without_brokers() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        with pytest.raises(ApiError):
            ReplicaPlacer(peer.controller.state).place(first=0, partitions=1, replicas=1)
