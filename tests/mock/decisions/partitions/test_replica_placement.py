"""Tests which brokers get the replicas of new partitions, by rack and fencing (N2).

``place`` returns a list of broker ids for each partition. The first broker of each list is the leader.

Requirement ids, such as N2, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Collection, Mapping
from contextlib import asynccontextmanager

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.partitions.replica_placement import ReplicaPlacer
from mockcontroller.exchange.api_error import ApiError
from tests.support.mocks.broker_requests import (
    CLUSTER_OPTIONS,
    build_broker_registration,
    register_broker,
    send_heartbeat,
)
from tests.support.mocks.controller_harness import running_controller

UNEVEN_RACKS = {1: "a", 2: "a", 3: "a", 4: "b", 5: "b", 6: "c"}
NO_RACKS = {1: None, 2: None, 3: None}


@asynccontextmanager
async def running_with_brokers(
    racks: Mapping[int, str | None], *, fenced: Collection[int] = ()
) -> AsyncIterator[ReplicaPlacer]:
    """Run a controller, register a broker for each id in ``racks``, and yield a placer for them."""
    async with running_controller(CLUSTER_OPTIONS) as peer:
        for broker_id, rack in racks.items():
            code, epoch = await register_broker(peer, build_broker_registration(broker_id, rack=rack))
            assert code == ErrorCode.NONE
            if broker_id not in fenced:
                await send_heartbeat(peer, broker_id, epoch)
        yield ReplicaPlacer(peer.controller.state)


@pytest.mark.parametrize(
    ("replica_count", "replicas_by_rack"),
    [
        pytest.param(3, {"a": 1, "b": 1, "c": 1}, id="as many replicas as racks"),
        pytest.param(5, {"a": 2, "b": 2, "c": 1}, id="more replicas than racks"),
    ],
)
async def test_replicas_are_spread_over_racks(replica_count, replicas_by_rack) -> None:
    async with running_with_brokers(UNEVEN_RACKS) as placer:
        assignments = placer.place(first=0, partitions=18, replicas=replica_count)
    assert len(assignments) == 18
    for replicas in assignments:
        assert Counter(UNEVEN_RACKS[broker_id] for broker_id in replicas) == replicas_by_rack


async def test_leaders_are_spread_evenly_over_racks_and_within_each_rack() -> None:
    async with running_with_brokers(UNEVEN_RACKS) as placer:
        assignments = placer.place(first=0, partitions=18, replicas=3)
    assert Counter(leader for leader, *_ in assignments) == {1: 2, 2: 2, 3: 2, 4: 3, 5: 3, 6: 6}


async def test_fenced_broker_represents_its_rack_but_never_leads() -> None:
    async with running_with_brokers({1: "a", 2: "b", 3: "b"}, fenced={1}) as placer:
        assert placer.place(first=0, partitions=3, replicas=2) == [[2, 1], [2, 1], [3, 1]]
        assert placer.place(first=0, partitions=1, replicas=3) == [[2, 1, 3]]


async def test_fenced_brokers_come_last_without_racks() -> None:
    async with running_with_brokers(NO_RACKS, fenced={2}) as placer:
        assert placer.place(first=0, partitions=2, replicas=3) == [[1, 3, 2], [3, 1, 2]]


async def test_placement_fails_with_more_replicas_than_brokers() -> None:
    async with running_with_brokers(NO_RACKS, fenced={2}) as placer:
        with pytest.raises(ApiError):
            placer.place(first=0, partitions=1, replicas=4)


async def test_placement_fails_without_brokers() -> None:
    async with running_with_brokers({}) as placer:
        with pytest.raises(ApiError):
            placer.place(first=0, partitions=1, replicas=1)
