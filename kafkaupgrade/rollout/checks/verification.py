"""Records what a node has and does before its restart, and verifies afterwards that it serves as it did.

The order limits the damage. Configs come first, since a wrong retention deletes records within seconds. A broker gets
leadership only once its configs, data and listeners have passed, and only then has coordinators to ask. The
nodes of a batch pass each stage together, so that they share its gates and one watch.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from kafkaproto.client import ClientError
from kafkaproto.client.address_book import BROKER
from kafkaproto.config import node_listeners
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.processes import ProcessIdentity
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.rollout.checks.change_check import find_deviation
from kafkaupgrade.rollout.checks.concurrency import run_for_each
from kafkaupgrade.rollout.checks.config_check import ConfigCheck
from kafkaupgrade.rollout.checks.coordinator_check import CoordinatorCheck, record_coordinators
from kafkaupgrade.rollout.checks.coverage import Coverage
from kafkaupgrade.rollout.checks.data_check import DataCheck, record_data, record_directories
from kafkaupgrade.rollout.checks.gates import pass_start_gate
from kafkaupgrade.rollout.checks.leadership import LeadershipCheck, list_led_partitions
from kafkaupgrade.rollout.checks.listener_check import ListenerCheck
from kafkaupgrade.rollout.checks.node_requests import build_request
from kafkaupgrade.rollout.checks.operator_check import OperatorCheck
from kafkaupgrade.rollout.checks.process_watch import ProcessWatch
from kafkaupgrade.rollout.checks.release_check import ReleaseCheck
from kafkaupgrade.rollout.cluster.partition_requests import read_partitions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.state.records import Evidence, NodeAccount, PendingRestart


async def record_broker(context: RunContext, facts: ClusterFacts, broker: Broker, evidence: Evidence) -> Evidence:
    """Return the evidence with a broker's data, leadership and coordinators. What cannot be read stops nothing."""
    try:
        states = await read_partitions(context.access, facts)
        partitions = [state for state in states if state.replicas[0] == broker.node_id]
        evidence = replace(evidence, led_partitions=list_led_partitions(broker.node_id, partitions))
    except ClientError as error:
        partitions = []
        evidence = replace(evidence, offsets_gap=str(error))
    if context.approval.tolerances.unseen_topics:
        evidence = replace(evidence, offsets_gap="some topics may be hidden from this principal")
    evidence = await record_data(context, broker, partitions, evidence)
    return await record_coordinators(context, broker, evidence)


def open_account(
    context: RunContext, facts: ClusterFacts, node_id: int, process: ProcessIdentity, listeners: ListenerCheck
) -> NodeAccount:
    """Return the account of a process that has passed its checks, with what a later process is compared with."""
    member = context.find_member(facts, node_id)
    evidence = Evidence(listeners=listeners.passed_stages)
    if member is not None and member.broker is not None:
        evidence = record_directories(member.broker, evidence)
    return NodeAccount(process=process, release=context.identify_process(facts, node_id).release, evidence=evidence)


async def verify_together(
    context: RunContext, nodes: Sequence[Verification], operator_check: OperatorCheck, stable_for_s: float
) -> None:
    """Verify the nodes, and watch the cluster for at least this long. Raises ``StepError``."""

    async def check_round(facts: ClusterFacts) -> None:
        await run_for_each(lambda node: node.check_round(facts), nodes)

    async def pass_gate(stable_for_s: float = 0) -> ClusterFacts:
        batch = [node.pending for node in nodes]
        return await pass_start_gate(context, *batch, stable_for_s=stable_for_s, on_round=check_round)

    facts = await pass_gate()
    await run_for_each(lambda node: node.compare_with_evidence(facts), nodes)
    for node in nodes:
        await node.confirm_changes()

    watch_s = max(stable_for_s, *await run_for_each(lambda node: node.begin_leading(facts), nodes))
    if watch_s:
        facts = await pass_gate(watch_s)
        await run_for_each(lambda node: node.compare_configs(facts), nodes)
    if any(await run_for_each(lambda node: node.finish_leading(facts), nodes)):
        # A broker that has yet to learn of its partitions would have no coordinator to fail.
        facts = await pass_gate()
    operator_check.begin_batch()
    await run_for_each(lambda node: node.check_service(facts, operator_check), nodes)


