"""Renders an assessment as JSON.

``kafkaupgrade`` defines the terms *assessment* and *situation*.
"""

from __future__ import annotations

from typing import Any

from kafkaproto.kraft.diagnosis.blocker_report import Blocker, Report
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks.findings import Finding, RuleResult
from kafkaupgrade.checks.rules.features import leader_accepts_target, validate_now
from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, UnknownFactError
from kafkaupgrade.rendering.finding_items import describe_finding, list_assumptions, list_not_checked
from kafkaupgrade.rendering.headlines import describe_verdict
from kafkaupgrade.rendering.node_table import list_nodes_json


def render_json(assessment: Assessment) -> dict[str, Any]:
    """Render the assessment as a JSON object. docs/reference/plans.md describes its keys."""
    situation = assessment.situation
    cluster_id = situation.facts.cluster_id
    validation = validate_target(situation)
    report = {
        "verdict": describe_verdict(assessment),
        "outcome": str(assessment.outcome),
        # The keys below override "blocked", "updates" and "obstacles", which cover only the leader's validation here.
        **validation.as_json(),
        "blocked": assessment.outcome is Outcome.BLOCKED,
        "complete": assessment.is_complete,
        "clusterId": None if isinstance(cluster_id, Unknown) else cluster_id,
        "updates": [{"feature": update.feature, "level": update.level} for update in situation.goal.updates],
        "obstacles": list_obstacles_json(assessment, validation),
        "nodes": list_nodes_json(situation),
        "blockers": [describe_finding(finding) for finding in assessment.blockers],
        "warnings": [describe_finding(finding) for finding in assessment.warnings],
        "notChecked": list_not_checked(assessment),
        "assumptions": list_assumptions(assessment),
        "outages": [outage.as_json() for outage in assessment.outages],
        "rules": [_render_rule_result(assessment, result) for result in assessment.results],
    }
    if situation.is_gate:
        report["failures"] = [_render_failure(finding) for finding in assessment.blockers]
    else:
        report["ready"] = assessment.is_ready
        report["readiness"] = str(assessment.triage.readiness)
    if assessment.steps is not None:
        report["plan"] = [step.as_json() for step in assessment.steps]
    return report


def _render_failure(finding: Finding) -> dict[str, object]:
    """Render a gate's blocker with all its nodes and topics, of which its text names only the first few."""
    topics = finding.topics if finding.outage is None else finding.outage.topics
    return {"rule": finding.rule, "nodeIds": list(finding.node_ids), "topics": list(topics)}


def _render_rule_result(assessment: Assessment, result: RuleResult) -> dict[str, object]:
    return {
        "name": result.rule.name,
        "status": str(result.status),
        "warningCount": sum(warning.rule == result.rule.name for warning in assessment.warnings),
        "reason": result.rule.reason,
        "source": result.rule.source,
    }


def validate_target(situation: Situation) -> Report:
    """Return the present leader's validation of the target.

    The report is empty if the goal has no target, or if the validation needs a fact that is unknown.
    """
    try:
        return validate_now(situation)
    except UnknownFactError:
        # The rules report the unknown fact as not checked.
        return Report(situation.goal.updates, obstacles=(), skipped=())


def list_obstacles(assessment: Assessment, validation: Report) -> list[Blocker | Finding]:
    """Return one obstacle for each unsupported feature of each node, each invalid config, and each other blocker.

    The leader's obstacles are taken from ``validation``, which has them ungrouped and in the order of its checks.
    """
    obstacles: list[Blocker | Finding] = []
    for result in assessment.results:
        if result.rule is leader_accepts_target:
            obstacles += validation.obstacles
            continue
        for finding in result.findings:
            if assessment.blocks(finding):
                obstacles += finding.obstacles or [finding]
    return obstacles


def list_obstacles_json(assessment: Assessment, validation: Report) -> list[dict[str, object]]:
    """Return the result of `list_obstacles` as JSON objects that all have the same keys."""
    json_objects = []
    for obstacle in list_obstacles(assessment, validation):
        if isinstance(obstacle, Blocker):
            json_objects.append(obstacle.as_json())
        else:
            json_objects.append(_render_as_obstacle(assessment.situation, obstacle))
    return json_objects


def _render_as_obstacle(situation: Situation, finding: Finding) -> dict[str, object]:
    """Render the violation of a rule with the same keys as `Blocker.as_json`."""
    node_id = finding.node_ids[0] if len(finding.node_ids) == 1 else None
    remedy = None if finding.advice is None else str(finding.advice)
    return {
        "feature": METADATA_VERSION,
        "level": situation.goal.level,
        "cause": finding.rule,
        "nodeId": node_id,
        "role": None,
        "supported": None,
        "config": None,
        "reason": finding.text,
        "remedy": remedy,
    }
