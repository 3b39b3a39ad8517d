"""The property that a batch begins only if its brokers share no partition, and all earlier nodes are verified.

The clusters have wrong rack labels, replicas that move during the rollout, nodes that fail, and runs that are killed.
"""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace
from itertools import combinations
from unittest import mock

import trio

from kafkaproto.common.uuids import random_uuid
from kafkaproto.messages import PartitionChangeRecord
from kafkaupgrade import Event, EventKind, Goal, NodeRestart
from kafkaupgrade.inspection.live import ClusterInspector
from tests.upgrade.property.kills import Killer
from tests.upgrade.property.observer import iter_partitions
from tests.upgrade.property.rollouts import Rollout, open_rollout
from tests.upgrade.property.simulation import SESSION_S, SimulatedCluster
from tests.upgrade.property.specs import ClusterSpec, NodeSpec, TopicSpec
from tests.upgrade.property.startup import simulate

_OLD = "4.2"
_RACK_COUNT = 3
_WRONG_LABEL_CHANCE = 0.3
_MOVE_CHANCE = 0.4
_POINTS_PER_NODE = 12
_MAX_ATTEMPTS = 12


def generate_racked_cluster(rng: random.Random) -> ClusterSpec:
    """Draw a cluster whose partitions mostly have one replica in each true rack, whatever the labels say."""
    voter_ids = tuple(range(1, rng.choice([1, 1, 3]) + 1))
    broker_ids = range(11, 11 + rng.randint(9, 12))
    nodes = [NodeSpec(node_id, _OLD, "controller", voter_list=voter_ids) for node_id in voter_ids]
    for node_id in broker_ids:
        label = rng.randrange(_RACK_COUNT) if rng.random() < _WRONG_LABEL_CHANCE else node_id % _RACK_COUNT
        roles = rng.choice(["broker", "broker", "broker", "broker,controller"])
        nodes.append(NodeSpec(node_id, _OLD, roles, voter_list=voter_ids, rack=f"rack-{label}"))
    racks = [broker_ids[number::_RACK_COUNT] for number in range(_RACK_COUNT)]
    assignments = [tuple(map(rng.choice, racks)) for _ in range(rng.randint(3, 12))]
    assignments += [tuple(rng.sample(broker_ids, 3)) for _ in range(rng.randint(0, 1))]
    return ClusterSpec(
        nodes=tuple(nodes),
        voters=voter_ids,
        is_dynamic=False,
        metadata_version=_OLD,
        topics=(TopicSpec("orders", tuple(assignments), min_isr=2),),
        through_broker=rng.random() < 0.5,
    )


class BatchMonitor:
    """Compares each COMMAND with the true replicas, and with the events before it."""

    def __init__(self, cluster: SimulatedCluster, batch_size: int, counts: Counter[str]) -> None:
        self._cluster = cluster
        self._batch_size = batch_size
        self._counts = counts
        self._pairs_at_inspection: set[frozenset[int]] = set()
        self._batch: list[int] = []
        self._last_batch: list[int] = []
        self._unverified_ids: set[int] = set()
        self._largest = 0

    def note_inspection(self) -> None:
        """Remember the replicas that an inspection is bound to see."""
        self._pairs_at_inspection = self._list_sharing_pairs()

    def follow(self, event: Event) -> None:
        if event.kind is EventKind.RESTARTING and event.node_id not in self._unverified_ids:
            self._verify_launch(event.node_id)
        elif event.kind is EventKind.RESTARTED:
            self._unverified_ids.discard(event.node_id)
        elif event.kind is EventKind.RESUMED:
            # A kill may have come between a write of the state and its event.
            self._unverified_ids.update(event.fields["pendingNodeIds"])
            self._unverified_ids.difference_update(event.fields["doneNodeIds"])
        if event.kind in (EventKind.GATE, EventKind.RESUMED) and self._batch:
            self._counts[f"a batch of {len(self._batch)}"] += 1
            self._last_batch = self._batch
            self._batch = []
        if event.message.startswith("Left for a later batch"):
            self._counts["a batch shrank at its gate"] += 1

    def _verify_launch(self, node_id: int) -> None:
        spec = self._cluster.spec
        assert self._unverified_ids <= set(self._batch), f"node {node_id} began before {self._unverified_ids} were done"
        if self._last_batch and self._last_batch[0] not in spec.voters:
            self._largest = max(self._largest, len(self._last_batch))
        self._batch.append(node_id)
        self._unverified_ids.add(node_id)
        if len(self._batch) == 1:
            return
        assert set(spec.voters).isdisjoint(self._batch), f"a voter is among {self._batch}"
        assert len(self._batch) <= min(self._batch_size, 2 * self._largest), f"{self._batch} is too large"
        lasting_pairs = self._pairs_at_inspection & self._list_sharing_pairs()
        sharing = lasting_pairs.intersection(map(frozenset, combinations(self._batch, 2)))
        assert not sharing, f"of the batch {self._batch}, these shared a partition at its gate: {sharing}"

    def _list_sharing_pairs(self) -> set[frozenset[int]]:
        partitions = [partition for _, partition in iter_partitions(self._cluster.image)]
        return {frozenset(pair) for partition in partitions for pair in combinations(partition.replicas, 2)}


