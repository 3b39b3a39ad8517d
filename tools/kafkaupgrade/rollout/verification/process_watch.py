"""Notices the restarts that a run did not ask for. A gate would wait for such a node, and then pass."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.processes import ProcessIdentity, identify_process
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.state.accounts import UNSEEN_PROCESS
from kafkaupgrade.rollout.state.records import ChangedNode, PendingRestart
from kafkaupgrade.rollout.verification.node_requests import format_roles
from kafkaupgrade.rollout.verification.verified_watch import VerifiedWatch
from kafkaupgrade.text.phrases import format_all_nodes

_LATE_REGISTRATION = "whether it has restarted since: its registration was seen only after its verification"


class ProcessWatch:
    """The processes of one run. `follow` must get the facts of each inspection.

    A verified node must keep running until the run ends, and a pending one from its return on. Any other node stops the
    run only if it restarts beside a pending one, since COMMAND may then have hit the wrong host.
    """

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self.verified = VerifiedWatch(context)
        self._has_begun = False
        self._ungated_ids: list[int] = []
        self._watched: dict[int, ProcessIdentity] = {}
        self._replaced: set[tuple[int, ProcessIdentity]] = set()
        """A new controller can pass its gate while its registration still names one of these."""
        self._returned_ids: set[int] = set()
        self._down_ids: set[int] = set()
        self._earlier_down_ids: set[int] = set()
        self._inspection_count = 0

    def resume(self) -> None:
        """Begin the watch with the restarts that an earlier run has left pending."""
        self._begin(self._context.state.pending.values())

    def expect(self, restarts: Collection[PendingRestart]) -> None:
        """Let COMMAND replace the processes of these restarts, as the latest facts show them."""
        context = self._context
        if (facts := context.last_facts) is not None:
            for pending in restarts:
                self._replaced.add((pending.node_id, context.identify_process(facts, pending.node_id).narrow()))
        self._begin(restarts)

    def _begin(self, restarts: Collection[PendingRestart]) -> None:
        facts = self._context.last_facts
        if not self._has_begun and facts is not None:
            self._follow_others(facts)
        self._has_begun = True
        for pending in restarts:
            self._watched.pop(pending.node_id, None)
            self._returned_ids.discard(pending.node_id)
            if pending.old_process is not None:
                self._replaced.add((pending.node_id, pending.old_process.narrow()))

    def add_returned(self, facts: ClusterFacts, node_id: int) -> None:
        """Watch a pending node too, now that it has passed its gate."""
        self._returned_ids.add(node_id)
        self.check(facts)

    def add_verified(self, node_id: int) -> None:
        """Go on watching a node that is no longer pending."""
        facts = self._context.last_facts
        assert facts is not None
        self._returned_ids.discard(node_id)
        self._watched.pop(node_id, None)
        self.verified.add(facts, node_id)

    def has_returned(self, node_id: int) -> bool:
        """Return whether a pending node has passed its gate."""
        return node_id in self._returned_ids

    def get_process(self, node_id: int) -> ProcessIdentity:
        """Return what tells a node's watched process from a later one."""
        return self._watched.get(node_id, ProcessIdentity()).narrow()

    async def follow(self, facts: ClusterFacts) -> None:
        """Take note of each new process. Raises ``StepError`` if a verified node has ended."""
        if self._has_begun:
            self._follow_others(facts)
        await self.verified.check(facts)
        self._identify_late_registrations(facts)

    def _follow_others(self, facts: ClusterFacts) -> None:
        """Account for the restarts of the nodes that are neither pending nor verified."""
        if facts.quorum.has_leader is not True:
            return
        context = self._context
        state = context.state
        members = context.list_members(facts)
        for node_id in sorted(members.keys() - state.pending.keys() - state.verified_accounts.keys()):
            process = identify_process(facts, members[node_id])
            if not self.get_process(node_id).differs_from(process):
                if not members[node_id].has_down_role:
                    self._watched.setdefault(node_id, process)
                continue
            context.journal.record_ungated_restarts([self._describe_change(members[node_id], process)])
            del self._watched[node_id]
            if state.begun_ids:
                self._ungated_ids.append(node_id)
            else:
                context.emit(EventKind.NOTICE, "It has restarted, although this run has not asked for that.", node_id)

    def _identify_late_registrations(self, facts: ClusterFacts) -> None:
        """Complete the accounts of the verified nodes whose registrations had not been seen."""
        context = self._context
        accounts = self.verified.accounts
        unseen_ids = {node_id for node_id, account in accounts.items() if not account.shows_each_start}
        if not unseen_ids:
            return
        members = context.list_members(facts)
        for node_id in unseen_ids & members.keys():
            member = members[node_id]
            process = identify_process(facts, member).narrow()
            if process.changes_at_each_start and self._is_running(member, process):
                account = accounts[node_id].drop_gap(UNSEEN_PROCESS).add_gaps(_LATE_REGISTRATION)
                context.journal.record_account(node_id, replace(account, process=process))

    def _is_running(self, member: Member, process: ProcessIdentity) -> bool:
        return not member.has_down_role and (member.node_id, process.narrow()) not in self._replaced

    def check(self, facts: ClusterFacts) -> None:
        """Raise ``StepError`` if a pending node has ended since its return, or another has restarted beside it."""
        if facts.quorum.has_leader is True:
            self._check_returned(facts)
        self.check_others()

    def check_others(self) -> None:
        """Raise ``StepError`` if a node that is neither pending nor verified has restarted beside a pending one."""
        if self._ungated_ids:
            raise StepError(
                "Another node has restarted, without a gate.",
                [f"A new process was seen: {format_all_nodes(self._ungated_ids)}."],
                remedy="Find out whether COMMAND or a crash did that. Check the release and the configs of each such "
                f"node, since no run compares them. Then {RESUME}.",
                suspect_ids=self._ungated_ids,
            )

    def _check_returned(self, facts: ClusterFacts) -> None:
        members = self._context.list_members(facts)
        restarted_ids = set()
        for node_id in self._returned_ids & members.keys():
            process = identify_process(facts, members[node_id])
            if self.get_process(node_id).differs_from(process):
                restarted_ids.add(node_id)
            elif self._is_running(members[node_id], process):
                self._watched.setdefault(node_id, process)

        # One round may miss the fetches of a running node, as after an election.
        # The checks of a batch bring each round here several times, and some of them late.
        access = self._context.access
        if facts is access.last_facts and self._inspection_count != access.inspection_count:
            self._inspection_count = access.inspection_count
            self._earlier_down_ids = self._down_ids
            serving_ids = {node_id for node_id, member in members.items() if not member.has_down_role}
            self._down_ids = self._returned_ids - serving_ids
        for node_id in self._returned_ids:
            if node_id in restarted_ids or node_id in self._down_ids & self._earlier_down_ids:
                reason = f"Node {node_id} was back, and has stopped or restarted since."
                raise StepError(f"Node {node_id} is not stable.", [reason], node_id=node_id)

    def _describe_change(self, member: Member, process: ProcessIdentity) -> ChangedNode:
        previous_release = self._watched[member.node_id].release
        release = None if process.release == previous_release else process.release
        roles = format_roles(member)
        return ChangedNode(node_id=member.node_id, roles=roles, previous_release=previous_release, release=release)
