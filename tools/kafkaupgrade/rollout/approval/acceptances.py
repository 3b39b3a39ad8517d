"""The values of ``--accept``, and which of them a plan needs."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from kafkaproto.common.wording import format_names
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks.findings import Finding, OutageKind
from kafkaupgrade.checks.rule_sets import DEFECT_RULES
from kafkaupgrade.checks.rules.replicas import no_recovery_is_interrupted
from kafkaupgrade.facts.run_options import ACCEPT_FORMS, RECOVERING
from kafkaupgrade.planning.announcements import Announcements, format_announcement
from kafkaupgrade.rollout.actions import Action
from kafkaupgrade.rollout.errors import RolloutError

_INCOMPLETE = "incomplete"
LISTENER = "listener"
VERIFY = "verify"
BEFORE = "before-"
IRREVERSIBLE = "irreversible"
NEW_DIRECTORY = "new-directory"
DATA_LOSS = "data-loss"
OLDER_LOSS = "older-loss"
RESTARTED = "restarted"
_KINDS_WITH_NODES = (NEW_DIRECTORY, DATA_LOSS, OLDER_LOSS, RECOVERING, RESTARTED)
"""These name nodes, so that accepting one node's loss does not let the next node lose its data too."""


class MissingAcceptance(NamedTuple):
    """A value of ``--accept`` that a plan needs, and a sentence on what it would accept."""

    value: str
    reason: str


class Acceptances:
    """What the operator accepts. Raises ``RolloutError`` for an invalid value."""

    def __init__(self, values: Collection[str]) -> None:
        values = [values] if isinstance(values, str) else values
        self._accepts_incomplete = _INCOMPLETE in values
        self._outages: list[str] = []
        self._names: dict[str, set[str]] = {
            kind: set() for kind in ("edit", "change", "risk", LISTENER, VERIFY, *_KINDS_WITH_NODES)
        }
        for value in values:
            kind, _, names = value.partition("=")
            if kind in _KINDS_WITH_NODES and not all(map(str.isdecimal, names.split(","))):
                raise RolloutError(f"--accept {value!r}: expected node ids, as in {kind}=1,2")
            if kind == VERIFY and not all(map(_is_occasion, names.split(","))):
                raise RolloutError(f"--accept {value!r}: expected {BEFORE}NODE, NODE or {IRREVERSIBLE}")
            if kind in self._names and names:
                # Kafka compares the names of listeners in upper case.
                self._names[kind].update((names.upper() if kind == LISTENER else names).split(","))
            elif value == OutageKind.QUORUM or (kind in (OutageKind.OFFLINE, OutageKind.UNDER_MIN_ISR) and names):
                self._outages.append(value)
            elif value != _INCOMPLETE:
                raise RolloutError(f"--accept {value!r}: expected {ACCEPT_FORMS}")

    def includes(self, kind: str, name: object) -> bool:
        """Return whether ``--accept KIND=NAME`` was given."""
        return str(name) in self._names[kind]

    def list_nodes(self, kind: str) -> set[int]:
        """Return the nodes of ``--accept KIND=NODE,...``."""
        return set(map(int, self._names[kind]))

    @property
    def changed_configs(self) -> set[str]:
        """The configs that a node may lose in its restart, or change for the worse."""
        return self._names["change"]

    @property
    def risks(self) -> set[str]:
        """The names of the accepted risks."""
        return self._names["risk"]

    def iter_missing(self, plan: Assessment, actions: Sequence[Action]) -> Iterator[MissingAcceptance]:
        """Yield what the operator has yet to accept."""
        if not self._accepts_incomplete:
            yield from self._iter_unchecked(plan.triage.unchecked)

        announcements = Announcements(self._outages)
        for finding in plan.triage.outages:
            if finding.outage is not None:
                announcements.expand_digests([finding.outage])
                if announcements.find_unannounced(finding.outage) is not None:
                    yield MissingAcceptance(format_announcement(finding.outage), finding.text)

        for finding in list_risks(plan):
            if name_risk(finding) not in self.risks:
                yield MissingAcceptance(f"risk={name_risk(finding)}", finding.text)

        restarted_ids = {action.restart.node_id for action in actions if action.restart is not None}
        for finding in plan.findings:
            if finding.is_from(no_recovery_is_interrupted):
                for node_id in restarted_ids.intersection(finding.node_ids):
                    if not self.includes(RECOVERING, node_id):
                        reason = f"{finding.text} Wait until it serves, since a restart begins its recovery again."
                        yield MissingAcceptance(f"{RECOVERING}={node_id}", reason)

        yield from self._iter_edits("COMMAND must edit the static", [action for action in actions if action.restart])
        yield from self._iter_edits("The run alters the dynamic", [action for action in actions if not action.restart])

    def _iter_unchecked(self, findings: Sequence[Finding]) -> Iterator[MissingAcceptance]:
        """Yield the acceptances of what was not checked. What only a restart can show is a risk of its own."""
        if not all(finding.is_choice for finding in findings):
            yield MissingAcceptance(_INCOMPLETE, 'The report is incomplete: see "Not checked".')
            return
        for name in sorted({name_risk(finding) for finding in findings} - self.risks):
            yield MissingAcceptance(f"risk={name}", 'Only the restart can show what is listed under "Not checked".')

    def _iter_edits(self, subject: str, actions: Sequence[Action]) -> Iterator[MissingAcceptance]:
        names = sorted({name for action in actions for name in action.edited_configs} - self._names["edit"])
        if names:
            yield MissingAcceptance(f"edit={','.join(names)}", f"{subject} {format_names('config', names)}.")


def _is_occasion(text: str) -> bool:
    return text == IRREVERSIBLE or text.removeprefix(BEFORE).isdecimal()


def list_risks(plan: Assessment) -> list[Finding]:
    """Return the findings that ask for the operator's attention, and at which neither a gate nor a step would stop."""
    triage = plan.triage
    problems = [finding for finding in triage.problems if not finding.is_from(*DEFECT_RULES)]
    findings = [*problems, *triage.decisions, *triage.outages]
    return [finding for finding in findings if finding.outage is None and not finding.needs_operator]


def name_risk(finding: Finding) -> str:
    """Return the name by which the operator accepts a risk."""
    return finding.notice or finding.rule
