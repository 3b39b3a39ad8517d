"""The released classes and functions of ``upgrade.plan`` and ``upgrade.restarts``.

Their ``hazards`` arguments are ignored, since the plan stage finds the hazards itself.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from mockcontroller.decisions.features.validation import FeatureContext, Update
from mockcontroller.upgrade import restart_steps
from mockcontroller.upgrade.blockers import Report, UpgradeContext, find_blockers
from mockcontroller.upgrade.config_hazards import Hazard
from mockcontroller.upgrade.document import render_markdown, render_text
from mockcontroller.upgrade.planning import plan_steps
from mockcontroller.upgrade.released.cluster import Upgrade
from mockcontroller.upgrade.released.prediction import check_present, describe_commands, find_loss_of_metadata
from mockcontroller.upgrade.rendering import format_steps
from mockcontroller.upgrade.rules.startup import needs_floor
from mockcontroller.upgrade.simulation import Simulation
from mockcontroller.upgrade.steps import Step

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
    """The commands of an upgrade, as they would go without any manual step. ``whole`` has today's blockers.

    From the step ``loses_metadata`` on, metadata.version cannot be downgraded to its ``present`` level.
    """

    whole: Report
    steps: tuple[Step, ...]
    present: int
    loses_metadata: Step | None

    @classmethod
    def of(cls, upgrade: Upgrade, whole: Report, hazards: Sequence[Hazard]) -> UpgradePlan:
        steps = tuple(Planner(upgrade, hazards, manual=False).steps())
        return cls(whole, steps, upgrade.level, find_loss_of_metadata(steps))

    @property
    def blocked(self) -> bool:
        return self.whole.blocked

    def lines(self) -> Iterator[str]:
        yield from self.whole.lines()
        yield from render_text([format_steps(self.steps)])

    def markdown(self) -> Iterator[str]:
        yield from self.whole.markdown()
        yield from render_markdown([format_steps(self.steps)])

    def as_json(self) -> dict[str, Any]:
        return {**self.whole.as_json(), **describe_commands(self.steps, self.loses_metadata)}


def plan_upgrade(situation: FeatureContext, updates: Sequence[Update], around: UpgradeContext) -> UpgradePlan:
    """Plan the commands that lead to these updates. The image is not modified."""
    upgrade = Upgrade(situation, around, tuple(updates))
    return UpgradePlan.of(upgrade, find_blockers(situation, updates, around), ())


class Planner:
    """Makes one plan. Unless ``manual`` is set, it has only commands and assumes that no node restarts."""

    def __init__(self, upgrade: Upgrade, hazards: Sequence[Hazard], *, manual: bool = True) -> None:
        self._situation = upgrade.situation
        self._manual = manual

    def steps(self) -> Iterator[Step]:
        present = check_present(self._situation).findings
        return iter(plan_steps(self._situation, present, commands_only=not self._manual))


def plan_migration(upgrade: Upgrade) -> Step:
    """Finalize the ZooKeeper migration. The step has no restarts if it is too early for that."""
    situation = upgrade.situation
    unfinished = restart_steps.plan_unfinished_migration(situation)
    return unfinished or Simulation(situation).restart(restart_steps.plan_migration_restarts(situation))


def plan_snapshots(upgrade: Upgrade) -> Step:
    """Make each node write a snapshot, so that it never replays the old metadata.version again."""
    return Simulation(upgrade.situation).restart(restart_steps.plan_snapshot_restarts(upgrade.situation))


def plan_rolling_restart(upgrade: Upgrade, hazards: Sequence[Hazard]) -> Step | None:
    """Restart each node at most once, with all the changes that it needs."""
    situation = upgrade.situation
    edits = restart_steps.list_snapshot_settings(situation) if needs_floor(situation) else {}
    step = restart_steps.plan_rolling_restart(situation, edits)
    # The earlier steps of a plan are not taken here, so the invariants would fail without reason.
    return None if step is None else replace(Simulation(situation).restart(step), findings=())


def plan_second_restart(upgrade: Upgrade, first: Step) -> Step | None:
    """Restart the brokers again that ``first`` starts while an old controller may still be active."""
    simulation = Simulation(upgrade.situation)
    simulation.restart(first)
    step = restart_steps.plan_second_restart(simulation.situation)
    return None if step is None else simulation.restart(step)
