"""The first line of each kind of report."""

from __future__ import annotations

from collections.abc import Callable, Collection

from kafkaproto.common.wording import format_count, format_names
from kafkaproto.kraft.diagnosis.blocker_report import OBSTACLES_MAX
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.facts.gate_terms import HealthTerms
from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.phrases import capitalize, format_metadata_version, format_version_name


def describe_readiness(assessment: Assessment) -> str:
    """State whether the operator can begin."""
    return f"{_describe_subject(assessment, format_version_name)}: {assessment.triage.readiness}"


def describe_verdict(assessment: Assessment) -> str:
    """State the outcome, which the exit code also has."""
    if assessment.situation.stopped_ids:
        return _describe_stop_verdict(assessment.situation.stopped_ids, assessment.outcome)
    terms = assessment.situation.health
    if terms is not None and terms.listener_names:
        return _describe_listener_verdict(assessment, terms)
    if terms is not None and terms.starting_release:
        return _describe_level_verdict(terms.starting_release, assessment.outcome)
    if terms is not None:
        return _describe_health_verdict(assessment)
    return f"{_describe_subject(assessment, format_metadata_version)}: {_describe_outcome(assessment)}"


def describe_prediction(assessment: Assessment) -> str:
    """State the outcome for a reader who has chosen no target, and whose cluster may already be at that level."""
    situation = assessment.situation
    if isinstance(situation.facts.levels, Unknown) or situation.goal.level != situation.level:
        return describe_verdict(assessment)
    version = format_metadata_version(situation.level)
    return f"The cluster is already at {version}. Finalizing its features: {_describe_outcome(assessment)}"


def _describe_outcome(assessment: Assessment) -> str:
    if assessment.outcome is Outcome.PASSED:
        result = "not blocked"
    elif assessment.outcome is Outcome.INCOMPLETE:
        result = "no blocker found, but the check is incomplete"
    else:
        result = f"blocked by {format_count(len(assessment.blockers), 'obstacle')}"
        obstacle_count = sum(len(finding.obstacles) for finding in assessment.blockers)
        if obstacle_count >= OBSTACLES_MAX:
            result += " or more"

    if assessment.warnings:
        result += f"; {format_count(len(assessment.warnings), 'warning')}"
    return result


def _describe_stop_verdict(node_ids: Collection[int], outcome: Outcome) -> str:
    nodes = format_names("node", sorted(node_ids))
    verb, together = ("is", "") if len(node_ids) == 1 else ("are", " together")
    if outcome is Outcome.PASSED:
        return f"{capitalize(nodes)} can be stopped{together} now."
    if outcome is Outcome.BLOCKED:
        return f"Do not stop {nodes}{together} now."
    return f"{capitalize(nodes)} {verb} not known to be safe to stop{together}: the check is incomplete."


def _describe_listener_verdict(assessment: Assessment, terms: HealthTerms) -> str:
    if assessment.outcome is Outcome.BLOCKED:
        return "A listener does not serve its client."
    if assessment.outcome is Outcome.INCOMPLETE:
        return "A listener is not known to serve its client: the check is incomplete."

    sentences = []
    for node_id in sorted(terms.examined_ids):
        broker = assessment.situation.facts.brokers.get(node_id)
        served_names = [] if broker is None else [attempt.name for attempt in broker.listener_attempts]
        if served_names:
            sentences.append(f"Node {node_id} serves its client at {format_names('listener', served_names)}.")
        if missing_names := [name for name in terms.listener_names if name not in served_names]:
            sentences.append(f"Node {node_id} has no {format_names('listener', missing_names)}.")
    return " ".join(sentences)


def _describe_level_verdict(release: str, outcome: Outcome) -> str:
    if outcome is Outcome.PASSED:
        return f"Kafka {release} supports the finalized levels."
    if outcome is Outcome.BLOCKED:
        return f"Kafka {release} can no longer run in this cluster."
    return f"Kafka {release} is not known to support the finalized levels: the check is incomplete."


def _describe_health_verdict(assessment: Assessment) -> str:
    if assessment.outcome is Outcome.BLOCKED:
        return "The cluster is not healthy."
    if assessment.outcome is Outcome.INCOMPLETE:
        return "The cluster is not known to be healthy: the check is incomplete."

    verdict = "The cluster is healthy"
    if assessment.select(Severity.ASSUMPTION):
        verdict += " as far as it was seen"
    situation = assessment.situation
    exempt_ids = situation.excused_ids.union(situation.goal.gone - situation.members.keys())
    if exempt_ids:
        verdict += f", apart from {format_names('node', sorted(exempt_ids))}"
    return f"{verdict}."


def _describe_subject(assessment: Assessment, format_level: Callable[[int], str]) -> str:
    """Describe the upgrade or downgrade that was checked, or the cluster if the goal has no target."""
    situation = assessment.situation
    if isinstance(situation.facts.levels, Unknown):
        present_version = "an unknown level"
        direction = "Upgrade"
    else:
        present_version = format_level(situation.level)
        direction = "Downgrade" if situation.is_downgrade else "Upgrade"

    if situation.goal.level is None:
        return f"{'Rolling restart' if situation.goal.restart_all else 'Cluster'} at {present_version}"
    return f"{direction} from {present_version} to {format_level(situation.goal.level)}"
