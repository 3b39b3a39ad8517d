"""A notice about a change in Kafka, and its evaluation for a cluster.

``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import KW_ONLY, dataclass, replace
from enum import Enum, auto
from typing import NamedTuple

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.protocol.releases import is_since
from kafkaupgrade.checks.findings import Finding, Severity
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

NODE = "node"
TOPIC = "topic"


class Role(Enum):
    """The nodes whose binaries bring a change."""

    ANY = auto()
    BROKER = auto()
    CONTROLLER = auto()

    def includes(self, member: Member) -> bool:
        """Return whether the node has this role."""
        if self is Role.BROKER:
            return member.broker is not None
        if self is Role.CONTROLLER:
            return member.controller is not None
        return True


class Evidence(Enum):
    """How much is known about whether a change affects a subject."""

    CERTAIN = auto()
    POSSIBLE = auto()
    """Something suggests it, such as a config that is set but hides its value."""
    UNREAD = auto()
    """Nothing suggests it, but the facts that would were not read."""


class Subject(NamedTuple):
    """Something that a change affects: a noun with a name, or a whole phrase without one."""

    noun: str
    name: str = ""
    evidence: Evidence = Evidence.CERTAIN


class Scope(NamedTuple):
    """The input of a condition: the situation, and the members of the notice's role that get the change."""

    situation: Situation
    members: Sequence[Member]
    role: Role


@dataclass(frozen=True, slots=True)
class Notice:
    """A change that the operator must check. By default, it applies if any node crosses ``release``."""

    release: str
    text: str
    _: KW_ONLY
    source: str = ""
    role: Role = Role.ANY
    only_if: Callable[[Scope], bool] | None = None
    """A condition on the whole cluster."""
    affects: Sequence[Callable[[Scope], Iterable[Subject]]] = ()
    """The conditions that find the subjects to name. If there are any, one of them must find a subject."""
    advice: Callable[[Scope], Advice] | None = None
    is_critical: bool = False
    """Whether data or the quorum is at risk, so that the subjects that could not be read are named too."""
    is_choice: bool = False
    """Whether finding a subject confirms the hazard, so that the operator must avert or accept it."""
    in_all_patches: str | None = None
    """For a change that came with patch releases, which look alike: the first release known to have it throughout."""
    until: str | None = None
    """The first release without the behaviour. If set, the notice applies to each installation of one in between."""
    is_lasting: bool = False
    """Whether it also applies to nodes that already run the release, because other steps than restarts trigger it."""
    level: int | None = None
    """The metadata.version that activates the change. If set, the notice applies to a plan that finalizes it."""
    find_obstacle: Callable[[Scope], Advice | None] | None = None
    """For a change that can make the cluster unusable: returns how to avert that, or ``None`` if it would not."""

    def evaluate(self, situation: Situation) -> Finding | None:
        """Return the finding for this cluster, or ``None`` if the change cannot affect it.

        An unknown fact never raises here, since a notice must not make a report incomplete.
        """
        candidates = filter(self.role.includes, situation.members.values())
        members = [member for member in candidates if self._reaches(situation, member)]
        if not members and not self._may_reach_unseen_brokers(situation):
            return None
        scope = Scope(situation, members, self.role)
        if self.only_if is not None and not self.only_if(scope):
            return None

        subjects = [subject for condition in self.affects for subject in condition(scope)]
        if not self.is_critical:
            subjects = [subject for subject in subjects if subject.evidence is not Evidence.UNREAD]
        if self.affects and not subjects:
            return None

        release = self.release if self.until is None else situation.goal.release
        mark = "CAUTION: " if self.is_critical else ""
        finding = Finding(
            Severity.WARNING,
            f"{release}: {mark}{self.text}{_describe_subjects(situation, subjects)}",
            advice=None if self.advice is None else self.advice(scope),
            node_ids=tuple(sorted({int(subject.name) for subject in subjects if subject.noun == NODE})),
            topics=tuple(subject.name for subject in subjects if subject.noun == TOPIC),
            is_choice=self.is_choice and any(subject.evidence is not Evidence.UNREAD for subject in subjects),
            source=self.source,
        )
        if self.find_obstacle is not None and (remedy := self.find_obstacle(scope)):
            return replace(finding, severity=Severity.HAZARD, advice=remedy, needs_operator=True)
        return finding

    def _reaches(self, situation: Situation, member: Member) -> bool:
        """Return whether the node gets the change, whatever its role."""
        if self.level is not None:
            may_be_below = isinstance(situation.facts.levels, Unknown) or situation.level < self.level
            return may_be_below and self.level <= (situation.goal.level or 0)
        if self.is_lasting:
            next_release = situation.get_next_release(member)
            return isinstance(next_release, Unknown) or is_since(next_release, self.release)

        target = situation.goal.release
        if target is None or not is_since(target, self.release) or not situation.needs_new_binaries(member):
            return False
        if self.until is not None:
            return not is_since(target, self.until)
        return member.predates(self.in_all_patches or self.release)

    def _may_reach_unseen_brokers(self, situation: Situation) -> bool:
        """Return whether the source may hide all brokers, which are then taken to be as old as the controllers."""
        may_hide_brokers = isinstance(situation.facts.log, Unknown) and not situation.broker_members
        if self.role is not Role.BROKER or not may_hide_brokers:
            return False
        return any(self._reaches(situation, member) for member in situation.members.values())


def _describe_subjects(situation: Situation, subjects: Sequence[Subject]) -> str:
    """Return the sentences that name the subjects, each after a space."""
    if len(subjects) > 1 and set(subjects) == {Subject(NODE, str(node_id)) for node_id in situation.members}:
        return " Applies to all nodes."
    certain = [subject for subject in subjects if subject.evidence is Evidence.CERTAIN]
    uncertain = [subject for subject in subjects if subject.evidence is not Evidence.CERTAIN]
    text = ""
    if certain:
        text += f" Applies to {_format_subjects(certain)}."
    if uncertain:
        text += f" Could not read whether it applies to {_format_subjects(uncertain)}."
    return text


def _format_subjects(subjects: Iterable[Subject]) -> str:
    names_by_noun: dict[str, list[str]] = {}
    for subject in subjects:
        names_by_noun.setdefault(subject.noun, []).append(subject.name)
    return " and ".join(format_names(noun, names) if any(names) else noun for noun, names in names_by_noun.items())
