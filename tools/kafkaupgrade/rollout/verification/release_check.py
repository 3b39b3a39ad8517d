"""Fails a restart whose new process runs an older release than planned, since no wait can change that."""

from __future__ import annotations

import trio

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.processes import ProcessIdentity, identify_process
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.state.records import PendingRestart

_GRACE_S = 30
"""The roles of a node register one by one, and a supervisor may start the old release once before it is replaced."""


class ReleaseCheck:
    """The check of one restart whose COMMAND has ended."""

    def __init__(self, context: RunContext, pending: PendingRestart) -> None:
        self._context = context
        self._pending = pending
        self._was_down = False
        self._outdated_process: ProcessIdentity | None = None
        self._outdated_since = 0.0

    def check(self, facts: ClusterFacts) -> None:
        """Raise ``StepError`` if the same new process has shown an older release for long enough."""
        process = self._find_outdated_process(facts)
        if process is None or process != self._outdated_process:
            self._outdated_process = process
            self._outdated_since = trio.current_time()
        elif trio.current_time() - self._outdated_since >= _GRACE_S:
            node_id = self._pending.node_id
            raise StepError(
                f"COMMAND has not installed the release on node {node_id}.",
                [f"Its new process runs Kafka {process.release} instead of {self._pending.planned.release}."],
                node_id=node_id,
                remedy=f"Correct COMMAND or the node's installation, and {RESUME}. That repeats the restart.",
            )

    def _find_outdated_process(self, facts: ClusterFacts) -> ProcessIdentity | None:
        release = self._pending.planned.release
        if release is None:
            return None
        member = self._context.find_member(facts, self._pending.node_id)
        if member is None or (member.is_down and not member.is_starting_broker):
            # Its registration does not show what it will start with.
            self._was_down = True
            return None
        process = identify_process(facts, member)
        is_outdated = process.release is not None and member.predates(release)
        return process if is_outdated and self._is_new(member, process) else None

    def _is_new(self, member: Member, process: ProcessIdentity) -> bool:
        """COMMAND may return long before the old process stops."""
        old_process = self._pending.old_process
        if old_process is not None and old_process.changes_at_each_start:
            return old_process.narrow().differs_from(process)
        if member.has_down_role:
            return False
        if old_process is None or old_process.differs_from(process):
            return True
        return self._was_down or self._context.options.command_waits