class _Disturbances:
    """Moves replicas just before the gates of batches, and makes nodes fail until they are repaired."""

    def __init__(self, rollout: Rollout, rng: random.Random, counts: Counter[str]) -> None:
        self._rollout = rollout
        self._rng = rng
        self._counts = counts
        self._cluster = rollout.hosts.cluster
        self.futile_starts: Counter[int] = Counter()
        self._gate_ids: list[int] = []
        self._last_restart: NodeRestart | None = None
        broker_ids = [node.node_id for node in self._cluster.spec.nodes if node.is_broker]
        rollout.hosts.unstartable_ids.update(rng.sample(broker_ids, rng.randint(0, 2)))
        self._failing_ids = set(rng.sample(broker_ids, rng.randint(0, 2)))
        self._run_command = rollout.command.run
        rollout.command.run = self._run_or_fail

    def follow(self, event: Event) -> None:
        is_batch_gate = event.fields.get("gate") == "ok-to-stop" and "nodeIds" in event.fields
        if is_batch_gate and self._rng.random() < _MOVE_CHANCE:
            self._gate_ids = event.fields["nodeIds"]

    async def move_replica(self) -> None:
        """Begin to add one node of the coming batch to a partition of another."""
        node_ids, self._gate_ids = self._gate_ids, []
        if not node_ids:
            return
        holder_id, added_id = self._rng.sample(node_ids, 2)
        topic = self._cluster.image.topics.find("orders")
        for index, partition in topic.partitions.items():
            if holder_id in partition.replicas and added_id not in partition.replicas:
                self._counts["a reassignment began at a gate"] += 1
                record = PartitionChangeRecord(
                    topic_id=topic.topic_id,
                    partition_id=index,
                    replicas=[*partition.replicas, added_id],
                    directories=[*partition.directories, random_uuid(self._rng)],
                    adding_replicas=[added_id],
                )
                await self._cluster.write(record)
                return

    def note_kill(self) -> None:
        """Expect one more start of each broken node, since a killed run reports nothing to repair."""
        launch_counts = self._rollout.command.launch_counts
        self.futile_starts.update(filter(launch_counts.get, self._rollout.hosts.unstartable_ids))

    def repair(self, node_ids: list[int]) -> None:
        self._failing_ids.difference_update(node_ids)
        self._rollout.hosts.unstartable_ids.difference_update(node_ids)

    def start_last_node(self) -> None:
        """Start a node by hand, as a run asks if it cannot see through the brokers that the only voter is down."""
        node = self._last_restart
        assert self._cluster.spec.voters == (node.node_id,)
        assert self._cluster.spec.through_broker
        self._rollout.hosts.launch(node.as_json())

    async def _run_or_fail(self, node: NodeRestart) -> None:
        self._last_restart = node
        if node.node_id not in self._failing_ids:
            await self._run_command(node)
            return
        if self._rng.random() < 0.5:
            await self._rollout.hosts.stop(node.node_id)
        raise OSError("the installation has failed")


async def verify_batches(spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Repeat the same command, and repair what it reports, until the upgrade is complete."""
    goal = Goal(release_version=spec.target, batch_size=rng.randint(2, 5))
    async with simulate(spec) as cluster, open_rollout(cluster, goal, rng) as rollout:
        monitor = BatchMonitor(cluster, goal.batch_size, counts)
        disturbances = _Disturbances(rollout, rng, counts)
        # The other monitor expects all other nodes to be healthy at each COMMAND.
        rollout.listeners.remove(rollout.monitor.follow)
        rollout.listeners.append(disturbances.follow)
        point_count = _POINTS_PER_NODE * len(spec.nodes)
        killer = Killer(rollout, rng.sample(range(point_count // 4, point_count), rng.randint(0, 3)))
        rollout.listeners.insert(0, monitor.follow)
        rollout.set_options(max_nodes=rng.choice([None, None, 5]))
        inspect = ClusterInspector.inspect

        async def inspect_after_move(inspector):
            await disturbances.move_replica()
            monitor.note_inspection()
            return await inspect(inspector)

        with mock.patch.object(ClusterInspector, "inspect", inspect_after_move):
            await _complete(rollout, killer, disturbances, rng, counts)
        assert not replace(spec, nodes=tuple(cluster.nodes.values())).list_outdated_ids(), "a node was skipped"
        for node_id, count in rollout.command.launch_counts.items():
            assert count <= 2 + disturbances.futile_starts[node_id], f"node {node_id} was restarted again and again"


async def _complete(
    rollout: Rollout, killer: Killer, disturbances: _Disturbances, rng: random.Random, counts: Counter[str]
) -> None:
    for _ in range(_MAX_ATTEMPTS):
        ending = await killer.advance()
        counts[f"a run ended: {'killed' if ending is None else ending.kind}"] += 1
        has_completed = any(event.kind is EventKind.COMPLETED for event in rollout.events)
        if has_completed and not rollout.state_file.exists():
            return
        if ending is None:
            disturbances.note_kill()
        elif ending.kind is EventKind.FAILED:
            assert ending.fields["pendingNodeIds"], "a run failed although no restart had"
            rolled_back_ids = {restart["nodeId"] for restart in ending.fields["goBackRestarts"]}
            assert rolled_back_ids >= set(ending.fields["pendingNodeIds"]), "the rollback omits part of the batch"
            disturbances.repair(ending.fields["pendingNodeIds"])
            if ending.message == "The state of the unfinished node is unknown.":
                disturbances.start_last_node()
        await trio.sleep(rng.choice([0, 2 * SESSION_S]))
    raise AssertionError("the rollout does not complete")
