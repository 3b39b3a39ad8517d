"""What the parts of a run share."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.gate_terms import Tolerances
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.processes import ProcessIdentity, identify_process
from kafkaupgrade.facts.run_options import RunOptions
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.wait_clock import WaitClock, WaitStatus
from kafkaupgrade.rollout.approval.acceptances import Acceptances
from kafkaupgrade.rollout.cluster.access import ClusterAccess, FactsListener, list_contacts
from kafkaupgrade.rollout.command_line import CommandLine
from kafkaupgrade.rollout.events import Event, EventKind, Listener
from kafkaupgrade.rollout.processes.interruption import Interruption
from kafkaupgrade.rollout.processes.restarters import Restarter
from kafkaupgrade.rollout.processes.verifiers import Verifier
from kafkaupgrade.rollout.progress import RunProgress
from kafkaupgrade.rollout.state.journal import Journal
from kafkaupgrade.rollout.state.records import Approval, Contact, RestartStage, State


@dataclass(kw_only=True)
class RunContext:
    """The inputs and the state of one run."""

    goal: Goal
    options: RunOptions
    acceptances: Acceptances
    inputs: Inputs
    restarter: Restarter | None
    verifier: Verifier | None
    interruption: Interruption
    on_event: Listener
    state_file: Path
    journal: Journal
    clock: WaitClock
    progress: RunProgress
    command_line: CommandLine | None = None
    """How the operator repeats this run."""
    confirm_changes: Callable[[], bool] | None = None
    """Asks the operator at a terminal whether the other nodes may get the changed configs of the first."""
    spent_permits: set[str] = field(default_factory=set)
    """The permits that this run has used. It stops instead of repeating an action that had no effect."""
    largest_batches: Mapping[str | None, int] = field(default_factory=dict)
    """As in `Goal`. Each run begins with one broker again, since COMMAND or the release may have changed."""
    final_offset_gaps: Mapping[int, Sequence[str]] = field(default_factory=dict)
    """By broker, why the comparison of first offsets after the last restart could not judge some replicas."""
    awaited: str | None = None
    """What an interruption would cut short, if that is worth saying."""
    on_facts: FactsListener | None = None
    """The watch of the processes, which no inspection passes by."""
    _reported_lines: set[str] = field(default_factory=set)
    _access: ClusterAccess | None = None

    @property
    def state(self) -> State:
        """The present state, which only the journal changes."""
        return self.journal.state

    @property
    def approval(self) -> Approval:
        """The approval, which must exist by now."""
        assert self.state.approval is not None
        return self.state.approval

    @property
    def gone_ids(self) -> frozenset[int]:
        """The nodes that the approval declares gone, if there is one."""
        return frozenset(() if self.state.approval is None else self.state.approval.tolerances.gone)

    @property
    def tolerances(self) -> Tolerances:
        """What the gates around a restart excuse. The unfinished nodes of a batch must not wait for each other."""
        approved = self.approval.tolerances
        pending = self.state.pending.values()
        unfinished_ids = {restart.node_id for restart in pending if restart.stage is not RestartStage.RETURNED}
        return replace(approved, awaiting_repair=frozenset({*approved.awaiting_repair, *unfinished_ids}))

    @property
    def access(self) -> ClusterAccess:
        """The connections to the approved cluster."""
        if self._access is None:
            assert self.state.cluster_id is not None
            # Each round of a gate would repeat the notices and the progress.
            inputs = replace(self.inputs, on_notice=lambda _: None, on_progress=None)
            self._access = ClusterAccess(inputs, self.state.cluster_id, self.state.approval, self.on_facts)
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
        if kind is EventKind.WAITING:
            fields |= _format_times(self.clock.status, is_reminder=False)
        self.publish(Event(kind, message, node_id, fields))

    def emit_for(self, node_ids: Sequence[int], kind: EventKind, message: str, **fields: Any) -> None:
        """Report an event about one node, or about a batch."""
        if len(node_ids) > 1:
            fields["nodeIds"] = list(node_ids)
        self.emit(kind, message, get_only_id(node_ids), **fields)

    def publish(self, event: Event) -> None:
        """Report an event that is already built."""
        self.clock.note_output()
        self.on_event(event)

    def select_unreported(self, lines: Iterable[str]) -> list[str]:
        """Return the lines that no earlier call has returned, so that they are not repeated for each node."""
        new_lines = [line for line in lines if line not in self._reported_lines]
        self._reported_lines.update(new_lines)
        return new_lines

    def spend_acceptances(self, kinds: Sequence[str], node_id: int) -> None:
        """Leave these values of ``--accept`` out of the commands that an ending prints."""
        if self.command_line is None or self.options.dry_run:
            return
        for kind in kinds:
            self.command_line = self.command_line.drop_acceptances(kind, [str(node_id)])

    def find_host(self, node_id: int) -> str | None:
        """Return a host for the operator to look at. Unlike that for COMMAND, it may be shared."""
        contact = self.list_contacts().get(node_id)
        host = self.options.hosts.get(node_id, self.approval.hosts.get(node_id))
        return host or (None if contact is None else contact.address.host)

    def list_contacts(self) -> dict[int, Contact | None]:
        """Return all nodes that should run, each with the latest address at which it is known to have responded."""
        approval = self.approval
        node_ids = {*approval.voter_ids, *approval.expected_ids, *approval.hosts, *approval.contacts}
        present = {} if self.last_facts is None else list_contacts(self.list_members(self.last_facts).values())
        return {
            node_id: present.get(node_id) or approval.contacts.get(node_id)
            for node_id in sorted(node_ids.union(present) - approval.tolerances.gone)
        }

    def list_members(self, facts: ClusterFacts) -> Mapping[int, Member]:
        """Return the nodes by id. One that is down may be missing, or look like a stale registration."""
        return Situation(facts, Goal(gone=self.gone_ids)).members

    def find_member(self, facts: ClusterFacts, node_id: int) -> Member | None:
        """Return one of `list_members`."""
        return self.list_members(facts).get(node_id)

    def identify_process(self, facts: ClusterFacts, node_id: int) -> ProcessIdentity:
        """Return what the facts show of a node's process."""
        member = self.find_member(facts, node_id)
        return ProcessIdentity() if member is None else identify_process(facts, member)


def get_only_id(node_ids: Sequence[int]) -> int | None:
    """Return the id of a single node, and otherwise ``None``."""
    return node_ids[0] if len(node_ids) == 1 else None


def build_reminder(status: WaitStatus) -> Event:
    """Return the event that repeats what a silent run is waiting for."""
    return Event(EventKind.WAITING, status.describe(), status.node_id, _format_times(status, is_reminder=True))


def _format_times(status: WaitStatus, *, is_reminder: bool) -> dict[str, object]:
    return {"elapsedSeconds": status.elapsed_s, "remainingSeconds": status.remaining_s, "isReminder": is_reminder}
