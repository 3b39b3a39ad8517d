"""N2: random histories of brokers and partitions. Whatever happens, each partition is in a state that makes sense.

`make test` tries a few, `make histories` (ROUNDS=20, KAFKAPROTO_SEED=n) many more.
"""

from __future__ import annotations

import random

import pytest
import trio
import trio.testing

from tests.property.random_messages import ROUNDS
from tests.seeding import SEED
from tests.unit.controller.harness import running
from tests.unit.handlers.history_steps import BROKERS, NO_LEADER, list_directories, send_heartbeats, take_step

from .broker_requests import CLUSTER_OPTIONS
from .partitions import Cluster

HISTORIES = 4
STEPS = 150
LEVELS = {"with eligible leader replicas": None, "without them": 25, "without directories": 14}
"""The metadata.version by what the records then have."""


class Witness:
    """Looks at every partition after each step."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._epochs: dict[int, tuple[int, int]] = {}

    def look(self) -> None:
        state = self._cluster.peer.controller.state
        active = {one.broker_id for one in state.committed.brokers.values() if one.active}
        for index in range(3):
            part = self._cluster.partition(index)
            eligible = set(part.eligible_leader_replicas or ())
            epochs = (part.leader_epoch, part.partition_epoch)
            before = self._epochs.get(index, (0, 0))
            assert part.leader in {*part.isr, NO_LEADER}, f"the leader isn't in sync: {part}"
            assert part.leader in {*active, NO_LEADER}, f"a broker that is gone leads: {part}"
            # As in Kafka, an eligible one may be a replica no more.
            assert set(part.isr) <= set(part.replicas), f"there is no such replica: {part}"
            assert eligible.isdisjoint(part.isr), f"a replica in sync is eligible too: {part}"
            assert part.leader != NO_LEADER or active.isdisjoint(part.isr), f"somebody could lead: {part}"
            assert {*part.adding_replicas, *part.removing_replicas} <= set(part.replicas), f"nobody moves: {part}"
            assert epochs[0] >= before[0], f"the leader's epoch fell: {part}"
            assert epochs[1] >= before[1], f"the partition's epoch fell: {part}"
            self._epochs[index] = epochs


@pytest.mark.parametrize("level", LEVELS)
async def test_n2_partitions_stay_sound(level: str, autojump_clock: trio.testing.MockClock) -> None:
    """The leader is alive and in sync, the ISR within the replicas, and epochs never fall."""
    print(f"KAFKAPROTO_SEED={SEED}")
    for number in range(HISTORIES * ROUNDS):
        source = random.Random(f"{SEED} {level} {number}")
        async with running(CLUSTER_OPTIONS, metadata_version=LEVELS[level]) as peer:
            cluster = Cluster(peer)
            for one in BROKERS:
                await cluster.start(one, log_dirs=list_directories(one))
            await cluster.create([1, 2, 3], [2, 3, 4], [4, 1, 2])
            witness = Witness(cluster)
            alive = set(BROKERS)
            for _ in range(STEPS):
                await take_step(cluster, source, alive)
                witness.look()
                if source.random() < 0.2:
                    await send_heartbeats(cluster, alive)
                    witness.look()
