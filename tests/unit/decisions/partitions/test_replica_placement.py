"""N2: which brokers get the replicas of new partitions, by their racks and states."""

from __future__ import annotations

from collections import Counter

import pytest

from mockcontroller.decisions.partitions.replica_placement import ReplicaPlacer
from mockcontroller.exchange.api_error import ApiError
from tests.unit.controller.harness import Peer, running
from tests.unit.handlers.broker_requests import (
    CLUSTER_OPTIONS,
    build_broker_registration,
    register_broker,
    send_heartbeat,
)


async def add(peer: Peer, racks: dict[int, str | None], *, fenced: frozenset[int] = frozenset()) -> ReplicaPlacer:
    """Brokers in these racks."""
    for broker_id, rack in racks.items():
        code, epoch = await register_broker(peer, build_broker_registration(broker_id, rack=rack))
        assert code == 0
        if broker_id not in fenced:
            await send_heartbeat(peer, broker_id, epoch)
    return ReplicaPlacer(peer.controller.state)


async def test_replicas_are_spread_over_racks() -> None:
    async with running(CLUSTER_OPTIONS) as peer:
        placer = await add(peer, {1: "a", 2: "a", 3: "a", 4: "b", 5: "b", 6: "c"})
        placed = placer.place(0, 18, 3)
        racks = dict(zip(range(1, 7), "aaabbc", strict=True))
        assert [sorted(racks[one] for one in replicas) for replicas in placed] == [["a", "b", "c"]] * 18
        # Each rack leads as often, and within a rack each broker.
        assert Counter(replicas[0] for replicas in placed) == {1: 2, 2: 2, 3: 2, 4: 3, 5: 3, 6: 6}
        assert all(
            Counter(racks[one] for one in replicas) == {"a": 2, "b": 2, "c": 1} for replicas in placer.place(0, 18, 5)
        )


async def test_a_fenced_broker_never_comes_first_and_is_taken_for_its_rack() -> None:
    async with running(CLUSTER_OPTIONS) as peer:
        placer = await add(peer, {1: "a", 2: "b", 3: "b"}, fenced=frozenset({1}))
        assert placer.place(0, 3, 2) == [[2, 1], [2, 1], [3, 1]]
        assert placer.place(0, 1, 3) == [[2, 1, 3]]


async def test_without_racks_the_fenced_ones_come_last() -> None:
    async with running(CLUSTER_OPTIONS) as peer:
        placer = await add(peer, {1: None, 2: None, 3: None}, fenced=frozenset({2}))
        assert placer.place(0, 2, 3) == [[1, 3, 2], [3, 1, 2]]
        with pytest.raises(ApiError):
            placer.place(0, 1, 4)


async def test_without_a_broker_there_is_no_place() -> None:
    async with running(CLUSTER_OPTIONS) as peer:
        with pytest.raises(ApiError):
            ReplicaPlacer(peer.controller.state).place(0, 1, 1)
