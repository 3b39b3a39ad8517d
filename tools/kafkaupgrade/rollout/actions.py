"""Splits a plan into actions, and leaves out those that are done although the cluster cannot show that.

``kafkaupgrade.rollout`` defines the terms *action*, *permit* and *hold*.
"""

from __future__ import annotations

from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from enum import StrEnum

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.common.wording import format_names
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.steps import Phase, RemovalKind, Restart, Step
from kafkaupgrade.text.phrases import capitalize

SNAPSHOTS_PERMIT = "manual:snapshots"


class Hold(StrEnum):
    """The irreversible steps."""

    MINIMUM_LEVEL = "minimum-level"
    MIGRATION = "migration"
    FINALIZATION = "finalization"


@dataclass(frozen=True)
class Action:
    """One node's ``restart``, or else the whole ``step``."""

    step: Step
    permits: frozenset[str]
    restart: Restart | None = None
    lacks_permission: bool = False

    @property
    def node_id(self) -> int:
        """The node of an action that is a restart."""
        assert self.restart is not None
        return self.restart.node_id

    @property
    def is_manual(self) -> bool:
        """Whether only the operator can take it."""
        return self.lacks_permission or (self.restart is None and not self.step.command)

    @property
    def hold(self) -> Hold | None:
        """The hold before its step. Even a level that can be lowered again keeps older binaries from starting."""
        if self.step.health is None:
            return None
        if self.step.restarts:
            return Hold.MIGRATION
        return Hold.FINALIZATION if self.step.phase is Phase.FINALIZE else Hold.MINIMUM_LEVEL

    @property
    def edited_configs(self) -> list[str]:
        """The static or dynamic configs that a run changes with it."""
        if self.restart is not None:
            return list_edited_configs(self.restart)
        return [] if self.is_manual or self.step.config_change is None else list(self.step.config_change.values)

    def describe(self) -> str:
        """Return a sentence on what it does."""
        return self.step.headline or self.step.about if self.restart is None else describe_restart(self.restart)

    def explain(self) -> str:
        """Return sentences on what it does, and on why the plan has it."""
        reason = self.step.reason if self.restart is None else self.restart.reason
        return f"{self.describe()} {reason}".rstrip()


def describe_restart(restart: Restart) -> str:
    """Return a sentence on one node's restart."""
    text = f"{'start' if restart.ok_to_stop is None else 'restart'} node {restart.node_id}"
    if restart.release is not None:
        text += f" with Kafka {restart.recommended_version}"
    if names := list_edited_configs(restart):
        text += f", and edit its {format_names('config', names)}"
    return f"{capitalize(text)}."


def list_edited_configs(restart: Restart) -> list[str]:
    """Return the names of the static configs that a restart changes."""
    return sorted({*restart.properties, *([STATIC_VOTERS] if restart.drop_voters else [])})


def name_start_permit(node_id: int) -> str:
    """Return the permit to start a node that is down."""
    return f"start:{node_id}"


def name_restart_permit(node_id: int) -> str:
    """Return the permit to restart a node without changing it."""
    return f"restart:{node_id}"


def name_install_permit(node_id: int, release: str) -> str:
    """Return the permit to restart a node with the binaries of a release."""
    return f"install:{node_id}:{release}"


def list_actions(plan: Assessment, used_permits: AbstractSet[str]) -> list[Action]:
    """Return the actions that remain, in order."""
    situation = plan.situation
    down_ids = {node_id for node_id, member in situation.members.items() if member.has_down_role}
    actions: list[Action] = []
    for step in plan.checked_steps:
        if any(restart.awaits_snapshot for restart in step.restarts):
            # Waiting does as well as these restarts, and only the nodes' disks show the result.
            actions.append(Action(step, frozenset({SNAPSHOTS_PERMIT} - used_permits)))
        elif step.restarts:
            actions += _split_restarts(situation, step, down_ids, used_permits)
            down_ids -= {restart.node_id for restart in step.restarts}
        else:
            permits = frozenset(_iter_step_permits(step))
            actions.append(Action(step, permits, lacks_permission=_lacks_permission(situation, step)))
    return [action for action in actions if action.permits]


def _split_restarts(
    situation: Situation, step: Step, down_ids: AbstractSet[int], used_permits: AbstractSet[str]
) -> list[Action]:
    actions = []
    for restart in step.restarts:
        permits = _name_changes(situation.members[restart.node_id], restart, used_permits)
        if restart.node_id in down_ids:
            permits.add(name_start_permit(restart.node_id))
        elif not restart.changes_node:
            permits.add(name_restart_permit(restart.node_id))
        actions.append(Action(step, frozenset(permits), restart))
    if step.has_way_back:
        return actions

    # A plan lists every controller until the migration has ended. If that has not happened after the last, it failed.
    remaining = [action for action in actions if not action.permits <= used_permits]
    return remaining or [Action(step, frozenset(["repeat:migration"]), step.restarts[0])]


def _name_changes(member: Member, restart: Restart, used_permits: AbstractSet[str]) -> set[str]:
    """Return the permits for a restart's changes. What the node shows overrides the record of what was done."""
    installation = set() if restart.release is None else {name_install_permit(member.node_id, restart.release)}
    if isinstance(member.release, Unknown):
        installation -= used_permits
    edits = {f"edit:{member.node_id}:{name}" for name in restart.properties}
    edits |= {f"drop-voter:{member.node_id}:{voter_id}" for voter_id in restart.drop_voters}
    if member.config.is_from_file or isinstance(member.config.current, Unknown):
        edits -= used_permits
    return installation | edits


def _iter_step_permits(step: Step) -> Iterator[str]:
    if step.config_change is not None:
        for resource in step.config_change.resources:
            for name in step.config_change.values:
                yield f"alter:{step.phase}:{resource.type:d}:{resource.name}:{name}"
    elif step.updates:
        yield from (f"level:{update.feature}:{update.level}" for update in step.updates)
    elif step.removal is not None:
        yield f"{step.removal.kind}:{step.removal.node_id}"
    elif step.needs_decision:
        yield f"decision:{step.findings[0].rule or step.findings[0].text}"
    else:
        assert not step.command, "a run must know what each command does"
        yield f"manual:{step.kind}"


def _lacks_permission(situation: Situation, step: Step) -> bool:
    """Return whether another user must take the step. A decommissioning needs the same access as the log."""
    is_decommissioning = step.removal is not None and step.removal.kind is RemovalKind.DECOMMISSION_CONTROLLER
    return is_decommissioning and isinstance(situation.facts.log, Unknown)
