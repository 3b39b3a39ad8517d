"""Finds out what has become of the nodes that earlier runs have verified, and hands them to the watch of this run.

Hosts are patched during a hold, so a new process is not a failure by itself:

* A crash needs ``--accept restarted=NODE``, as does any end of a process that has stopped an earlier run.
* A controlled restart is only named.
* A restart that cannot be told from a crash is listed as not verified.

In each case the node's release, configs, data and listeners are checked again.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.processes import identify_process
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.shutdowns import Shutdown
from kafkaupgrade.rollout.approval.acceptances import RESTARTED
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import StepError, merge_failures
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.state.accounts import UNCHECKED_PROCESS, UNSEEN_PROCESS
from kafkaupgrade.rollout.state.records import NodeAccount
from kafkaupgrade.rollout.verification.concurrency import run_for_each
from kafkaupgrade.rollout.verification.gates import pass_health_gate
from kafkaupgrade.rollout.verification.node_states import inspect_if_reachable, is_serving
from kafkaupgrade.rollout.verification.recheck import Recheck
from kafkaupgrade.rollout.verification.verified_watch import CRASHED, IncidentError, VerifiedWatch

_NO_TRACE = Unknown("the metadata log shows that only for brokers")
_NO_LOG = Unknown("that needs the metadata log")


class Review:
    """The review of one run. Its methods raise ``StepError``."""

    def __init__(self, context: RunContext, watch: VerifiedWatch) -> None:
        self._context = context
        self._watch = watch
        self._notices: set[str] = set()
        self._absent_ids: set[int] = set()
        """The nodes that a gate has not waited for, such as one that was unregistered."""

    @property
    def _open_accounts(self) -> dict[int, NodeAccount]:
        """The verified nodes that are not watched yet."""
        context = self._context
        closed_ids = context.gone_ids.union(context.goal.gone, self._watch.accounts)
        verified = context.state.verified_accounts
        return {node_id: account for node_id, account in verified.items() if node_id not in closed_ids}

    async def begin(self) -> None:
        """Review the nodes that run. It waits for no other, since that may need a pending node to be started first."""
        if self._open_accounts:
            await self.examine(await inspect_if_reachable(self._context))

    async def finish(self) -> None:
        """Wait for the remaining nodes, unless the plan starts them, and review them."""
        context = self._context
        awaited_ids = self._open_accounts.keys() - context.approval.tolerances.awaiting_repair - self._absent_ids
        if awaited_ids or self.has_running_node():
            await self.examine(await pass_health_gate(context), has_passed_gate=True)
            self._absent_ids.update(self._open_accounts)

    def has_running_node(self) -> bool:
        """Return whether a node has yet to be reviewed that ran at the last inspection."""
        context = self._context
        return any(is_serving(context, context.last_facts, node_id) for node_id in self._open_accounts)

    async def examine(self, facts: ClusterFacts | None, *, has_passed_gate: bool = False) -> None:
        """Review the nodes whose state these facts show. Those of a gate that has passed show all that can be seen."""
        if not self._open_accounts:
            return
        ended_ids: list[int] = []
        rechecks: list[Recheck] = []
        if facts is not None and facts.quorum.has_leader is True:
            ended_ids = self._list_ended(facts, has_passed_gate=has_passed_gate)
            rechecks = self._hand_over_unchanged(facts, has_passed_gate=has_passed_gate)
            await self._name_ended_processes(facts, ended_ids)

        failures: list[StepError] = []
        if incidents := self._list_unaccepted_incidents():
            failures.append(IncidentError(incidents))
        try:
            # Whoever accepts a crash must know whether it has cost the node its data.
            await run_for_each(Recheck.compare_urgently, rechecks)
        except StepError as error:
            failures.append(error)
        if failures:
            raise merge_failures(failures)
        for node_id in {*ended_ids, *(recheck.node_id for recheck in rechecks)}:
            self._record_acceptance(node_id)
        await run_for_each(self._verify_again, rechecks)

    def _list_ended(self, facts: ClusterFacts, *, has_passed_gate: bool) -> list[int]:
        """Return the nodes whose verified processes no longer run."""
        members = self._context.list_members(facts)
        # A new plan starts a node that is down, so no gate waits to see whether it was only slow.
        is_wait_over = has_passed_gate or self._context.options.replan
        ended_ids = []
        for node_id, account in self._open_accounts.items():
            member = members.get(node_id)
            is_down = member is None or member.has_down_role
            is_replaced = member is not None and _is_replaced(facts, member, account)
            if is_replaced or (is_down and is_wait_over):
                ended_ids.append(node_id)
        return ended_ids

    def _hand_over_unchanged(self, facts: ClusterFacts, *, has_passed_gate: bool) -> list[Recheck]:
        """Hand over the nodes that serve as the verified processes. Returns the checks of the others that serve."""
        context = self._context
        members = context.list_members(facts)
        rechecks = []
        for node_id, account in self._open_accounts.items():
            assert account.process is not None
            member = members.get(node_id)
            if member is None or member.has_down_role:
                continue
            if not has_passed_gate and not self._is_seen_to_serve(member):
                continue

            if _is_replaced(facts, member, account):
                rechecks.append(Recheck(context, facts, node_id))
            elif account.process.is_comparable_with(identify_process(facts, member)):
                # Whatever an earlier run saw, it was only slow.
                self._hand_over(facts, node_id, replace(account, incident=None))
            elif account.incident is not None:
                rechecks.append(Recheck(context, facts, node_id))
            elif has_passed_gate or not account.shows_each_start:
                self._hand_over(facts, node_id, account.add_gaps(UNSEEN_PROCESS))
        return rechecks

    def _is_seen_to_serve(self, member: Member) -> bool:
        approval = self._context.state.approval
        is_unseen = approval is not None and member.node_id in approval.tolerances.unseen_nodes
        return is_unseen or all(state is True for state in member.states)

    async def _name_ended_processes(self, facts: ClusterFacts, node_ids: Sequence[int]) -> None:
        context = self._context
        for node_id, shutdown in (await self._read_shutdowns(facts, node_ids)).items():
            account = context.state.accounts[node_id].add_gaps(UNCHECKED_PROCESS)
            if isinstance(shutdown, Unknown):
                cause = f"That cannot be told from a crash: {shutdown.reason}."
                account = account.add_lasting_gaps(f"whether it has crashed or was stopped since: {shutdown.reason}")
            elif shutdown is Shutdown.CONTROLLED:
                cause = "The metadata log shows a controlled shutdown."
            else:
                cause = "The metadata log shows an end without a controlled shutdown, as in a crash."
                account = replace(account, incident=CRASHED)
            context.journal.record_account(node_id, account)

            member = context.find_member(facts, node_id)
            is_replaced = member is not None and _is_replaced(facts, member, account)
            notice = f"Node {node_id} has {'restarted' if is_replaced else 'stopped'} since its verification. {cause}"
            if notice not in self._notices:
                self._notices.add(notice)
                context.emit(EventKind.NOTICE, notice, node_id)

    async def _read_shutdowns(self, facts: ClusterFacts, node_ids: Sequence[int]) -> dict[int, Shutdown | Unknown]:
        context = self._context
        shutdowns: dict[int, Shutdown | Unknown] = {}
        epochs = {}
        for node_id in node_ids:
            process = context.state.accounts[node_id].process
            assert process is not None
            shutdowns[node_id] = _NO_LOG if node_id in facts.brokers else _NO_TRACE
            if process.broker_epoch is not None and not isinstance(facts.log, Unknown):
                epochs[node_id] = process.broker_epoch
        if epochs:
            with context.clock.wait("Reading the metadata log since the last run."):
                shutdowns |= await context.access.read_shutdowns(facts, epochs)
        return shutdowns

    def _list_unaccepted_incidents(self) -> Mapping[int, str]:
        return {
            node_id: account.incident
            for node_id, account in self._open_accounts.items()
            if account.incident is not None and not self._context.acceptances.includes(RESTARTED, node_id)
        }

    def _record_acceptance(self, node_id: int) -> None:
        account = self._context.state.accounts[node_id]
        if account.incident is not None:
            gap = f"its stability: it {account.incident}, which was accepted"
            self._context.journal.record_account(node_id, account.add_lasting_gaps(gap))

    async def _verify_again(self, recheck: Recheck) -> None:
        account = await recheck.finish()
        self._hand_over(recheck.facts, recheck.node_id, account)

    def _hand_over(self, facts: ClusterFacts, node_id: int, account: NodeAccount) -> None:
        self._context.journal.record_account(node_id, account.drop_gap(UNCHECKED_PROCESS))
        self._watch.add(facts, node_id)


def _is_replaced(facts: ClusterFacts, member: Member, account: NodeAccount) -> bool:
    assert account.process is not None
    process = identify_process(facts, member)
    if account.process.is_comparable_with(process):
        return account.process.differs_from(process)
    # The registration of a node that is down may predate the verified process.
    return not member.has_down_role and replace(account.process, release=account.release).differs_from(process)
