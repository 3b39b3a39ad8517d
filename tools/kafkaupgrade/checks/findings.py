"""Rules and their results.

A rule is a function that takes a situation and yields findings. A rule that yields nothing has passed.

``kafkaupgrade`` defines the term *situation*.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import partial
from typing import NamedTuple

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.diagnosis.blocker_report import Blocker
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, UnknownFactError, collect_until_unknown
from kafkaupgrade.text.phrases import capitalize

STATIC_CONFIGS = "the static configs"
"""The subject of a finding about a node whose static configs are unknown as a whole."""
_JSON_TOPICS_MAX = 100


class Severity(StrEnum):
    """How a finding affects the verdict."""

    BLOCKER = "blocker"
    """Kafka rejects the upgrade, or a node does not survive it."""
    HAZARD = "hazard"
    """An invariant fails although Kafka may accept the upgrade. It blocks, unless the goal only predicts Kafka."""
    WARNING = "warning"
    NOT_CHECKED = "not checked"
    """A fact is unknown, which makes the report incomplete."""
    ASSUMPTION = "assumption"
    """A fact is unknown, but the report assumes that it is in order."""


class Status(StrEnum):
    """The result of a single rule."""

    PASSED = "passed"
    FAILED = "failed"
    NOT_CHECKED = "not checked"


class OutageKind(StrEnum):
    """What an outage affects: the quorum's leader, a partition's leader, or a partition's writes with acks=all."""

    QUORUM = "quorum"
    OFFLINE = "offline"
    UNDER_MIN_ISR = "under-min-isr"


class Outage(NamedTuple):
    """A loss of availability while the node ``node_id`` is stopped, or at present if ``node_id`` is ``None``.

    An outage is ``unavoidable`` if it would also occur with every voter and replica running and in sync. If several
    nodes are stopped together, ``node_id`` is the lowest, and the outage is unavoidable only if one alone causes it.
    """

    node_id: int | None
    kind: OutageKind
    unavoidable: bool
    topics: tuple[str, ...] = ()

    def as_json(self) -> dict[str, object]:
        """Return the outage as a JSON object."""
        fields = {"nodeId": self.node_id, "kind": str(self.kind), "unavoidable": self.unavoidable}
        return {**fields, **list_topics_json(self.topics)}


def list_topics_json(topics: Sequence[str]) -> dict[str, object]:
    """Return the JSON fields for a list of topics: a truncated list of their names, and their total count."""
    return {"topics": list(topics[:_JSON_TOPICS_MAX]), "topicCount": len(topics)}


@dataclass(frozen=True, slots=True)
class Finding:
    """A single observation of a rule.

    ``text`` is a sentence. If ``unknown`` is set, ``text`` instead names the fact that is unknown.
    """

    severity: Severity
    text: str
    advice: Advice | None = None
    node_ids: tuple[int, ...] = ()
    unknown: Unknown | None = None
    outage: Outage | None = None
    obstacles: tuple[Blocker, ...] = ()
    """The rejections and invalid configs that the finding summarizes."""
    needs_operator: bool = False
    """Whether no step can resolve the finding, because only the operator can decide how."""
    rule: str = ""
    """The name of the rule, which `Rule.apply` fills in."""
    topics: tuple[str, ...] = ()
    """All topics that the finding concerns, if it has no ``outage``. The text names only the first few."""
    is_lasting: bool = False
    """Whether it fails a gate however long the gate waits."""
    is_choice: bool = False
    """Whether the operator must choose between heeding and accepting this finding. The plan assumes the latter."""
    is_for_manual_work: bool = False
    """Whether only an operator who runs the plan's commands by hand needs this warning. ``apply`` does not print it."""
    source: str = ""
    """Where to read more than the rule's own source says, such as a KIP. ``--verbose`` shows it."""
    notice: str = ""
    """The name of the upgrade note that it reports, since all notes share one rule."""

    @property
    def is_violation(self) -> bool:
        """Whether the finding is a blocker or a hazard."""
        return self.severity in (Severity.BLOCKER, Severity.HAZARD)

    def is_from(self, *rules: Rule) -> bool:
        """Return whether one of these rules has yielded the finding."""
        return any(self.rule == rule.name for rule in rules)

    @property
    def scope(self) -> frozenset[object]:
        """The keys of the topics or nodes that the finding concerns.

        The simulation compares scopes, since a step that only narrows a finding has not caused that finding.
        """
        if self.outage is not None and self.outage.topics:
            return frozenset((self.rule, self.outage.kind, topic) for topic in self.outage.topics)
        if not self.node_ids:
            return frozenset([(self.rule, None)])
        return frozenset((self.rule, node_id) for node_id in self.node_ids)


