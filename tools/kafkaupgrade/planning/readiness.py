"""Decides whether the operator can begin a plan, by sorting the findings into trouble, decisions and routine work.

The exit code answers another question, namely whether the target can be finalized now. So a healthy cluster with old
binaries is both blocked and ready.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cached_property

from kafkaupgrade.checks.findings import Finding, Severity
from kafkaupgrade.checks.rule_sets import DEFECT_RULES
from kafkaupgrade.checks.rules import (
    binaries,
    clients,
    configs,
    features,
    leader_search,
    plugins,
    quorum,
    release_notes,
    replicas,
    split_quorum,
    startup,
    stored_configs,
)
from kafkaupgrade.planning.steps import Step

_PLANNED_RULES = (
    features.leader_accepts_target,
    features.every_voter_accepts_target,
    features.kafka_accepts_dry_run,
    configs.static_configs_are_accepted,
    configs.topic_configs_are_accepted,
    configs.dynamic_configs_keep_their_effect,
    stored_configs.dynamic_configs_survive_start,
    startup.migration_is_finalized,
    startup.log_has_no_legacy_level,
    binaries.binaries_accept_their_inputs,
)
"""The rules whose violations the steps resolve. A violation of any other rule is a problem."""
_DAMAGE_RULES = (
    split_quorum.sources_show_one_quorum,
    quorum.quorum_has_leader,
    replicas.log_directories_are_online,
    startup.log_can_be_replayed,
    plugins.configured_classes_can_load,
)
"""The rules whose violations need a repair rather than a decision."""
_STANDING_RULES = (clients.clients_are_accepted, leader_search.nodes_can_find_next_leader)
"""The rules whose choices matter even if no step remains. Upgraded brokers reject a client, and any leader may fail."""
_HEALTH_RULES = tuple(rule for rule in DEFECT_RULES if rule not in _DAMAGE_RULES)
"""The rules that report a defect as a mere warning. The cluster does not pass ``health`` with one."""


class Readiness(StrEnum):
    """Whether the operator can begin."""

    READY = "ready"
    READY_WITH_OUTAGES = "ready with announced outages"
    NEEDS_DECISION = "needs a decision"
    NOT_READY = "not ready"


@dataclass
class Triage:
    """The findings of an assessment except its assumptions, each in exactly one list."""

    problems: list[Finding] = field(default_factory=list)
    """What is broken now, or makes a step fail."""
    decisions: list[Finding] = field(default_factory=list)
    unchecked: list[Finding] = field(default_factory=list)
    outages: list[Finding] = field(default_factory=list)
    """The outages that the steps cause even in a healthy cluster."""
    work: list[Finding] = field(default_factory=list)
    """The blockers that the steps remove."""
    warnings: list[Finding] = field(default_factory=list)
    notes: list[Finding] = field(default_factory=list)
    """Kafka's upgrade notes that apply."""
    steps: Sequence[Step] = ()

    @cached_property
    def failing_steps(self) -> list[Step]:
        """The steps that are not safe or still blocked, apart from those that only state a decision."""
        return [step for step in self.steps if step.is_safe is False and not step.needs_decision]

    @property
    def lacks_facts(self) -> bool:
        """Whether something was not checked, apart from the other nodes' snapshots.

        No access shows those, so no static quorum with a trimmed log would be ready for Kafka 4.0. As with the
        version of Java, the report mentions them, and the gate stops the roll at a node that does not start.
        """
        return any(not finding.is_from(startup.log_has_no_legacy_level) for finding in self.unchecked)

    @property
    def readiness(self) -> Readiness:
        """The verdict. Whether to go on despite an unknown fact is the operator's decision."""
        if self.problems or self.failing_steps:
            return Readiness.NOT_READY
        has_open_step = any(step.needs_decision or step.open_question for step in self.steps)
        if self.decisions or self.lacks_facts or has_open_step:
            return Readiness.NEEDS_DECISION
        return Readiness.READY_WITH_OUTAGES if self.outages else Readiness.READY


def sort_findings(findings: Iterable[Finding], steps: Sequence[Step]) -> Triage:
    """Sort the findings about the present cluster and about these steps."""
    triage = Triage(steps=steps)
    for finding in findings:
        if finding.severity is not Severity.ASSUMPTION:
            _select_list(triage, finding).append(finding)
    return triage


def _select_list(triage: Triage, finding: Finding) -> list[Finding]:
    if finding.severity is Severity.NOT_CHECKED:
        return triage.unchecked
    if finding.needs_operator:
        # Without advice there is nothing to choose, as for a downgrade that Kafka does not allow.
        is_problem = finding.is_from(*_DAMAGE_RULES) or finding.advice is None
        return triage.problems if is_problem else triage.decisions
    if finding.is_violation:
        is_planned = bool(triage.steps) and finding.is_from(*_PLANNED_RULES)
        is_resolved = is_planned and not any(_recurs(finding, step) for step in triage.failing_steps)
        return triage.work if is_resolved else triage.problems
    if finding.is_from(*_HEALTH_RULES):
        return triage.problems
    if finding.is_choice and (triage.steps or finding.is_from(*_STANDING_RULES)):
        return triage.decisions
    if _is_announced_outage(finding, triage.steps):
        return triage.outages
    return triage.notes if finding.is_from(release_notes.release_notes_are_heeded) else triage.warnings


def _recurs(violation: Finding, step: Step) -> bool:
    """Return whether the simulation finds the violation again at this step."""
    reasons = {blocker.found.reason for blocker in violation.obstacles}
    if any(blocker.found.reason in reasons for blocker in step.obstacles):
        return True
    return any(later.is_violation and not later.scope.isdisjoint(violation.scope) for later in step.findings)


def _is_announced_outage(finding: Finding, steps: Sequence[Step]) -> bool:
    if finding.is_from(replicas.shutdown_is_controlled):
        return any(restart.node_id in finding.node_ids for step in steps for restart in step.restarts)
    return finding.outage is not None and finding.outage.node_id is not None
