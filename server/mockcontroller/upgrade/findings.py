"""Rules and their results. A rule is a function of a situation that yields findings. Without any, it has passed."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import partial
from typing import NamedTuple

from mockcontroller.upgrade.advice import Advice
from mockcontroller.upgrade.blockers import Blocker
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown, UnknownFactError, collect_until_unknown

STATIC_CONFIGS = "the static configs"
_JSON_TOPICS_MAX = 100


class Severity(StrEnum):
    BLOCKER = "blocker"
    """Kafka rejects the upgrade, or a node does not survive it."""
    HAZARD = "hazard"
    """An invariant fails although Kafka may accept the upgrade. It blocks, unless the goal only predicts Kafka."""
    WARNING = "warning"
    NOT_CHECKED = "not checked"
    ASSUMPTION = "assumption"


class Status(StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    NOT_CHECKED = "not checked"


class OutageKind(StrEnum):
    QUORUM = "quorum"
    OFFLINE = "offline"
    UNDER_MIN_ISR = "under-min-isr"


class Outage(NamedTuple):
    """An outage while ``node_id`` is stopped, or with ``None`` a present one.

    It is ``unavoidable`` if it would also occur with every voter and replica running and in sync.
    """

    node_id: int | None
    kind: OutageKind
    unavoidable: bool
    topics: tuple[str, ...] = ()

    def as_json(self) -> dict[str, object]:
        fields = {"nodeId": self.node_id, "kind": str(self.kind), "unavoidable": self.unavoidable}
        return {**fields, **list_topics_json(self.topics)}


def list_topics_json(topics: Sequence[str]) -> dict[str, object]:
    return {"topics": list(topics[:_JSON_TOPICS_MAX]), "topicCount": len(topics)}


@dataclass(frozen=True, slots=True)
class Finding:
    """One result of a rule. ``text`` is a sentence, or with ``unknown`` the subject of what is not known."""

    severity: Severity
    text: str
    advice: Advice | None = None
    node_ids: tuple[int, ...] = ()
    unknown: Unknown | None = None
    outage: Outage | None = None
    obstacles: tuple[Blocker, ...] = ()
    """The rejections and invalid configs that it summarizes."""
    needs_operator: bool = False
    """Whether no step can resolve it, since only the operator can decide how."""
    rule: str = ""

    @property
    def is_violation(self) -> bool:
        return self.severity in (Severity.BLOCKER, Severity.HAZARD)

    @property
    def scope(self) -> frozenset[object]:
        """What it is about. A step that only narrows a finding has not caused it."""
        if self.outage is not None and self.outage.topics:
            return frozenset((self.rule, self.outage.kind, topic) for topic in self.outage.topics)
        return frozenset((self.rule, node_id) for node_id in self.node_ids or [None])


def report_unknown(subject: str, unknown: Unknown, *node_ids: int, hazard_depends: bool = True) -> Finding:
    """A finding for an unknown fact. What the source can never show is assumed, unless a hazard depends on it."""
    severity = Severity.NOT_CHECKED
    if unknown.inherent and not hazard_depends:
        severity = Severity.ASSUMPTION
    return Finding(severity, subject, node_ids=node_ids, unknown=unknown)


def report_needed_fact(error: UnknownFactError) -> Finding:
    return report_unknown(error.subject, error.unknown)


def report_unknown_setting(name: str, unknown: Unknown, member: Member, *, hazard_depends: bool = False) -> Finding:
    """A finding for a setting that a rule needs.

    A configuration that is unknown as a whole, or lacks the setting, may be assumed to be in order. One that has the
    setting but hides its value, as a placeholder does, may not.
    """
    configs = member.config.current, member.config.next
    if unknown in configs:
        return report_unknown(STATIC_CONFIGS, unknown, member.node_id, hazard_depends=hazard_depends)
    is_hidden = any(not isinstance(config, Unknown) and unknown in config.values() for config in configs)
    return report_unknown(f"the {name}", unknown, member.node_id, hazard_depends=hazard_depends or is_hidden)


class Rule(NamedTuple):
    """A named check, with the reason for it and the source of that knowledge."""

    name: str
    reason: str
    source: str
    function: Callable[[Situation], Iterable[Finding]]

    def apply(self, situation: Situation) -> RuleResult:
        """Run the rule. If it needs an unknown fact it is not checked, but its earlier findings stand."""
        findings = collect_until_unknown(partial(self.function, situation), report_needed_fact)
        return RuleResult(self, tuple(replace(finding, rule=self.name) for finding in findings))


class RuleResult(NamedTuple):
    rule: Rule
    findings: tuple[Finding, ...]

    @property
    def status(self) -> Status:
        if any(finding.is_violation for finding in self.findings):
            return Status.FAILED
        if any(finding.severity is Severity.NOT_CHECKED for finding in self.findings):
            return Status.NOT_CHECKED
        return Status.PASSED


def rule(*, source: str) -> Callable[[Callable[[Situation], Iterable[Finding]]], Rule]:
    """Make a function a rule. Its name is the function's, and its reason the docstring."""

    def define(function: Callable[[Situation], Iterable[Finding]]) -> Rule:
        reason = " ".join((inspect.getdoc(function) or "").split())
        return Rule(function.__name__, reason, source, function)

    return define
