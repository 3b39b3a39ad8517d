"""What a rollout must remember because the cluster cannot show it.

These records are immutable. ``journal`` replaces them, and ``transitions`` explains their stages.
``kafkaupgrade.rollout`` defines the terms *rollout*, *permit*, *approval* and *hold*.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from typing import Any, NamedTuple

from kafkaproto.protocol.addresses import Address
from kafkaupgrade.facts.gate_terms import Tolerances
from kafkaupgrade.facts.processes import ProcessIdentity
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.actions import list_edited_configs
from kafkaupgrade.rollout.state.losses import Losses


class RolloutStage(Enum):
    """Whether a plan is approved, and whether an irreversible step must wait for a hold."""

    UNAPPROVED = auto()
    APPROVED = auto()
    OWES_HOLD = auto()
    """A node has restarted since the last hold."""
    SUSPENDED = auto()
    """The approved plan is complete, but it had replaced an upgrade that is still not finalized."""


class RestartStage(Enum):
    """How far the restart of one node has come."""

    IDLE = auto()
    """The node has no pending restart."""
    QUEUED = auto()
    """COMMAND has not run for this node, which starts together with others."""
    LAUNCHED = auto()
    """COMMAND may or may not have done its work."""
    RETURNED = auto()
    """COMMAND has succeeded, or the node shows its effect."""
    FAILED = auto()
    """A run has reported its failure, so the operator may have changed the node since."""


class StepStage(Enum):
    """How far one attempt at a step without restarts has come."""

    UNSENT = auto()
    BEGUN = auto()
    """Kafka may have made all of its changes, some or none."""
    TAKEN = auto()


class SnapshotStage(Enum):
    """Whether the operator must confirm that the nodes have written new metadata snapshots."""

    UNNEEDED = auto()
    NEEDED = auto()
    REQUESTED = auto()


Evidence = Mapping[str, Any]
"""What a node had and did: the JSON that each check has recorded, by the check's name."""


class Contact(NamedTuple):
    """The address at which a node has responded, and the role of that listener."""

    role: str
    address: Address


@dataclass(frozen=True, kw_only=True)
class Approval:
    """The limits that the approved plan sets for the rest of its rollout."""

    goal_options: str
    """The options that state the goal, except for ``--gone``."""
    permits: frozenset[str]
    announced: Mapping[int, Sequence[str]]
    """The values of ``ok-to-stop --announced``, by node id."""
    expected_ids: frozenset[int]
    voter_ids: frozenset[int]
    tolerances: Tolerances
    hosts: Mapping[int, str]
    bootstrap: str
    """The operator's addresses."""
    spare_addresses: Sequence[str]
    """Other nodes to ask while those of ``bootstrap`` restart."""
    down_ids: frozenset[int]
    """The nodes that were down, so that the plan could not read their configs."""
    contacts: Mapping[int, Contact | None]
    """All nodes, for a run that finds the whole cluster down."""


@dataclass(frozen=True, kw_only=True)
class PendingRestart:
    """A restart that is not verified. It is complete in itself, since no plan may be possible."""

    planned: Restart
    roles: str
    permits: frozenset[str]
    pause_s: int
    previous_release: str | None
    evidence: Evidence
    """That from before its first attempt."""
    old_process: ProcessIdentity | None
    """The process that must be replaced, or ``None`` if the node was down or Kafka cannot show a new one."""
    failed_process: ProcessIdentity | None = None
    """The process that ran when the verification failed."""
    stage: RestartStage = RestartStage.IDLE

    @property
    def node_id(self) -> int:
        """The id of the node."""
        return self.planned.node_id

    def summarize(self) -> ChangedNode:
        """Return what this restart changes on its node."""
        return ChangedNode(
            node_id=self.node_id,
            roles=self.roles,
            previous_release=self.previous_release,
            release=self.planned.release,
            edited_configs=frozenset(list_edited_configs(self.planned)),
        )


@dataclass(frozen=True, kw_only=True)
class ChangedNode:
    """What restarts have changed on one node, or may have."""

    node_id: int
    roles: str | None
    """``None`` in a state file of version 1."""
    previous_release: str | None
    release: str | None = None
    """The release that was installed, if any."""
    edited_configs: frozenset[str] = frozenset()
    process: ProcessIdentity | None = None
    """The process that was verified, if any was."""


def merge_changes(changes: Iterable[ChangedNode]) -> tuple[ChangedNode, ...]:
    """Return each node once, at the place of its last restart, with the changes of all."""
    nodes_by_id: dict[int, ChangedNode] = {}
    for node in changes:
        earlier = nodes_by_id.pop(node.node_id, node)
        nodes_by_id[node.node_id] = replace(
            node,
            previous_release=earlier.previous_release if earlier.release else node.previous_release,
            release=node.release or earlier.release,
            edited_configs=earlier.edited_configs | node.edited_configs,
        )
    return tuple(nodes_by_id.values())


