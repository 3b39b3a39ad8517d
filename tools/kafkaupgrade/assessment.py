"""Runs the check and plan stages on a cluster's facts, and holds their result for the render stage.

``kafkaupgrade`` defines the term *situation*.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from kafkaproto.common.wording import format_names
from kafkaproto.config.node_rules import reuse_validations
from kafkaupgrade.checks import rule_sets
from kafkaupgrade.checks.findings import Finding, Outage, OutageKind, RuleResult, Severity, chain_findings
from kafkaupgrade.checks.rules.partitions import describe_outage
from kafkaupgrade.checks.rules.split_quorum import sources_show_one_quorum
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.outcome import EXIT_CODES, Outcome
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.readiness import Readiness, Triage, sort_findings
from kafkaupgrade.planning.sequence import plan_steps
from kafkaupgrade.planning.steps import Step


@dataclass(frozen=True)
class Assessment:
    """The result of every rule, both on the present cluster and during the plan.

    ``steps`` is ``None`` unless a plan was requested.
    """

    situation: Situation
    results: tuple[RuleResult, ...]
    steps: tuple[Step, ...] | None = None
    checked_steps: tuple[Step, ...] = ()
    """The steps that the results cover, whether or not a plan was requested."""

    @cached_property
    def findings(self) -> tuple[Finding, ...]:
        """The findings of all rules, in the order of the rules."""
        return tuple(chain_findings(self.results))

    def select(self, severity: Severity) -> list[Finding]:
        """Return the findings that have this severity."""
        return [finding for finding in self.findings if finding.severity is severity]

    @property
    def blockers(self) -> list[Finding]:
        """The findings that make the outcome ``BLOCKED``."""
        return [finding for finding in self.findings if self.blocks(finding)]

    @property
    def warnings(self) -> list[Finding]:
        """The hazards that do not block the goal, followed by the plain warnings."""
        tolerated = [finding for finding in self.select(Severity.HAZARD) if not self.blocks(finding)]
        return [*tolerated, *self.select(Severity.WARNING)]

    def blocks(self, finding: Finding) -> bool:
        """Return whether the finding blocks the goal.

        A hazard does not block a goal that only predicts Kafka's response, since Kafka may accept the upgrade anyway.
        """
        if self.situation.goal.predicts_kafka:
            return finding.severity is Severity.BLOCKER
        return finding.is_violation

    @property
    def is_complete(self) -> bool:
        """Whether every rule could be checked."""
        return not self.select(Severity.NOT_CHECKED)

    @property
    def outcome(self) -> Outcome:
        """The overall verdict, in which a blocker takes precedence over an incomplete check."""
        if self.blockers:
            return Outcome.BLOCKED
        return Outcome.PASSED if self.is_complete else Outcome.INCOMPLETE

    @cached_property
    def triage(self) -> Triage:
        """The findings, sorted by what they ask of the operator."""
        return sort_findings(self.findings, self.checked_steps)

    @property
    def is_ready(self) -> bool:
        """Whether the operator can begin the plan, which may have announced outages."""
        return self.triage.readiness in (Readiness.READY, Readiness.READY_WITH_OUTAGES)

    @property
    def exit_code(self) -> int:
        """The exit code of ``kafka-upgrade``: 0 if passed, 1 if blocked, 3 if incomplete."""
        return EXIT_CODES[self.outcome]

    @property
    def outages(self) -> list[Outage]:
        """The present outages, or the outages that stopping the situation's node would cause."""
        outages = [finding.outage for finding in self.findings if finding.outage is not None]
        return [outage for outage in outages if outage.node_id in (None, self.situation.stopped_id)]


def assess_split(situation: Situation) -> Assessment | None:
    """Return the whole verdict if the sources show several quorums, or else ``None``.

    The verdict has no other rule and no node. Those would describe only one of the quorums, and their advice to start
    or stop a node could destroy the other.
    """
    result = sources_show_one_quorum.apply(situation)
    if not result.findings:
        return None
    facts = ClusterFacts.build_unknown(Unknown("the sources disagree"))
    return Assessment(replace(situation, facts=facts), (result,))


def check_cluster(facts: ClusterFacts, goal: Goal | None = None) -> Assessment:
    """Check the cluster and each step towards the goal, but leave the steps out of the result.

    Raises ``GoalError`` if the goal contradicts the facts.
    """
    return replace(plan_upgrade(facts, goal), steps=None)


def plan_upgrade(facts: ClusterFacts, goal: Goal | None = None) -> Assessment:
    """Return the same verdict as `check_cluster`, together with the steps.

    Raises ``GoalError`` if the goal contradicts the facts.
    """
    situation = Situation(facts, goal or Goal())
    if split := assess_split(situation):
        return replace(split, steps=())
    rule_sets.validate_goal(situation)

    # The rules judge the cluster after each simulated step, and most steps leave most configs as they are.
    with reuse_validations():
        results = rule_sets.apply_rules(rule_sets.list_present_rules(situation), situation)
        present_findings = list(chain_findings(results))
        steps = plan_steps(situation, present_findings)
    step_findings = _list_new_findings(present_findings, steps)

    merged_results = []
    for rule, findings in results:
        added_findings = [finding for finding in step_findings if finding.rule == rule.name]
        merged_results.append(RuleResult(rule, (*findings, *added_findings)))
    return Assessment(situation, tuple(merged_results), steps=tuple(steps), checked_steps=tuple(steps))


def _list_new_findings(present_findings: Sequence[Finding], steps: Iterable[Step]) -> list[Finding]:
    """Return the findings of the steps that are not among the present findings.

    The outages during restarts are merged into one finding per kind of outage.
    """
    seen_keys = {_identify_finding(finding) for finding in present_findings}
    new_findings = []
    stop_findings: dict[tuple[OutageKind, bool], list[Finding]] = {}
    for step in steps:
        for finding in step.findings:
            key = _identify_finding(finding)
            outage = finding.outage
            if outage is not None and outage.node_id is not None:
                stop_findings.setdefault((outage.kind, outage.unavoidable), []).append(finding)
            elif key not in seen_keys:
                seen_keys.add(key)
                new_findings.append(finding)

    summaries = [_summarize_stops(findings) for findings in stop_findings.values()]
    return new_findings + summaries


def _identify_finding(finding: Finding) -> Hashable:
    """Return a key that is equal for findings that would repeat each other in a report."""
    return finding.rule, finding.severity, finding.text, finding.node_ids


def _summarize_stops(findings: Sequence[Finding]) -> Finding:
    """Merge the findings about one kind of outage during several restarts into a single finding."""
    outages = [finding.outage for finding in findings if finding.outage is not None]
    if outages[0].kind is OutageKind.QUORUM:
        # A quorum outage has no topics to merge.
        return findings[0]

    node_ids = sorted({outage.node_id for outage in outages if outage.node_id is not None})
    topics: set[str] = set()
    for outage in outages:
        topics.update(outage.topics)
    merged_outage = outages[0]._replace(topics=tuple(sorted(topics)))

    text = describe_outage(merged_outage, f"during the restart of {format_names('node', node_ids)}")
    if merged_outage.unavoidable:
        text += " They have too few replicas for any restart."
    return replace(findings[0], text=text, advice=None, outage=merged_outage, node_ids=tuple(node_ids))
