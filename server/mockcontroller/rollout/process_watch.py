"""Notices the restarts that a run did not ask for. A gate would wait for such a node, and then pass."""

from __future__ import annotations

from mockcontroller.rollout.context import RunContext
from mockcontroller.rollout.errors import RESUME, StepError
from mockcontroller.rollout.state import RestartedNode
from mockcontroller.upgrade.facts.cluster import ClusterFacts
from mockcontroller.upgrade.facts.processes import ProcessIdentity, identify_process
from mockcontroller.upgrade.text.wording import format_all_nodes


class ProcessWatch:
    """The processes that must keep running from one COMMAND to the end of its verification."""

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._watched: dict[int, ProcessIdentity] = {}
        self._replaced: dict[int, ProcessIdentity] = {}
        """A new controller can pass its gate while its registration still names one of these."""
        self._returned_ids: set[int] = set()

    def begin(self) -> None:
        """Watch all running nodes but the pending ones, as the latest facts show them."""
        context = self._context
        facts = context.last_facts
        self._watched.clear()
        self._returned_ids.clear()
        for pending in context.state.progress.pending:
            old_process = pending.old_process
            if old_process is None and facts is not None:
                old_process = context.identify_process(facts, pending.node_id)
            self._replaced[pending.node_id] = (old_process or ProcessIdentity()).narrow()
        if facts is not None:
            self.check(facts)

    def add_returned(self, facts: ClusterFacts, node_id: int) -> None:
        """Watch a pending node too, now that it has passed its gate."""
        self._returned_ids.add(node_id)
        self.check(facts)

    def get_process(self, node_id: int) -> ProcessIdentity:
        """Return what tells a node's watched process from a later one."""
        return self._watched.get(node_id, ProcessIdentity()).narrow()

    def check(self, facts: ClusterFacts) -> None:
        """Raise ``StepError`` if a watched node has restarted, or one that had returned is down."""
        if facts.quorum.has_leader is not True:
            return
        members = self._context.list_members(facts)
        starting_ids = set(self._context.state.pending_ids) - self._returned_ids
        new_processes = {}
        for node_id in sorted(members.keys() - starting_ids):
            process = identify_process(facts, members[node_id])
            if self.get_process(node_id).differs_from(process):
                new_processes[node_id] = process
            elif not members[node_id].has_down_role and process.narrow() != self._replaced.get(node_id):
                self._watched.setdefault(node_id, process)

        for node_id in self._returned_ids:
            if node_id in new_processes or node_id not in members or members[node_id].has_down_role:
                reason = f"Node {node_id} was back, and has stopped or restarted since."
                raise StepError(f"Node {node_id} is not stable.", [reason], node_id=node_id)
        if new_processes:
            self._record_new_releases(new_processes)
            raise StepError(
                "Another node has restarted, without a gate.",
                [f"A new process was seen: {format_all_nodes(list(new_processes))}."],
                remedy=f"Check that COMMAND restarts only its own node, and that no node has crashed. Then {RESUME}.",
            )

    def _record_new_releases(self, processes: dict[int, ProcessIdentity]) -> None:
        for node_id, process in processes.items():
            previous_release = self._watched[node_id].release
            if process.release != previous_release:
                node = RestartedNode(node_id=node_id, previous_release=previous_release, release=process.release)
                self._context.state.progress.unverified.append(node)
