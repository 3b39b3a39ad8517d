"""The JSON of ``explain-upgrade``, and its ``steps``: the commands as they would go without any manual step."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from kafkaproto.protocol.releases import METADATA_VERSION, RELEASES, release_facts
from mockcontroller.decisions.features.validation import can_downgrade
from mockcontroller.upgrade import check
from mockcontroller.upgrade.assessment import Assessment
from mockcontroller.upgrade.json_report import list_obstacles_json, render_json, validate_target
from mockcontroller.upgrade.planning import plan_steps
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.steps import Step


def render_prediction_json(assessment: Assessment) -> dict[str, Any]:
    value = render_json(assessment)
    overridable = _check_overridable(assessment.situation)
    value["obstacles"] = list_obstacles_json(overridable, validate_target(overridable.situation))
    if assessment.steps is not None:
        steps = plan_steps(overridable.situation, overridable.findings, commands_only=True)
        value |= describe_commands(steps, find_loss_of_metadata(steps))
    return value


def list_overridable_obstacles(situation: Situation) -> list[Mapping[str, Any]]:
    overridable = _check_overridable(situation)
    return [*list_obstacles_json(overridable, validate_target(overridable.situation))]


def _check_overridable(situation: Situation) -> Assessment:
    """The present findings, with commands whose address a script can override by inserting its own."""
    facts = replace(situation.facts, connection=situation.facts.connection.as_fallback())
    return check_present(Situation(facts, situation.goal))


def check_present(situation: Situation) -> Assessment:
    return Assessment(situation, tuple(check.apply_rules(check.list_present_rules(situation), situation)))


def find_loss_of_metadata(steps: Sequence[Step]) -> Step | None:
    """The step from which metadata.version cannot be downgraded to its present level."""
    present = None
    for step in steps:
        if step.update is None or step.before is None or step.update.feature != METADATA_VERSION:
            continue
        present = present or step.before
        if not can_downgrade(release_facts(RELEASES[-1]), METADATA_VERSION, step.update.level, present):
            return step
    return None


def describe_commands(steps: Sequence[Step], loses_metadata: Step | None) -> dict[str, Any]:
    number = None if loses_metadata is None else steps.index(loses_metadata) + 1
    return {"steps": [step.as_json() for step in steps], "losesMetadataFromStep": number}
