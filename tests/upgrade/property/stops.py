"""Compares what a report announces for the stop of a node with what the stop does.

A cluster's healthy twin has the same voters, replicas and configs, but every node runs and is in sync. An outage is
unavoidable only if the same stop causes it in the twin too.
"""

from __future__ import annotations

from kafkaproto.messages import PartitionRecord
from kafkaupgrade import check_stop
from kafkaupgrade.facts.cluster import ClusterFacts
from tests.upgrade.property.observer import (
    QUORUM_OUTAGE,
    Observation,
    Outage,
    has_unlisted_successor,
    is_ending_outage,
    iter_partitions,
    observe,
)
from tests.upgrade.property.reports import Json, read_outages, to_json
from tests.upgrade.property.simulation import SimulatedCluster
from tests.upgrade.property.specs import ClusterSpec
from tests.upgrade.property.startup import simulate
from tests.upgrade.property.twins import describe_healthy_twin

# What an outage makes unavailable: a topic, by name, or the quorum, whose outage has no topic.
Resource = str | None
QUORUM: Resource = QUORUM_OUTAGE.topic
_INTERRUPTED_RECOVERY = "no_recovery_is_interrupted"
_UNLISTED_SUCCESSOR = "successors_are_listed"


def assert_announced(observed: set[Outage], announced: set[Outage], label: str) -> None:
    # An eligible leader replica can make an outage milder than announced.
    milder = {Outage("under-min-isr", outage.topic) for outage in announced if outage.kind == "offline"}
    unannounced = observed - announced - milder
    assert not unannounced, f"{label}: unannounced {sorted(unannounced, key=str)}; announced {announced}"


def _awaits_election(cluster: SimulatedCluster, partition: PartitionRecord) -> bool:
    """Whether its whole ISR was killed and is not fenced yet. Any other replica may then be its next leader."""
    return partition.leader >= 0 and cluster.processes.keys().isdisjoint(partition.isr)


class Stop:
    """The stop of one node. Create it while the node runs, call `perform`, and then verify the predictions.

    Attributes:
        new_outages: The outages that began with the stop.
        hazards: For each cause of a rejection that is not an outage, whether the observer saw it.
    """

    def __init__(self, cluster: SimulatedCluster, node_id: int) -> None:
        self.node_id = node_id
        self.new_outages: set[Outage] = set()
        self.hazards: dict[str, bool] = {}
        self._cluster = cluster
        self._twin_before_stop = describe_healthy_twin(cluster, node_id)
        self._topics_awaiting_election = {
            topic
            for topic, partition in iter_partitions(cluster.image)
            if node_id in partition.replicas and _awaits_election(cluster, partition)
        }
        # What a report may warn about without raising a false alarm. `perform` adds to it.
        self._affected_resources: set[Resource] = set(self._topics_awaiting_election)
        self._outages_by_twin: dict[ClusterSpec, set[Outage]] = {}

    async def perform(self, before: Observation) -> None:
        """Stop the node, and record the new outages and the affected resources."""
        cluster = self._cluster
        hosted_topics = {topic for topic, partition in iter_partitions(cluster.image) if self.node_id in partition.isr}
        self.hazards = {
            _INTERRUPTED_RECOVERY: is_ending_outage(cluster, self.node_id, before),
            _UNLISTED_SUCCESSOR: has_unlisted_successor(cluster, self.node_id),
        }
        await cluster.stop(self.node_id)
        after = await observe(cluster)
        self.new_outages = after.find_new_outages(before)
        self._affected_resources |= {outage.topic for outage in after.outages if outage.topic in hosted_topics}
        if not after.commits:
            self._affected_resources.add(QUORUM)

    async def verify_announcement(self, reported_outages: list[Json], label: str, twin: ClusterSpec) -> None:
        """Check that each new outage was announced, and that those called unavoidable occur in ``twin`` too.

        The caller chooses the twin, because a plan is made earlier than ``check_stop`` runs, and must allow for any
        target of a reassignment.
        """
        label = f"{label}, stop of node {self.node_id}"
        announced = read_outages(reported_outages, self.node_id)
        assert_announced(self.new_outages, announced, label)

        called_unavoidable = read_outages(reported_outages, self.node_id, only_unavoidable=True)
        spared = await self._find_resources_spared_in_twin(called_unavoidable, twin)
        assert not spared, f"{label}: called unavoidable, but not in a healthy cluster: {spared}"

    async def verify_check_stop_prediction(self, facts: ClusterFacts) -> str:
        """Compare this stop with what ``check_stop`` predicts from the earlier facts. Returns the report's outcome."""
        report = to_json(check_stop(facts, self.node_id))
        await self._verify_no_missed_outage(report)
        self._verify_no_false_alarm(report)
        await self._verify_only_unavoidable_outages_are_accepted(facts)
        return report["outcome"]

    @property
    def _check_stop_label(self) -> str:
        return f"check_stop of node {self.node_id}"

    async def _verify_no_missed_outage(self, report: Json) -> None:
        """Check that an operator who trusts the report meets no unexpected outage."""
        if report["outcome"] == "incomplete":
            # The report admits that it lacks facts, so it may miss outages.
            return
        await self.verify_announcement(report["outages"], "check_stop", self._twin_before_stop)
        if report["outcome"] == "passed":
            assert not self.new_outages, f"{self._check_stop_label} passed, but the stop caused {self.new_outages}"
            assert not any(self.hazards.values()), f"{self._check_stop_label} passed despite {self.hazards}"

    def _verify_no_false_alarm(self, report: Json) -> None:
        """Check that the report neither blocks nor warns without cause, which would hold up a safe restart."""
        assert report["obstacles"] or not report["blocked"], f"{self._check_stop_label} blocks without an obstacle"
        for obstacle in report["obstacles"]:
            is_justified = self.hazards.get(obstacle["cause"], bool(self._affected_resources))
            may_end_outage = obstacle["cause"] == _INTERRUPTED_RECOVERY and self._topics_awaiting_election
            assert is_justified or may_end_outage, f"{self._check_stop_label} is a false alarm: {report['blockers']}"
        announced_resources = {outage.topic for outage in read_outages(report["outages"], self.node_id)}
        false_alarms = announced_resources - self._affected_resources
        assert not false_alarms, f"{self._check_stop_label} names what the stop left available: {false_alarms}"

    async def _verify_only_unavoidable_outages_are_accepted(self, facts: ClusterFacts) -> None:
        """Check that ``accept_unavoidable`` permits no outage that repairing the cluster first would prevent."""
        if self.new_outages and check_stop(facts, self.node_id, accept_unavoidable=True).outcome == "passed":
            spared = await self._find_resources_spared_in_twin(self.new_outages, self._twin_before_stop)
            assert not spared, f"{self._check_stop_label} accepted avoidable outages: {spared}"

    async def _find_resources_spared_in_twin(self, outages: set[Outage], twin: ClusterSpec) -> set[Resource]:
        """Stop the same node in a simulation of ``twin``. Returns the resources in ``outages`` that stay available."""
        if not outages:
            return set()
        if twin not in self._outages_by_twin:
            async with simulate(twin) as cluster:
                await cluster.stop(self.node_id)
                self._outages_by_twin[twin] = (await observe(cluster)).outages
        return {outage.topic for outage in outages} - {outage.topic for outage in self._outages_by_twin[twin]}