@dataclass(frozen=True, kw_only=True)
class NodeAccount:
    """What is verified on a changed node, and what is not."""

    gaps: tuple[str, ...] = ()
    """What is not verified, each with its reason."""
    process: ProcessIdentity | None = None
    """The process for which the verification holds, or ``None`` if there is no verification."""
    release: str | None = None
    evidence: Evidence = field(default_factory=dict)
    """The directories and listeners of that process, unless an earlier release of this tool has verified it."""
    incident: str | None = None
    """What has become of that process, if the operator has yet to accept it. It completes "Node 1 ..."."""
    lasting_gaps: tuple[str, ...] = ()
    """The crashes and losses that it has had, or may have had. No later verification closes them."""

    @property
    def shows_each_start(self) -> bool:
        """Whether a later process could be told from the verified one, even with the same release."""
        return self.process is not None and self.process.changes_at_each_start

    def drop_gap(self, closed_gap: str) -> NodeAccount:
        """Return a copy without this gap."""
        return replace(self, gaps=tuple(gap for gap in self.gaps if gap != closed_gap))

    def add_lasting_gaps(self, *gaps: str) -> NodeAccount:
        """Return a copy that has these lasting gaps too."""
        return replace(self, lasting_gaps=tuple(dict.fromkeys([*self.lasting_gaps, *gaps])))

    def add_gaps(self, *gaps: str) -> NodeAccount:
        """Return a copy that has these gaps too."""
        return replace(self, gaps=tuple(dict.fromkeys([*self.gaps, *gaps])))


class StepAttempt(NamedTuple):
    """One attempt at a step that reinstalling a node does not undo."""

    headline: str
    stage: StepStage


@dataclass(frozen=True, kw_only=True)
class State:
    """All that one run passes to the next."""

    cluster_id: str | None = None
    stage: RolloutStage = RolloutStage.UNAPPROVED
    approval: Approval | None = None
    used_permits: frozenset[str] = frozenset()
    passed_holds: frozenset[str] = frozenset()
    """The irreversible steps that have begun."""
    pending: Mapping[int, PendingRestart] = field(default_factory=dict)
    """One node, one batch, or all nodes that were down, which start together."""
    restarted: tuple[ChangedNode, ...] = ()
    """The nodes that are done for the present goal."""
    other_changes: tuple[ChangedNode, ...] = ()
    """What else a rollback must undo: the restarts for replaced goals, and those that no run has verified."""
    replaced_goals: frozenset[str] = frozenset()
    """The `Approval.goal_options` of the unfinished plans that had restarted nodes."""
    accounts: Mapping[int, NodeAccount] = field(default_factory=dict)
    """The result of each node's last restart that is no longer pending, by node id. No goal resets it."""
    losses: Losses = field(default_factory=Losses)
    """The lost records that the runs have found. No goal resets them."""
    command_options: frozenset[str] | None = frozenset()
    """The restraining options of ``apply`` that the last COMMAND had, or ``None`` if an earlier release has run it."""
    steps: tuple[StepAttempt, ...] = ()
    snapshot_stage: SnapshotStage = SnapshotStage.UNNEEDED
    snapshot_node_ids: frozenset[int] = frozenset()
    """The nodes whose new snapshots the operator has yet to confirm. This outlasts an approval."""

    @property
    def owes_hold(self) -> bool:
        """Whether even ``--finalize`` must not pass the next irreversible step."""
        return self.stage in (RolloutStage.OWES_HOLD, RolloutStage.SUSPENDED)

    @property
    def begun(self) -> list[PendingRestart]:
        """The pending restarts for which COMMAND may have run."""
        return [pending for pending in self.pending.values() if pending.stage is not RestartStage.QUEUED]

    @property
    def begun_ids(self) -> list[int]:
        """The nodes of `begun`."""
        return [pending.node_id for pending in self.begun]

    @property
    def restarted_ids(self) -> list[int]:
        """The nodes whose restarts are verified, in order."""
        begun_ids = self.begun_ids
        return [node.node_id for node in self.restarted if node.node_id not in begun_ids]

    @property
    def verified_accounts(self) -> dict[int, NodeAccount]:
        """The accounts that have a verified process, which no restart of the plan is replacing."""
        begun_ids = self.begun_ids
        accounts = self.accounts.items()
        return {node_id: account for node_id, account in accounts if account.process and node_id not in begun_ids}

    @property
    def changes(self) -> list[ChangedNode]:
        """All that COMMAND may have changed. A node may occur several times, with its earliest change first."""
        return [*self.other_changes, *self.restarted, *(pending.summarize() for pending in self.begun)]
