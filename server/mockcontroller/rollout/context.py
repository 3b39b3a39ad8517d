"""What the parts of a run share."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from mockcontroller.planner.inputs import Inputs
from mockcontroller.rollout.approval.acceptances import Acceptances
from mockcontroller.rollout.cluster.access import ClusterAccess
from mockcontroller.rollout.events import Event, EventKind, Listener
from mockcontroller.rollout.processes.interruption import Interruption
from mockcontroller.rollout.processes.restarters import Restarter
from mockcontroller.rollout.state.records import Approval, State
from mockcontroller.rollout.state.state_file import write_state
from mockcontroller.upgrade.facts.cluster import ClusterFacts
from mockcontroller.upgrade.facts.goal import Goal
from mockcontroller.upgrade.facts.members import Member
from mockcontroller.upgrade.facts.processes import ProcessIdentity, identify_process
from mockcontroller.upgrade.facts.run_options import RunOptions
from mockcontroller.upgrade.facts.situation import Situation


@dataclass(kw_only=True)
class RunContext:
    """The inputs and the state of one run."""

    goal: Goal
    options: RunOptions
    acceptances: Acceptances
    inputs: Inputs
    restarter: Restarter | None
    interruption: Interruption
    on_event: Listener
    state_file: Path
    state: State
    spent_permits: set[str] = field(default_factory=set)
    """The permits that this run has used. It stops instead of repeating an action that had no effect."""
    awaited: str | None = None
    """The reason why the run is waiting, if it is."""
    _access: ClusterAccess | None = None

    @property
    def approval(self) -> Approval:
        """The approval, which must exist by now."""
        assert self.state.approval is not None
        return self.state.approval

    @property
    def access(self) -> ClusterAccess:
        """The connections to the approved cluster."""
        if self._access is None:
            assert self.state.cluster_id is not None
            self._access = ClusterAccess(self.inputs, self.state.cluster_id, self.approval)
        return self._access

    @property
    def last_facts(self) -> ClusterFacts | None:
        """The latest facts about the approved cluster, if it has responded in this run."""
        return None if self._access is None else self._access.last_facts

    async def aclose(self) -> None:
        """Close the connections. The next use opens new ones."""
        access, self._access = self._access, None
        if access is not None:
            await access.aclose()

    def emit(self, kind: EventKind, message: str, node_id: int | None = None, **fields: Any) -> None:
        """Report an event."""
        self.awaited = message if kind is EventKind.WAITING else None
        self.on_event(Event(kind, message, node_id, fields))

    def save(self) -> None:
        """Write the state file, unless this is a dry run. Raises ``RolloutError``."""
        if not self.options.dry_run:
            write_state(self.state_file, self.state)

    def list_members(self, facts: ClusterFacts) -> Mapping[int, Member]:
        """Return the nodes by id. One that is down may be missing, or look like a stale registration."""
        return Situation(facts, Goal(gone=self.approval.tolerances.gone)).members

    def find_member(self, facts: ClusterFacts, node_id: int) -> Member | None:
        """Return one of `list_members`."""
        return self.list_members(facts).get(node_id)

    def identify_process(self, facts: ClusterFacts, node_id: int) -> ProcessIdentity:
        """Return what the facts show of a node's process."""
        member = self.find_member(facts, node_id)
        return ProcessIdentity() if member is None else identify_process(facts, member)
