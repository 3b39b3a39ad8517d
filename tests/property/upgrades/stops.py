"""Compares what a report announces for the stop of a node with what the stop does."""

from __future__ import annotations

from kafkaproto.messages import PartitionRecord
from mockcontroller.planner import check_stop
from mockcontroller.upgrade.facts import ClusterFacts
from tests.property.upgrades.observer import QUORUM_OUTAGE, Observation, Outage, iter_partitions, observe
from tests.property.upgrades.reports import Json, read_outages, to_json
from tests.property.upgrades.simulation import SimulatedCluster, simulate
from tests.property.upgrades.specs import ClusterSpec
from tests.property.upgrades.twins import describe_healthy_twin


def assert_announced(observed: set[Outage], announced: set[Outage], label: str) -> None:
    # An eligible leader replica can make an outage milder than announced.
    milder = {Outage("under-min-isr", outage.topic) for outage in announced if outage.kind == "offline"}
    unannounced = observed - announced - milder
    assert not unannounced, f"{label}: unannounced {sorted(unannounced, key=str)}; announced {announced}"


def _awaits_election(cluster: SimulatedCluster, partition: PartitionRecord) -> bool:
    """Whether its whole ISR was killed and is not fenced yet. Any other replica may then be its next leader."""
    return partition.leader >= 0 and cluster.processes.keys().isdisjoint(partition.isr)


class Stop:
    """The stop of one node. ``caused`` are the outages that began with it."""

    def __init__(self, cluster: SimulatedCluster, node_id: int) -> None:
        self.node_id = node_id
        self.caused: set[Outage] = set()
        self._twin = describe_healthy_twin(cluster, node_id)
        self._cluster = cluster
        self._affected_topics: set[str | None] = {
            topic
            for topic, partition in iter_partitions(cluster.image)
            if node_id in partition.replicas and _awaits_election(cluster, partition)
        }
        self._outages_by_twin: dict[ClusterSpec, set[Outage]] = {}

    async def perform(self, before: Observation) -> None:
        """Stop the node, and record the new outages and the affected topics, with ``None`` for the quorum."""
        cluster = self._cluster
        hosted_topics = {topic for topic, partition in iter_partitions(cluster.image) if self.node_id in partition.isr}
        await cluster.stop(self.node_id)
        after = await observe(cluster)
        self.caused = after.find_new_outages(before)
        self._affected_topics |= {outage.topic for outage in after.outages if outage.topic in hosted_topics}
        if not after.commits:
            self._affected_topics.add(QUORUM_OUTAGE.topic)

    async def verify_announcement(self, entries: list[Json], label: str, twin: ClusterSpec) -> None:
        """Check that each outage was announced, and that those called unavoidable occur in the healthy twin too."""
        label = f"{label}, stop of node {self.node_id}"
        assert_announced(self.caused, read_outages(entries, self.node_id), label)
        avoidable = await self._find_avoidable(read_outages(entries, self.node_id, only_unavoidable=True), twin)
        assert not avoidable, f"{label}: called unavoidable, but not in a healthy cluster: {avoidable}"

    async def verify_check(self, facts: ClusterFacts) -> str:
        """Check that ``check_stop`` predicts this stop from the earlier facts, and return its outcome."""
        label = f"check_stop of node {self.node_id}"
        report = to_json(check_stop(facts, self.node_id))
        if report["outcome"] != "incomplete":
            await self.verify_announcement(report["outages"], "check_stop", self._twin)
        if report["outcome"] == "passed":
            assert not self.caused, f"{label} passed, but the stop caused {self.caused}"
        if report["outcome"] == "blocked":
            assert self._affected_topics, f"{label} is a false alarm: {report['blockers']}"
        announced_topics = {outage.topic for outage in read_outages(report["outages"], self.node_id)}
        false_alarms = announced_topics - self._affected_topics
        assert not false_alarms, f"{label} names what the stop left available: {false_alarms}"
        if self.caused and check_stop(facts, self.node_id, accept_unavoidable=True).outcome == "passed":
            avoidable = await self._find_avoidable(self.caused, self._twin)
            assert not avoidable, f"{label} accepted avoidable outages: {avoidable}"
        return report["outcome"]

    async def _find_avoidable(self, outages: set[Outage], twin: ClusterSpec) -> set[str | None]:
        """The topics of these outages that the same stop spares in the twin, with ``None`` for the quorum."""
        if not outages:
            return set()
        if twin not in self._outages_by_twin:
            async with simulate(twin) as cluster:
                await cluster.stop(self.node_id)
                self._outages_by_twin[twin] = (await observe(cluster)).outages
        return {outage.topic for outage in outages} - {outage.topic for outage in self._outages_by_twin[twin]}
