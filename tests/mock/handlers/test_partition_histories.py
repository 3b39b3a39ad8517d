"""In random histories of brokers and partitions, every partition stays consistent (N2 in docs/dev/requirements.md).

`make test` runs a few histories, and `make soak AREA=mock` many more.
"""

from __future__ import annotations

import random

import pytest

from tests.mock.handlers.history_steps import BROKERS, NO_LEADER, list_directories, send_heartbeats, take_step
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import running_controller
from tests.support.seeding import ROUNDS, SEED

from .partitions import Cluster

pytestmark = pytest.mark.soak

HISTORIES = 4
STEPS = 150
HEARTBEAT_PROBABILITY = 0.2
ASSIGNMENT = ([1, 2, 3], [2, 3, 4], [4, 1, 2])
METADATA_VERSIONS = {"with eligible leader replicas": None, "without them": 25, "without directories": 14}
"""The metadata.version for each variant of the partition records. ``None`` is the latest."""


class InvariantChecker:
    """Checks the committed state of every partition, and that its epochs have not fallen since the last check."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._previous_epochs: dict[int, tuple[int, int]] = {}

    def check(self) -> None:
        brokers = self._cluster.peer.controller.state.committed.brokers
        active_ids = {broker.broker_id for broker in brokers.values() if broker.active}
        for index in range(len(ASSIGNMENT)):
            partition = self._cluster.partition(index)
            self._check_leader(partition, active_ids)
            self._check_replicas(partition)
            self._check_epochs(partition)

    @staticmethod
    def _check_leader(partition, active_ids) -> None:
        if partition.leader == NO_LEADER:
            assert active_ids.isdisjoint(partition.isr), f"an active replica in the ISR could lead: {partition}"
        else:
            assert partition.leader in partition.isr, f"the leader is not in sync: {partition}"
            assert partition.leader in active_ids, f"the leader is not active: {partition}"

    @staticmethod
    def _check_replicas(partition) -> None:
        replicas = set(partition.replicas)
        moving_replicas = {*partition.adding_replicas, *partition.removing_replicas}
        # As in Kafka, an eligible leader replica need not be a replica any more.
        eligible_replicas = set(partition.eligible_leader_replicas or ())
        assert set(partition.isr) <= replicas, f"the ISR has a broker that is not a replica: {partition}"
        assert moving_replicas <= replicas, f"a moving broker is not a replica: {partition}"
        assert eligible_replicas.isdisjoint(partition.isr), f"a replica is both in sync and eligible: {partition}"

    def _check_epochs(self, partition) -> None:
        leader_epoch, partition_epoch = self._previous_epochs.get(partition.partition_id, (0, 0))
        assert partition.leader_epoch >= leader_epoch, f"the leader epoch fell: {partition}"
        assert partition.partition_epoch >= partition_epoch, f"the partition epoch fell: {partition}"
        self._previous_epochs[partition.partition_id] = (partition.leader_epoch, partition.partition_epoch)


async def run_history(cluster: Cluster, rng: random.Random) -> None:
    for broker_id in BROKERS:
        await cluster.start(broker_id, log_dirs=list_directories(broker_id))
    await cluster.create(*ASSIGNMENT)
    running_ids = set(BROKERS)
    checker = InvariantChecker(cluster)

    for _ in range(STEPS):
        await take_step(cluster, rng, running_ids)
        checker.check()
        if rng.random() < HEARTBEAT_PROBABILITY:
            await send_heartbeats(cluster, running_ids)
            checker.check()


@pytest.mark.parametrize("variant", METADATA_VERSIONS)
async def test_n2_partition_invariants_hold_after_every_step(variant, autojump_clock):
    print(f"KAFKAPROTO_SEED={SEED}")
    for number in range(HISTORIES * ROUNDS):
        async with running_controller(CLUSTER_OPTIONS, metadata_version=METADATA_VERSIONS[variant]) as peer:
            await run_history(Cluster(peer), random.Random(f"{SEED} {variant} {number}"))
