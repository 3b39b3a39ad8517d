"""Records what a node has and does before its restart, and verifies afterwards that it serves as it did.

The order limits the damage. Configs come first, since a wrong retention deletes records within seconds. A broker gets
leadership only once its configs, data and listeners have passed, and only then has coordinators to ask. The
nodes of a batch pass each stage together, so that they share its gates and one watch.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any

from kafkaproto.client.address_book import BROKER
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.processes import ProcessIdentity
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import StepError
from kafkaupgrade.rollout.state.records import Evidence, NodeAccount, PendingRestart
from kafkaupgrade.rollout.verification.change_check import find_deviation
from kafkaupgrade.rollout.verification.check import Check, RestartedNode, StoppingNode
from kafkaupgrade.rollout.verification.check_table import select_checks
from kafkaupgrade.rollout.verification.concurrency import run_for_each
from kafkaupgrade.rollout.verification.config_check import ConfigCheck
from kafkaupgrade.rollout.verification.gates import pass_start_gate
from kafkaupgrade.rollout.verification.node_requests import build_request, format_roles
from kafkaupgrade.rollout.verification.operator_check import OperatorCheck
from kafkaupgrade.rollout.verification.process_watch import ProcessWatch
from kafkaupgrade.rollout.verification.release_check import ReleaseCheck


async def record_evidence(node: StoppingNode) -> Evidence:
    """Return the record of each check. Raises ``StepError``."""
    records = {check.name: await check.record(node) for check in select_checks(format_roles(node.member))}
    return {name: record for name, record in records.items() if record is not None}


def open_account(
    node: RestartedNode, facts: ClusterFacts, process: ProcessIdentity, checks: Sequence[Check[Any]]
) -> NodeAccount:
    """Return the account of a process that has passed these checks, with what a later process is compared with."""
    records = {check.name: check.record_verified(facts) for check in checks}
    evidence = {name: record for name, record in records.items() if record is not None}
    release = node.context.identify_process(facts, node.node_id).release
    account = NodeAccount(process=process, release=release, evidence=evidence)
    return account.add_lasting_gaps(*node.coverage.lasting_gaps)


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
        await node.configs.confirm_first_changes()

    watch_s = max(stable_for_s, *await run_for_each(lambda node: node.begin_watch(facts), nodes))
    while watch_s:
        facts = await pass_gate(watch_s)
        watch_s = max(await run_for_each(partial(Verification.extend_watch, facts=facts), nodes))
    if any(await run_for_each(lambda node: node.end_watch(facts), nodes)):
        # A broker that has yet to learn of its partitions would have no coordinator to fail.
        facts = await pass_gate()
    operator_check.begin_batch()
    await run_for_each(lambda node: node.check_service(facts, operator_check), nodes)


class Verification:
    """The checks after one restart. Each method raises ``StepError``, and leaves the restart's stage as it is."""

    def __init__(self, context: RunContext, pending: PendingRestart, watch: ProcessWatch) -> None:
        self._context = context
        self.pending = pending
        self._watch = watch
        self._node = RestartedNode(context, pending.node_id, pending.evidence, self.check_round, pending)
        self.coverage = self._node.coverage
        self._checks = [check(self._node) for check in select_checks(pending.roles)]
        configs, *self._later_checks = self._checks
        assert isinstance(configs, ConfigCheck)
        self.configs = configs
        self._release = ReleaseCheck(context, pending)
        self._compared_facts: ClusterFacts | None = None

    def build_account(self) -> NodeAccount:
        """Return the account of a node that has passed all checks."""
        assert self._compared_facts is not None
        process = self._watch.get_process(self.pending.node_id)
        return open_account(self._node, self._compared_facts, process, self._checks).add_gaps(*self.coverage.gaps)

    async def renew_evidence(self, node: StoppingNode) -> Evidence:
        """Return the evidence with which this restart is repeated."""
        records = {check.name: await check.renew_record(node) for check in self._checks}
        return {name: record for name, record in records.items() if record is not None}

    async def compare_with_evidence(self, facts: ClusterFacts) -> None:
        """Compare a node that has passed its gate."""
        self._watch.add_returned(facts, self.pending.node_id)
        self._compared_facts = facts
        self.coverage.add("health")
        await self.configs.compare(facts)
        if deviation := find_deviation(self._context, facts, self.pending):
            raise deviation
        await self._compare_after_configs(facts)

    async def begin_watch(self, facts: ClusterFacts) -> float:
        """Return for how many seconds the checks need the cluster to be watched."""
        return max([await check.begin_watch(facts) for check in self._checks])

    async def extend_watch(self, facts: ClusterFacts) -> float:
        """Return for how many more seconds the checks need the cluster to be watched."""
        # A node may also change its configs after its start.
        await self.configs.compare(facts)
        return max([await check.extend_watch(facts) for check in self._checks])

    async def end_watch(self, facts: ClusterFacts) -> bool:
        """Return whether any check has changed the cluster after the watch."""
        changes = [await check.end_watch(facts) for check in self._checks]
        return any(changes)

    async def check_service(self, facts: ClusterFacts, operator_check: OperatorCheck) -> None:
        """Run the last stage of each check, and then the operator's."""
        context = self._context
        pending = self.pending
        for check in self._checks:
            await check.check_service(facts)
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
        await self.configs.compare_once(facts)
        await self._compare_after_configs(facts)

    async def check_round(self, facts: ClusterFacts) -> None:
        """Stop at each failure that a gate would wait out."""
        await self.compare_early(facts)
        self._watch.check(facts)
        self._release.check(facts)
        for check in self._checks:
            await check.check_round(facts)

    async def compare_early(self, facts: ClusterFacts) -> None:
        """Look for the losses that cannot wait until the cluster is healthy."""
        self._node.is_new_process = self._is_new_process(facts)
        try:
            for check in self._checks:
                await check.compare_early(facts)
        except StepError as failure:
            for check in self._checks:
                await check.add_advice(facts, failure)
            raise

    def is_broker_awaited(self, facts: ClusterFacts) -> bool:
        """Return whether `compare_early` has yet to see the node's new broker."""
        if BROKER not in self.pending.roles.split(","):
            return False
        broker = facts.brokers.get(self.pending.node_id)
        is_old = self.pending.old_process is not None and not self._is_new_process(facts)
        return is_old or broker is None or broker.running is not True

    def _is_new_process(self, facts: ClusterFacts) -> bool:
        old_process = self.pending.old_process
        process = self._context.identify_process(facts, self.pending.node_id)
        return self._watch.has_returned(self.pending.node_id) or (
            old_process is not None and process.narrow().differs_from(old_process)
        )

    async def _compare_after_configs(self, facts: ClusterFacts) -> None:
        for check in self._later_checks:
            await check.compare(facts)
        if names := [check.name for check in self._checks if check.before is None and not check.handles_missing_record]:
            reason = "they were not recorded, as for a node that was down"
            self.coverage.add_gap(f"its {' and '.join(names)}", reason, is_lasting=True)
