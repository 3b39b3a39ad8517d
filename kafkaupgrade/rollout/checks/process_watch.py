"""Notices the restarts that a run did not ask for. A gate would wait for such a node, and then pass."""

from __future__ import annotations

from collections.abc import Collection

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.processes import ProcessIdentity, identify_process
from kafkaupgrade.rollout.checks.node_requests import format_roles
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.state.records import ChangedNode, PendingRestart
from kafkaupgrade.text.wording import format_all_nodes


class ProcessWatch:
    """The processes that must keep running from one COMMAND to the end of its verification."""

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._watched: dict[int, ProcessIdentity] = {}
        self._replaced: set[tuple[int, ProcessIdentity]] = set()
        """A new controller can pass its gate while its registration still names one of these."""
        self._starting_ids: set[int] = set()
        self._returned_ids: set[int] = set()
        self._down_ids: set[int] = set()
        self._earlier_down_ids: set[int] = set()
        self._inspection_count = 0

    def begin(self, restarts: Collection[PendingRestart]) -> None:
        """Watch all running nodes but those of these restarts, as the latest facts show them."""
        context = self._context
        facts = context.last_facts
        self._watched.clear()
        self._returned_ids.clear()
        self._starting_ids = {pending.node_id for pending in restarts}
        for pending in restarts:
            present = None if facts is None else context.identify_process(facts, pending.node_id)
            for process in filter(None, [pending.old_process, present]):
                self._replaced.add((pending.node_id, process.narrow()))
        if facts is not None:
            self.check(facts)

    def add_withdrawn(self, node_id: int) -> None:
        """Watch a node for which COMMAND will not run after all."""
        self._starting_ids.discard(node_id)

    def add_returned(self, facts: ClusterFacts, node_id: int) -> None:
        """Watch a pending node too, now that it has passed its gate."""
        self._returned_ids.add(node_id)
        self.check(facts)

    def has_returned(self, node_id: int) -> bool:
        """Return whether a pending node has passed its gate."""
        return node_id in self._returned_ids

    def get_process(self, node_id: int) -> ProcessIdentity:
        """Return what tells a node's watched process from a later one."""
        return self._watched.get(node_id, ProcessIdentity()).narrow()

    def check(self, facts: ClusterFacts) -> None:
        """Raise ``StepError`` if a watched node has restarted, or one that had returned is down."""
        if facts.quorum.has_leader is not True:
            return
        members = self._context.list_members(facts)
        starting_ids = self._starting_ids - self._returned_ids
        new_processes = {}
        for node_id in sorted(members.keys() - starting_ids):
            process = identify_process(facts, members[node_id])
            if self.get_process(node_id).differs_from(process):
                new_processes[node_id] = process
            elif not members[node_id].has_down_role and (node_id, process.narrow()) not in self._replaced:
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
            if node_id in new_processes or node_id in self._down_ids & self._earlier_down_ids:
                reason = f"Node {node_id} was back, and has stopped or restarted since."
                raise StepError(f"Node {node_id} is not stable.", [reason], node_id=node_id)
        if new_processes:
            changes = [self._describe_change(members[node_id], process) for node_id, process in new_processes.items()]
            self._context.journal.record_ungated_restarts(changes)
            raise StepError(
                "Another node has restarted, without a gate.",
                [f"A new process was seen: {format_all_nodes(list(new_processes))}."],
                remedy="Find out whether COMMAND or a crash did that. Check the release and the configs of each such "
                f"node, since no run compares them. Then {RESUME}.",
                suspect_ids=new_processes,
            )

    def _describe_change(self, member: Member, process: ProcessIdentity) -> ChangedNode:
        previous_release = self._watched[member.node_id].release
        release = None if process.release == previous_release else process.release
        roles = format_roles(member)
        return ChangedNode(node_id=member.node_id, roles=roles, previous_release=previous_release, release=release)
