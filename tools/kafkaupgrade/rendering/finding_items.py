"""Words the findings, for every layout and for JSON."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from kafkaproto.common.wording import format_names
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks.findings import Finding, Severity
from kafkaupgrade.text.acl_caution import add_acl_caution
from kafkaupgrade.text.document import Item, Section
from kafkaupgrade.text.phrases import capitalize


def build_item(finding: Finding) -> Item:
    advice = finding.advice
    if advice is None:
        return Item(finding.text)
    if not advice.text:
        return Item(finding.text, advice.commands)
    ending = ":" if advice.commands else "."
    return Item(f"{finding.text} {capitalize(advice.text)}{ending}", advice.commands)


def describe_finding(finding: Finding) -> str:
    """Describe the finding in one line, including its advice and commands."""
    item = build_item(finding)
    commands = "; ".join(item.commands)
    return f"{item.text} {commands}".rstrip()


def list_not_checked(assessment: Assessment) -> list[str]:
    """Return the lines that say what could not be checked, and why."""
    findings = assessment.select(Severity.NOT_CHECKED)
    lines = [f"{capitalize(subjects)}: {reason}." for subjects, reason in _group_by_reason(findings)]
    lines += [finding.text for finding in findings if finding.unknown is None]
    return lines


def build_not_checked_section(assessment: Assessment) -> Section:
    gaps = [Item(line) for line in list_not_checked(assessment)]
    return Section("Not checked", add_acl_caution(gaps))


def list_assumptions(assessment: Assessment) -> list[str]:
    """Return the lines that say what was assumed.

    A fact that one rule assumes and another rule could not check is left out, since it counts as not checked.
    """
    unchecked_keys: set[object] = set()
    for finding in assessment.select(Severity.NOT_CHECKED):
        unchecked_keys |= _identify_unknown(finding)
    assumptions = [
        finding
        for finding in assessment.select(Severity.ASSUMPTION)
        if not _identify_unknown(finding) <= unchecked_keys
    ]

    lines: list[str] = []
    if not assessment.situation.is_gate:
        lines.extend(assessment.situation.facts.assumptions)
    for subjects, reason in _group_by_reason(assumptions):
        lines.append(f"Did not check {subjects}: {reason}.")
    return lines


def _identify_unknown(finding: Finding) -> set[object]:
    """Return one key for each node whose unknown fact the finding reports, or a single key if it names no node."""
    if not finding.node_ids:
        return {(finding.unknown, None)}
    return {(finding.unknown, node_id) for node_id in finding.node_ids}


def _group_by_reason(findings: Iterable[Finding]) -> Iterator[tuple[str, str]]:
    """Yield pairs of a phrase that lists unknown facts, and the reason that those facts share.

    One missing permission or connection hides many facts, which should take only one line.
    """
    subjects_by_reason: dict[str, dict[str, set[int]]] = {}
    for finding in findings:
        if finding.unknown is not None:
            ids_by_subject = subjects_by_reason.setdefault(finding.unknown.reason, {})
            ids_by_subject.setdefault(finding.text, set()).update(finding.node_ids)

    for reason, ids_by_subject in subjects_by_reason.items():
        yield _join_subjects(ids_by_subject), reason


def _join_subjects(ids_by_subject: dict[str, set[int]]) -> str:
    """Join the subjects into a phrase such as ``the state, the release of nodes 1, 2; the partitions``."""
    subjects_by_ids: dict[tuple[int, ...], list[str]] = {}
    for subject, node_ids in ids_by_subject.items():
        subjects_by_ids.setdefault(tuple(sorted(node_ids)), []).append(subject)

    phrases = []
    for sorted_ids, subjects in subjects_by_ids.items():
        phrase = ", ".join(subjects)
        if sorted_ids:
            phrase += f" of {format_names('node', sorted_ids)}"
        phrases.append(phrase)
    return "; ".join(phrases)
