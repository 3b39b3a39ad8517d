"""Renders the JSON report of ``explain-upgrade``.

That report extends the planner's JSON by ``steps``: the commands, each judged as if no manual step were taken.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from kafkaproto.kraft.controller_rules.features import can_downgrade
from kafkaproto.protocol.releases import METADATA_VERSION, RELEASES, release_facts
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks import rule_sets
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.planning.sequence import plan_steps
from kafkaupgrade.planning.steps import Step
from kafkaupgrade.rendering.json_report import list_obstacles_json, render_json, validate_target


def render_prediction_json(assessment: Assessment) -> dict[str, Any]:
    """Render the assessment as the JSON object of ``explain-upgrade``."""
    report = render_json(assessment)
    overridable = _check_with_overridable_commands(assessment.situation)
    report["obstacles"] = list_obstacles_json(overridable, validate_target(overridable.situation))
    if assessment.steps is not None:
        steps = plan_steps(overridable.situation, overridable.findings, commands_only=True)
        report |= describe_commands(steps, find_loss_of_metadata(steps))
    return report


def list_overridable_obstacles(situation: Situation) -> list[Mapping[str, Any]]:
    """Return only the ``obstacles`` of `render_prediction_json`, without planning any steps."""
    overridable = _check_with_overridable_commands(situation)
    return list(list_obstacles_json(overridable, validate_target(overridable.situation)))


def _check_with_overridable_commands(situation: Situation) -> Assessment:
    """Check the present cluster, suggesting commands in which a script can insert its own bootstrap address."""
    facts = replace(situation.facts, connection=situation.facts.connection.as_fallback())
    return check_present(Situation(facts, situation.goal))


def check_present(situation: Situation) -> Assessment:
    """Check the present cluster only, without planning or simulating any steps."""
    rules = rule_sets.list_present_rules(situation)
    results = rule_sets.apply_rules(rules, situation)
    return Assessment(situation, tuple(results))


def find_loss_of_metadata(steps: Sequence[Step]) -> Step | None:
    """Return the first step after which metadata.version cannot be downgraded to its present level, if any."""
    present_level = None
    for step in steps:
        if step.update is None or step.before is None or step.update.feature != METADATA_VERSION:
            continue
        # The first step that changes metadata.version starts from the present level.
        present_level = present_level or step.before
        latest_release = release_facts(RELEASES[-1])
        if not can_downgrade(latest_release, METADATA_VERSION, step.update.level, present_level):
            return step
    return None


def describe_commands(steps: Sequence[Step], loses_metadata: Step | None) -> dict[str, object]:
    """Return the JSON fields for the steps, and for the number of the step that loses metadata, counted from 1."""
    step_number = None if loses_metadata is None else steps.index(loses_metadata) + 1
    commands = [step.as_json() for step in steps]
    for command in commands:
        # These steps only predict Kafka's responses. The gates and the argument lists are in ``plan``.
        for key in ("health", "healthArgs", "commandArgs", "dryRunArgs", "instructionsArgs"):
            del command[key]
    return {"steps": commands, "losesMetadataFromStep": step_number}
