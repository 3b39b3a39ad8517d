"""The classes and functions that earlier kafkaproto releases had in ``upgrade.plan`` and ``upgrade.restarts``.

Their ``hazards`` parameters remain for compatibility. They are ignored, since the plan stage finds the hazards itself.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from kafkaproto.kraft.controller_rules.features import FeatureContext, Update
from kafkaupgrade.checks.blocker_report import Report
from kafkaupgrade.checks.blockers import UpgradeContext, find_blockers
from kafkaupgrade.checks.config_hazards import Hazard
from kafkaupgrade.checks.rules.startup import needs_floor
from kafkaupgrade.planning import restart_steps
from kafkaupgrade.planning.sequence import plan_steps
from kafkaupgrade.planning.simulation import Simulation
from kafkaupgrade.planning.steps import Step
from kafkaupgrade.rendering.step_items import format_steps
from kafkaupgrade.text.document import render_markdown, render_text
from mockcontroller.released.cluster import Upgrade
from mockcontroller.released.prediction import check_present, describe_commands, find_loss_of_metadata

__all__ = [
    "Planner",
    "Step",
    "UpgradePlan",
    "plan_migration",
    "plan_rolling_restart",
    "plan_second_restart",
    "plan_snapshots",
    "plan_upgrade",
]


@dataclass(frozen=True, slots=True)
class UpgradePlan:
    """The commands of an upgrade, each judged as if no manual step were taken.

    ``whole`` reports the present blockers, and ``present`` is the present metadata.version. ``loses_metadata`` is the
    first step after which metadata.version cannot be downgraded to that level, if there is such a step.
    """

    whole: Report
    steps: tuple[Step, ...]
    present: int
    loses_metadata: Step | None

    @classmethod
    def of(cls, upgrade: Upgrade, whole: Report, hazards: Sequence[Hazard]) -> UpgradePlan:
        """Plan the commands of the upgrade. ``whole`` is the report of its present blockers."""
        steps = tuple(Planner(upgrade, hazards, manual=False).steps())
        return cls(whole=whole, steps=steps, present=upgrade.level, loses_metadata=find_loss_of_metadata(steps))

    @property
    def blocked(self) -> bool:
        """Whether the upgrade is blocked before any step is taken."""
        return self.whole.blocked

    def lines(self) -> Iterator[str]:
        """Yield the blockers and the steps as lines of text."""
        yield from self.whole.lines()
        yield from render_text([format_steps(self.steps)])

    def markdown(self) -> Iterator[str]:
        """Yield the blockers and the steps as lines of Markdown."""
        yield from self.whole.markdown()
        yield from render_markdown([format_steps(self.steps)])

    def as_json(self) -> dict[str, Any]:
        """Return the blockers and the steps as one JSON object."""
        return {**self.whole.as_json(), **describe_commands(self.steps, self.loses_metadata)}


def plan_upgrade(situation: FeatureContext, updates: Sequence[Update], around: UpgradeContext) -> UpgradePlan:
    """Plan the commands that lead to these updates. The image is not modified.

    ``situation`` and ``around`` describe the cluster, as they do for `find_blockers`. The image's partitions decide
    which brokers may hold an only copy, so ``around.may_hold_only_copy`` is ignored.
    """
    upgrade = Upgrade(features=situation, context=around, updates=tuple(updates))
    context = replace(around, may_hold_only_copy=upgrade.situation.may_hold_only_copy)
    report = find_blockers(situation, updates, context)
    return UpgradePlan.of(upgrade, report, hazards=())


class Planner:
    """Plans the steps of one upgrade.

    If ``manual`` is false, the plan has only commands, and assumes that no node restarts.
    """

    def __init__(self, upgrade: Upgrade, hazards: Sequence[Hazard], *, manual: bool = True) -> None:
        self._situation = upgrade.situation
        self._manual = manual

    def steps(self) -> Iterator[Step]:
        """Return the steps in order."""
        present_findings = check_present(self._situation).findings
        steps = plan_steps(self._situation, present_findings, commands_only=not self._manual)
        return iter(steps)


def plan_migration(upgrade: Upgrade) -> Step:
    """Plan the step that finalizes the ZooKeeper migration.

    If the migration cannot be finalized yet, the step describes the remaining work and has no restarts.
    """
    situation = upgrade.situation
    remaining_work = restart_steps.plan_unfinished_migration(situation)
    if remaining_work is not None:
        return remaining_work
    step = restart_steps.plan_migration_restarts(situation)
    return Simulation(situation).restart(step)


def plan_snapshots(upgrade: Upgrade) -> Step:
    """Plan the step that makes each node write a snapshot, so that it never replays the old metadata.version again."""
    step = restart_steps.plan_snapshot_restarts(upgrade.situation)
    return Simulation(upgrade.situation).restart(step)


def plan_rolling_restart(upgrade: Upgrade, hazards: Sequence[Hazard]) -> Step | None:
    """Plan the step that restarts each node at most once, with all the changes that the node needs.

    Returns ``None`` if no node needs a restart.
    """
    situation = upgrade.situation
    edits: restart_steps.Edits = {}
    if needs_floor(situation):
        edits = restart_steps.list_snapshot_settings(situation)

    step = restart_steps.plan_rolling_restart(situation, edits)
    if step is None:
        return None
    simulated_step = Simulation(situation).restart(step)
    # The earlier steps of a plan are not taken here, so the findings would be false alarms.
    return replace(simulated_step, findings=())


def plan_second_restart(upgrade: Upgrade, first: Step) -> Step | None:
    """Plan a second restart of the brokers that the step ``first`` starts while an old controller may be active.

    Returns ``None`` if there are no such brokers.
    """
    simulation = Simulation(upgrade.situation)
    simulation.restart(first)
    step = restart_steps.plan_second_restart(simulation.situation)
    return None if step is None else simulation.restart(step)
