"""Runs the check and plan stages on facts, and holds their result for the render stage."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import cached_property

from mockcontroller.upgrade import check
from mockcontroller.upgrade.facts import ClusterFacts
from mockcontroller.upgrade.findings import Finding, Outage, OutageKind, RuleResult, Severity
from mockcontroller.upgrade.goal import Goal, GoalError
from mockcontroller.upgrade.planning import plan_steps
from mockcontroller.upgrade.rules.partitions import describe_outage
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.steps import Step
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names


class Outcome(StrEnum):
    PASSED = "passed"
    BLOCKED = "blocked"
    INCOMPLETE = "incomplete"


_EXIT_CODES = {Outcome.PASSED: 0, Outcome.BLOCKED: 1, Outcome.INCOMPLETE: 3}


@dataclass(frozen=True)
class Assessment:
    """The result of each rule, on the present cluster and during the plan. ``steps`` are set only for a plan."""

    situation: Situation
    results: tuple[RuleResult, ...]
    steps: tuple[Step, ...] | None = None

    @cached_property
    def findings(self) -> tuple[Finding, ...]:
        return tuple(finding for result in self.results for finding in result.findings)

    def select(self, severity: Severity) -> list[Finding]:
        return [finding for finding in self.findings if finding.severity is severity]

    @property
    def blockers(self) -> list[Finding]:
        return [finding for finding in self.findings if self.blocks(finding)]

    @property
    def warnings(self) -> list[Finding]:
        """Violations that do not count for the verdict come first."""
        tolerated = [finding for finding in self.select(Severity.HAZARD) if not self.blocks(finding)]
        return [*tolerated, *self.select(Severity.WARNING)]

    def blocks(self, finding: Finding) -> bool:
        if self.situation.goal.predicts_kafka:
            return finding.severity is Severity.BLOCKER
        return finding.is_violation

    @property
    def is_complete(self) -> bool:
        return not self.select(Severity.NOT_CHECKED)

    @property
    def outcome(self) -> Outcome:
        if self.blockers:
            return Outcome.BLOCKED
        return Outcome.PASSED if self.is_complete else Outcome.INCOMPLETE

    @property
    def exit_code(self) -> int:
        """That of ``kafka-upgrade``: 0 passed, 1 blocked, 3 incomplete."""
        return _EXIT_CODES[self.outcome]

    @property
    def outages(self) -> list[Outage]:
        """The present outages, or those of the stop that was asked about."""
        outages = [finding.outage for finding in self.findings if finding.outage is not None]
        return [outage for outage in outages if outage.node_id in (None, self.situation.stopped_id)]


def check_cluster(facts: ClusterFacts, goal: Goal | None = None) -> Assessment:
    """Check the cluster, and each step that would lead to the goal. Raises ``GoalError``."""
    return replace(plan_upgrade(facts, goal), steps=None)


def plan_upgrade(facts: ClusterFacts, goal: Goal | None = None) -> Assessment:
    """The same verdict as `check_cluster`, with the steps. Raises ``GoalError``."""
    situation = Situation(facts, goal or Goal())
    check.validate_goal(situation)
    return assess(situation)


def assess(situation: Situation) -> Assessment:
    """Like `plan_upgrade`, but trusts the goal."""
    results = check.apply_rules(check.list_present_rules(situation), situation)
    present = [finding for result in results for finding in result.findings]
    steps = plan_steps(situation, present)
    foreseen = _list_new_findings(present, steps)
    merged = []
    for rule, findings in results:
        merged.append(RuleResult(rule, (*findings, *(finding for finding in foreseen if finding.rule == rule.name))))
    return Assessment(situation, tuple(merged), tuple(steps))


def _list_new_findings(present: Sequence[Finding], steps: Iterable[Step]) -> list[Finding]:
    """What the steps add to the findings about the present, with the outages of all restarts summarized."""
    known = {(finding.rule, finding.severity, finding.text, finding.node_ids) for finding in present}
    new = []
    stops: dict[tuple[OutageKind, bool], list[Finding]] = {}
    for step in steps:
        for finding in step.findings:
            key = finding.rule, finding.severity, finding.text, finding.node_ids
            if finding.outage is not None and finding.outage.node_id is not None:
                stops.setdefault((finding.outage.kind, finding.outage.unavoidable), []).append(finding)
            elif key not in known:
                known.add(key)
                new.append(finding)
    return [*new, *map(_summarize_stops, stops.values())]


def _summarize_stops(findings: Sequence[Finding]) -> Finding:
    outages = [finding.outage for finding in findings if finding.outage is not None]
    if outages[0].kind is OutageKind.QUORUM:
        return findings[0]
    node_ids = sorted({outage.node_id for outage in outages if outage.node_id is not None})
    topics = sorted(set().union(*(outage.topics for outage in outages)))
    whole = outages[0]._replace(topics=tuple(topics))
    text = describe_outage(whole, f"during the restart of {format_names('node', node_ids)}")
    if whole.unavoidable:
        text += " They have too few replicas for any restart."
    return replace(findings[0], text=text, advice=None, outage=whole, node_ids=tuple(node_ids))


def check_stop(facts: ClusterFacts, node_id: int, *, accept_unavoidable: bool = False) -> Assessment:
    """Whether a node can be stopped now without losing the majority or a partition. Raises ``GoalError``."""
    is_known = node_id in facts.controllers or node_id in facts.brokers
    lists_all_nodes = not isinstance(facts.partitions, Unknown) and not isinstance(facts.quorum.voters, Unknown)
    if not is_known and lists_all_nodes:
        raise GoalError(f"--node-id {node_id}: the cluster has no such node")
    # A broker that neither responded nor fetched was not seen alive, even if the leader is too new to remember it.
    unseen = [broker for broker in facts.brokers.values() if broker.is_silent and broker.running is not True]
    facts = facts.with_brokers(*(replace(broker, running=False) for broker in unseen if broker.node_id != node_id))
    situation = Situation(facts, Goal(), stopped_id=node_id)
    results = []
    for rule, findings in check.apply_rules((*check.STOP_INVARIANTS, *check.STOP_EVIDENCE), situation):
        if not accept_unavoidable:
            findings = tuple(map(check.reject_unavoidable, findings))
        results.append(RuleResult(rule, findings))
    return Assessment(situation, tuple(results))