def report_unknown(subject: str, unknown: Unknown, *node_ids: int, hazard_depends: bool = True) -> Finding:
    """Build the finding for an unknown fact.

    The fact is reported as not checked. It is only an assumption if no read failed, and no hazard depends on it.
    """
    severity = Severity.NOT_CHECKED
    if unknown.inherent and not hazard_depends:
        severity = Severity.ASSUMPTION
    return Finding(severity, subject, node_ids=node_ids, unknown=unknown)


def warn_of_unknown(subject: str, reasons: Mapping[int, Unknown]) -> Iterator[Finding]:
    """Yield a warning for each distinct reason why a fact of these nodes is unknown.

    This is for facts without which ``check`` and ``ok-to-stop`` are complete, so that they need no further permission.
    """
    ids_by_reason: dict[str, list[int]] = {}
    for node_id, unknown in reasons.items():
        ids_by_reason.setdefault(unknown.reason, []).append(node_id)
    for reason, node_ids in ids_by_reason.items():
        text = f"Could not read {subject} of {format_names('node', node_ids)}: {reason}."
        yield Finding(Severity.WARNING, text, node_ids=tuple(node_ids))


def merge_by_node(findings: Iterable[tuple[int, Finding]]) -> Iterator[Finding]:
    """Merge the equal findings of several nodes, and begin each sentence with those nodes."""
    ids_by_finding: dict[Finding, list[int]] = {}
    for node_id, finding in dict.fromkeys(findings):
        ids_by_finding.setdefault(finding, []).append(node_id)
    for finding, node_ids in ids_by_finding.items():
        nodes = capitalize(format_names("node", node_ids))
        text = finding.text if finding.unknown is not None else f"{nodes}: {finding.text}"
        yield replace(finding, text=text, node_ids=tuple(node_ids))


def report_needed_fact(error: UnknownFactError) -> Finding:
    """Build the finding for an unknown fact that has stopped a rule or a plan."""
    return report_unknown(error.subject, error.unknown)


def report_unknown_setting(name: str, unknown: Unknown, member: Member, *, hazard_depends: bool = False) -> Finding:
    """Build the finding for an unknown setting that a rule needs.

    A configuration that is unknown as a whole, or that lacks the setting, may be assumed to be in order. That is never
    assumed of a configuration that has the setting but hides its value, as a placeholder does.
    """
    configs = (member.config.current, member.config.next)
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
        """Run the rule on the situation.

        If the rule needs an unknown fact, it ends with a finding about that fact, and its earlier findings are kept.
        """
        findings = collect_until_unknown(partial(self.function, situation), report_needed_fact)
        return RuleResult(self, tuple(replace(finding, rule=self.name) for finding in findings))


class RuleResult(NamedTuple):
    """A rule together with the findings that it yielded."""

    rule: Rule
    findings: tuple[Finding, ...]

    @property
    def status(self) -> Status:
        """The status of the rule, in which a violation takes precedence over an unchecked fact."""
        if any(finding.is_violation for finding in self.findings):
            return Status.FAILED
        if any(finding.severity is Severity.NOT_CHECKED for finding in self.findings):
            return Status.NOT_CHECKED
        return Status.PASSED


def chain_findings(results: Iterable[RuleResult]) -> Iterator[Finding]:
    """Yield the findings of all results in order."""
    for result in results:
        yield from result.findings


def rule(*, source: str) -> Callable[[Callable[[Situation], Iterable[Finding]]], Rule]:
    """Return a decorator that turns a function into a `Rule`.

    The function's name becomes the name of the rule, and its docstring becomes the reason. Both appear in the JSON
    report and in the documentation.
    """

    def define(function: Callable[[Situation], Iterable[Finding]]) -> Rule:
        reason = " ".join((inspect.getdoc(function) or "").split())
        return Rule(function.__name__, reason, source, function)

    return define