class Verification:
    """The checks after one restart. Each method raises ``StepError``, and leaves the restart's stage as it is."""

    def __init__(
        self, context: RunContext, pending: PendingRestart, watch: ProcessWatch, config_check: ConfigCheck
    ) -> None:
        self.coverage = Coverage()
        self._context = context
        self.pending = pending
        self._watch = watch
        self._config_check = config_check
        node_id = pending.node_id
        evidence = pending.evidence or Evidence()
        self._data = DataCheck(context, node_id, pending.evidence, self.coverage)
        self._listeners = ListenerCheck(context, node_id, evidence.listeners, self.coverage)
        self._coordinators = CoordinatorCheck(context, node_id, evidence, self.coverage)
        self._leadership = LeadershipCheck(context, node_id, evidence.led_partitions, self.coverage)
        self._release = ReleaseCheck(context, pending)
        self._compared_facts: ClusterFacts | None = None

    def build_account(self) -> NodeAccount:
        """Return the account of a node that has passed all checks."""
        assert self._compared_facts is not None
        node_id = self.pending.node_id
        process = self._watch.get_process(node_id)
        account = open_account(self._context, self._compared_facts, node_id, process, self._listeners)
        return account.add_gaps(*self.coverage.gaps)

    async def compare_with_evidence(self, facts: ClusterFacts) -> None:
        """Compare the configs, data and listeners of a node that has passed its gate."""
        self._watch.add_returned(facts, self.pending.node_id)
        self._compared_facts = facts
        self.coverage.add("health")
        await self.compare_configs(facts)
        if deviation := find_deviation(self._context, facts, self.pending):
            raise deviation
        await self._compare_data_and_listeners(facts)

    async def compare_configs(self, facts: ClusterFacts) -> None:
        """Compare the configs, which a node may also change after its start."""
        await self._config_check.compare(facts, self.pending, self.check_round)

    async def confirm_changes(self) -> None:
        """Let the operator confirm the changed configs of the first node."""
        await self._config_check.confirm_first_changes(self.pending)

    async def begin_leading(self, facts: ClusterFacts) -> float:
        """Give a broker its probe, and return for how many seconds that must be watched."""
        if not self._is_broker(facts):
            return 0
        return await self._leadership.begin(facts, self._config_check.get_settings(self.pending.node_id))

    async def finish_leading(self, facts: ClusterFacts) -> bool:
        """Give a broker its other partitions, and return whether any has moved."""
        return await self._leadership.finish(facts)

    async def check_service(self, facts: ClusterFacts, operator_check: OperatorCheck) -> None:
        """Ask a broker's coordinators, and run the operator's check."""
        context = self._context
        pending = self.pending
        member = context.find_member(facts, pending.node_id)
        if member is not None and member.broker is not None:
            await self._coordinators.run(facts, member, self.check_round)
        if context.verifier is None:
            return
        if await operator_check.run_after_restart(
            build_request(context, pending.planned, pending.roles), self.check_round
        ):
            self.coverage.add("--verify")
        else:
            self.coverage.add_gap("--verify", "its failure was accepted")

    async def compare_once(self, facts: ClusterFacts) -> None:
        """Look for the losses of a node that serves after a failed restart, whose evidence is about to be dropped."""
        await self._config_check.compare_once(facts, self.pending)
        await self._compare_data_and_listeners(facts)

    async def check_round(self, facts: ClusterFacts) -> None:
        """Stop at each failure that a gate would wait out."""
        await self.compare_early(facts)
        self._watch.check(facts)
        self._release.check(facts)
        await self._leadership.check_probe(facts)

    async def compare_early(self, facts: ClusterFacts) -> None:
        """Look for the losses that cannot wait until the cluster is healthy."""
        await self._config_check.compare_early(facts, self.pending)
        if self._is_new_process(facts):
            await self._data.compare_early(facts)

    def is_broker_awaited(self, facts: ClusterFacts) -> bool:
        """Return whether `compare_early` has yet to see the node's new broker."""
        if BROKER not in self.pending.roles.split(","):
            return False
        broker = facts.brokers.get(self.pending.node_id)
        is_old = self.pending.old_process is not None and not self._is_new_process(facts)
        return is_old or broker is None or broker.running is not True

    def _is_new_process(self, facts: ClusterFacts) -> bool:
        """COMMAND may return before it has stopped the old process, whose disk may be the full one."""
        old_process = self.pending.old_process
        process = self._context.identify_process(facts, self.pending.node_id)
        return self._watch.has_returned(self.pending.node_id) or (
            old_process is not None and process.narrow().differs_from(old_process)
        )

    def _is_broker(self, facts: ClusterFacts) -> bool:
        member = self._context.find_member(facts, self.pending.node_id)
        return member is not None and member.broker is not None

    async def _compare_data_and_listeners(self, facts: ClusterFacts) -> None:
        pending = self.pending
        self._config_check.note_coverage(pending, self.coverage)
        if self._is_broker(facts):
            await self._data.compare(facts, self.check_round)
        else:
            # The gates compare the directory ids of a dynamic quorum, but --initial-controllers repeats them.
            self.coverage.add_gap("its volume", "a controller shows neither its free space nor each loss of its log")
        if pending.evidence is None:
            self.coverage.add_gap("its data and listeners", "they were not recorded, as for a node that was down")
            return
        expected_names = self._config_check.list_expected(pending)
        may_lack_listeners = not expected_names.isdisjoint([node_listeners.LISTENERS, node_listeners.ADVERTISED])
        await self._listeners.compare(self.check_round, may_lack_listeners=may_lack_listeners)
