"""What a rollout must remember because the cluster cannot show it. These classes define the state file's format.

``mockcontroller.rollout`` defines the terms *rollout*, *permit*, *approval* and *hold*.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from enum import StrEnum

from mockcontroller.rollout.actions import list_edited_configs
from mockcontroller.rollout.cluster.config_comparison import Setting
from mockcontroller.upgrade.facts.gate_terms import Tolerances
from mockcontroller.upgrade.facts.processes import ProcessIdentity
from mockcontroller.upgrade.planning.steps import Restart


@dataclass(kw_only=True)
class Approval:
    """The limits that the approved plan sets for the rest of its rollout."""

    goal_options: str
    """The options that state the goal, except for ``--gone``."""
    permits: set[str]
    announced: dict[int, list[str]]
    """The values of ``ok-to-stop --announced``, by node id."""
    expected_ids: set[int]
    voter_ids: set[int]
    tolerances: Tolerances
    hosts: dict[int, str]
    bootstrap: str
    """The operator's addresses."""
    spare_addresses: list[str]
    """Other nodes to ask while those of ``bootstrap`` restart."""
    down_ids: set[int] = field(default_factory=set)
    """The nodes that were down, so that the plan could not read their configs."""


class Stage(StrEnum):
    """How far a restart has come."""

    LAUNCHED = "launched"
    """COMMAND may or may not have done its work."""
    RETURNED = "returned"
    FAILED = "failed"
    """A run has reported its failure, so the operator may have changed the node since."""


@dataclass(kw_only=True)
class PendingRestart:
    """A restart that has begun and is not verified. It is complete in itself, since no plan may be possible."""

    planned: Restart
    roles: str
    permits: set[str]
    pause_s: int
    previous_release: str | None
    settings: dict[str, Setting] | None
    """The node's configs before its first attempt, if it described them."""
    old_process: ProcessIdentity | None
    """The process that must be replaced, or ``None`` if the node was down or Kafka cannot show a new one."""
    failed_process: ProcessIdentity | None = None
    """The process that ran when the verification failed."""
    stage: Stage = Stage.LAUNCHED

    @property
    def node_id(self) -> int:
        """The id of the node."""
        return self.planned.node_id

    def summarize(self) -> RestartedNode:
        """Return what this restart changes on its node."""
        return RestartedNode(
            node_id=self.node_id,
            previous_release=self.previous_release,
            release=self.planned.release,
            edited_configs=set(list_edited_configs(self.planned)),
        )


@dataclass(kw_only=True)
class RestartedNode:
    """What the restarts of a rollout have changed on one node."""

    node_id: int
    previous_release: str | None
    release: str | None = None
    """The release that was installed, if any."""
    edited_configs: set[str] = field(default_factory=set)
    process: ProcessIdentity = field(default_factory=ProcessIdentity)
    """The process that was verified."""


def merge_restarts(restarts: Iterable[RestartedNode]) -> list[RestartedNode]:
    """Return each node once, at the place of its last restart, with the changes of all."""
    nodes_by_id: dict[int, RestartedNode] = {}
    for node in restarts:
        earlier = nodes_by_id.pop(node.node_id, node)
        nodes_by_id[node.node_id] = replace(
            node,
            previous_release=earlier.previous_release if earlier.release else node.previous_release,
            release=node.release or earlier.release,
            edited_configs=earlier.edited_configs | node.edited_configs,
        )
    return list(nodes_by_id.values())


@dataclass(kw_only=True)
class Progress:
    """The work of one rollout so far."""

    used_permits: set[str] = field(default_factory=set)
    pending: list[PendingRestart] = field(default_factory=list)
    """At most one node, except that all nodes that were down start together."""
    restarted: list[RestartedNode] = field(default_factory=list)
    unverified: list[RestartedNode] = field(default_factory=list)
    """Further nodes that COMMAND may have changed, for the way back."""
    taken_steps: list[str] = field(default_factory=list)
    """The headlines of the steps that reinstalling a node does not undo."""
    must_hold: bool = False
    """Whether a node has restarted since the last hold, so that a resumed ``--finalize`` must not pass the next."""
    passed_holds: set[str] = field(default_factory=set)
    """The irreversible steps that have begun."""


@dataclass(kw_only=True)
class State:
    """The content of a state file."""

    cluster_id: str | None = None
    approval: Approval | None = None
    progress: Progress = field(default_factory=Progress)
    snapshot_node_ids: set[int] = field(default_factory=set)
    """The nodes whose new snapshots the operator has yet to confirm. This outlasts an approval."""
    has_requested_snapshots: bool = False

    @property
    def restarted_ids(self) -> list[int]:
        """The nodes whose restarts are verified, in order."""
        return [node.node_id for node in self.progress.restarted if node.node_id not in self.pending_ids]

    @property
    def pending_ids(self) -> list[int]:
        """The nodes whose restarts have begun, and are not verified."""
        return [pending.node_id for pending in self.progress.pending]
