"""The render stage: an assessment as JSON."""

from __future__ import annotations

from typing import Any

from kafkaproto.protocol.releases import METADATA_VERSION
from mockcontroller.upgrade.assessment import Assessment, Outcome
from mockcontroller.upgrade.blockers import Blocker, Report
from mockcontroller.upgrade.findings import Finding
from mockcontroller.upgrade.node_table import list_nodes_json
from mockcontroller.upgrade.rendering import describe_finding, describe_verdict, list_assumptions, list_not_checked
from mockcontroller.upgrade.rules.features import leader_accepts_target, validate_now
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown, UnknownFactError


def render_json(assessment: Assessment) -> dict[str, Any]:
    """The report for programs. docs/upgrading.md describes its keys."""
    situation = assessment.situation
    cluster_id = situation.facts.cluster_id
    validation = validate_target(situation)
    value = {
        "verdict": describe_verdict(assessment),
        "outcome": str(assessment.outcome),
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
        "rules": [
            {
                "name": result.rule.name,
                "status": str(result.status),
                "reason": result.rule.reason,
                "source": result.rule.source,
            }
            for result in assessment.results
        ],
    }
    if assessment.steps is not None:
        value["plan"] = [step.as_json() for step in assessment.steps]
    return value


def validate_target(situation: Situation) -> Report:
    """The present leader's validation of the target. It is empty if there is none, or if it cannot be made."""
    try:
        return validate_now(situation)
    except UnknownFactError:
        return Report(situation.goal.updates, (), ())


def list_obstacles(assessment: Assessment, validation: Report) -> list[Blocker | Finding]:
    """Each feature of each node, each config, and each other blocker. The leader's are in the order of its checks."""
    obstacles: list[Blocker | Finding] = []
    for result in assessment.results:
        blockers = [finding for finding in result.findings if assessment.blocks(finding)]
        if result.rule is leader_accepts_target:
            obstacles += validation.obstacles
            continue
        for finding in blockers:
            obstacles += finding.obstacles or [finding]
    return obstacles


def list_obstacles_json(assessment: Assessment, validation: Report) -> list[dict[str, object]]:
    return [
        obstacle.as_json() if isinstance(obstacle, Blocker) else _describe_as_obstacle(assessment.situation, obstacle)
        for obstacle in list_obstacles(assessment, validation)
    ]


def _describe_as_obstacle(situation: Situation, finding: Finding) -> dict[str, object]:
    """A violation of a rule, with the keys of a rejection."""
    return {
        "feature": METADATA_VERSION,
        "level": situation.goal.level,
        "cause": finding.rule,
        "nodeId": finding.node_ids[0] if len(finding.node_ids) == 1 else None,
        "role": None,
        "supported": None,
        "config": None,
        "reason": finding.text,
        "remedy": None if finding.advice is None else str(finding.advice),
    }
