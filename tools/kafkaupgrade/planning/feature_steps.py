"""Builds the steps that change feature levels."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from kafkaproto.kraft.controller_rules.features import Update, can_downgrade
from kafkaproto.kraft.controller_rules.release_changes import FEATURE_EFFECTS, FEATURE_LOSSES
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.protocol.releases import (
    ELIGIBLE_LEADER_REPLICAS_VERSION,
    KRAFT_VERSION,
    RELEASES,
    format_level,
    release_facts,
)
from kafkaproto.tools.kafka.feature_levels import upgrade_levels
from kafkaupgrade.checks.finalization import find_obstacles, select_downgrades
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.planning.steps import Phase, Step


def plan_finalization(situation: Situation, updates: Sequence[Update]) -> Step:
    """Plan the step that raises the selected feature levels to those of the target."""
    step = plan_raise(situation, updates, "Finalize the features.", Phase.FINALIZE)

    version = situation.goal.release_version
    if version is not None and _is_whole_release(situation, version, updates):
        step = replace(step, command=remedies.upgrade_release(version, situation.connection))

    return step


def _is_whole_release(situation: Situation, version: str, updates: Sequence[Update]) -> bool:
    """Return whether ``upgrade --release-version`` would change exactly the levels of these updates."""
    if KRAFT_VERSION in _get_levels_by_feature(updates):
        # That form leaves the feature out if the tool cannot verify the voters' addresses itself.
        return False
    release_levels = upgrade_levels(version)
    changed_levels = {name: level for name, level in release_levels.items() if level != situation.get_level(name)}
    return changed_levels == _get_levels_by_feature(updates)


def plan_raise(situation: Situation, updates: Sequence[Update], about: str, phase: Phase) -> Step:
    """Plan a step that raises these feature levels, and note the effect of each update.

    ``about`` is the description of the step.
    """
    effects = []
    is_reversible = True
    for update in updates:
        current_level = situation.get_level(update.feature)
        effect = ""
        if current_level == 0:
            # A feature's effect begins when the feature is enabled, not when its level rises further.
            effect = FEATURE_EFFECTS.get(update.feature, "")
        if not _is_reversible(update, current_level):
            is_reversible = False
            effect = effect or f"cannot be downgraded to {format_level(update.feature, current_level)}"
        effects.append(f"{_format_update(update)} {effect}".strip())

    command = remedies.upgrade_features(_get_levels_by_feature(updates), situation.connection)
    step = _build_step(situation, command, about, updates)
    return replace(step, phase=phase, has_way_back=is_reversible, effects=tuple(effects))


def _is_reversible(update: Update, current_level: int) -> bool:
    # Disabling eligible leader replicas does not restore min.insync.replicas.
    if update.feature == ELIGIBLE_LEADER_REPLICAS_VERSION:
        return False
    latest_release = release_facts(RELEASES[-1])
    return can_downgrade(latest_release, update.feature, update.level, current_level)


def plan_downgrade(situation: Situation) -> Step:
    """Plan the step that lowers the feature levels to those of the target."""
    updates = select_downgrades(situation)
    command = remedies.downgrade_features(_get_levels_by_feature(updates), situation.connection)
    about = "Downgrade the features. The nodes keep their binaries; read the warnings before installing older ones."
    step = _build_step(situation, command, about, updates)
    effects = []
    for update in updates:
        loss = FEATURE_LOSSES.get(update.feature, "") if update.level == 0 else ""
        effects.append(f"{_format_update(update)} {loss}".strip())
    return replace(step, effects=tuple(effects))


def _build_step(situation: Situation, command: str, about: str, updates: Sequence[Update]) -> Step:
    return Step(
        command=command,
        about=about,
        update=updates[0],
        before=situation.get_level(updates[0].feature),
        obstacles=find_obstacles(situation, updates),
        phase=Phase.FINALIZE,
        updates=tuple(updates),
        reason=f"The plan can now set {', '.join(map(_format_update, updates))}.",
    )


def _get_levels_by_feature(updates: Sequence[Update]) -> dict[str, int]:
    return {update.feature: update.level for update in updates}


def _format_update(update: Update) -> str:
    return f"{update.feature}={format_level(update.feature, update.level)}"
