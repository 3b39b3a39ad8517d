"""The render stage: an assessment as text or Markdown. It decides nothing."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kafkaproto.tools.runner import visible
from mockcontroller.upgrade import document
from mockcontroller.upgrade.assessment import Assessment, Outcome
from mockcontroller.upgrade.blockers import OBSTACLES_MAX
from mockcontroller.upgrade.document import Item, Section
from mockcontroller.upgrade.findings import Finding, OutageKind, Severity
from mockcontroller.upgrade.node_table import build_node_rows
from mockcontroller.upgrade.rules.partitions import describe_outage
from mockcontroller.upgrade.steps import Step
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import capitalize, format_count, format_metadata_version, format_names

NO_LOCK = "This is no lock: stop one node at a time, and ask again before the next."
_MAX_OUTAGE_LINES = 12


def render_text(assessment: Assessment) -> str:
    """The report for a terminal."""
    return "\n".join(iter_text_lines(assessment))


def render_markdown(assessment: Assessment) -> str:
    """The report for a ticket."""
    return "\n".join(iter_markdown_lines(assessment))


def iter_text_lines(assessment: Assessment) -> Iterator[str]:
    yield describe_verdict(assessment)
    yield from map(visible, _list_header_lines(assessment))
    yield from document.render_text(build_sections(assessment))


def iter_markdown_lines(assessment: Assessment) -> Iterator[str]:
    yield f"**{document.escape_markdown(describe_verdict(assessment))}**"
    for line in _list_header_lines(assessment):
        yield ""
        yield document.escape_markdown(visible(line))
    yield from document.render_markdown(build_sections(assessment))


def _list_header_lines(assessment: Assessment) -> list[str]:
    cluster_id = assessment.situation.facts.cluster_id
    if isinstance(cluster_id, Unknown):
        lines = [f"Cluster ID: unverified, since {cluster_id.reason}."]
    else:
        lines = [f"Cluster ID: {cluster_id or '(empty)'}"]
    if assessment.situation.stopped_id is not None and assessment.outcome is Outcome.PASSED:
        lines.append(NO_LOCK)
    return lines


def describe_verdict(assessment: Assessment) -> str:
    """The first line of a report."""
    node_id = assessment.situation.stopped_id
    if node_id is not None:
        return {
            Outcome.PASSED: f"Node {node_id} can be stopped now.",
            Outcome.BLOCKED: f"Do not stop node {node_id} now.",
            Outcome.INCOMPLETE: f"Node {node_id} is not known to be safe to stop: the check is incomplete.",
        }[assessment.outcome]
    result = "not blocked"
    if assessment.outcome is Outcome.INCOMPLETE:
        result = "no blocker found, but the check is incomplete"
    elif assessment.outcome is Outcome.BLOCKED:
        result = f"blocked by {format_count(len(assessment.blockers), 'obstacle')}"
        if sum(len(finding.obstacles) for finding in assessment.blockers) >= OBSTACLES_MAX:
            result += " or more"
    if assessment.warnings:
        result += f"; {format_count(len(assessment.warnings), 'warning')}"
    return f"{_describe_subject(assessment)}: {result}"


def _describe_subject(assessment: Assessment) -> str:
    situation = assessment.situation
    present, direction = "an unknown level", "Upgrade"
    if not isinstance(situation.facts.levels, Unknown):
        present = format_metadata_version(situation.level)
        direction = "Downgrade" if situation.is_downgrade else "Upgrade"
    if situation.goal.level is None:
        return f"Cluster at {present}"
    return f"{direction} from {present} to {format_metadata_version(situation.goal.level)}"


def build_sections(assessment: Assessment) -> list[Section]:
    """Everything after the verdict and the cluster id."""
    situation = assessment.situation
    is_stop = situation.stopped_id is not None
    sections = [
        Section("Nodes", rows=() if is_stop else build_node_rows(situation)),
        Section("Blockers", [*map(_build_item, assessment.blockers)], numbered=True),
        Section("Warnings", [*map(_build_item, assessment.warnings)]),
        Section("Not checked", [*map(Item, list_not_checked(assessment))]),
        Section("Assumed", [*map(Item, list_assumptions(assessment))]),
    ]
    if assessment.steps is not None:
        sections.append(format_steps(assessment.steps))
    elif not is_stop and (assessment.blockers or assessment.warnings):
        how = "Add --plan" if situation.goal.predicts_kafka else "Run kafka-upgrade plan"
        sections.append(Section("Steps", [Item(f"{how} for the commands, in a safe order.")]))
    return [section for section in sections if section.items or section.rows]


def _build_item(finding: Finding) -> Item:
    advice = finding.advice
    if advice is None:
        return Item(finding.text)
    if not advice.text:
        return Item(finding.text, advice.commands)
    ending = ":" if advice.commands else "."
    return Item(f"{finding.text} {capitalize(advice.text)}{ending}", advice.commands)


def describe_finding(finding: Finding) -> str:
    """The finding with its advice and commands, as one line."""
    item = _build_item(finding)
    return " ".join([item.text, "; ".join(item.commands)]).rstrip()


def list_not_checked(assessment: Assessment) -> list[str]:
    findings = assessment.select(Severity.NOT_CHECKED)
    lines = [f"{capitalize(subjects)}: {reason}." for subjects, reason in _group_by_reason(findings)]
    return [*lines, *(finding.text for finding in findings if finding.unknown is None)]


def list_assumptions(assessment: Assessment) -> list[str]:
    """A fact that one rule assumes and another could not check counts as not checked."""
    reported = set().union(*map(_identify_unknown, assessment.select(Severity.NOT_CHECKED)))
    assumed = [finding for finding in assessment.select(Severity.ASSUMPTION) if _identify_unknown(finding) - reported]
    lines = [
        f"Not seen, but taken to be in order: {subjects} ({reason})." for subjects, reason in _group_by_reason(assumed)
    ]
    if assessment.situation.stopped_id is not None:
        return lines
    return [*assessment.situation.facts.assumptions, *lines]


def _identify_unknown(finding: Finding) -> set[object]:
    return {(finding.unknown, node_id) for node_id in finding.node_ids or [None]}


def _group_by_reason(findings: Iterable[Finding]) -> Iterator[tuple[str, str]]:
    """One missing permission or connection hides many facts. They share one line."""
    groups: dict[str, dict[str, set[int]]] = {}
    for finding in findings:
        if finding.unknown is not None:
            groups.setdefault(finding.unknown.reason, {}).setdefault(finding.text, set()).update(finding.node_ids)
    for reason, ids_by_subject in groups.items():
        yield _join_subjects(ids_by_subject), reason


def _join_subjects(ids_by_subject: dict[str, set[int]]) -> str:
    subjects_by_ids: dict[tuple[int, ...], list[str]] = {}
    for subject, node_ids in ids_by_subject.items():
        subjects_by_ids.setdefault(tuple(sorted(node_ids)), []).append(subject)
    phrases = []
    for node_ids_of_group, subjects in subjects_by_ids.items():
        phrase = ", ".join(subjects)
        phrases.append(f"{phrase} of {format_names('node', node_ids_of_group)}" if node_ids_of_group else phrase)
    return "; ".join(phrases)


def format_steps(steps: Sequence[Step]) -> Section:
    """The steps as a section of a report."""
    if not steps:
        return Section("Steps", [Item("There is no step to take.")])
    return Section("Steps", [*map(_build_step_item, steps)], numbered=True)


def _build_step_item(step: Step) -> Item:
    text = step.about if step.has_way_back else f"IRREVERSIBLE: {step.about}"
    gates = [restart.ok_to_stop for restart in step.restarts if restart.ok_to_stop is not None]
    if gates:
        text += " Stop each node only after its command below has succeeded."
    violations = [finding for finding in step.findings if finding.is_violation]
    if step.restarts and any(finding.outage is None for finding in violations):
        text += " Do not take this step: a node would not start again, which ok-to-stop does not check."
    elif gates and violations:
        text += (
            " Where that is NOT SAFE, it never will: run it without --wait, and go on only if you accept each blocker."
        )
    if step.needs_decision:
        return Item(f"FIRST: {text}", step.instructions)
    if step.obstacles:
        reasons = dict.fromkeys(blocker.found.reason for blocker in step.obstacles)
        text += f" STILL BLOCKED: {'; '.join(reasons)}."
    if step.is_safe is None:
        text += ' NOT VERIFIED: see "Not checked".'
    commands = [step.command] if step.command else [*step.instructions, *gates]
    if step.dry_run is not None:
        text += (
            " First repeat the dry run until it succeeds: the restarted nodes must have registered again."
            " If it keeps failing, make a new plan."
        )
        commands.insert(0, step.dry_run)
    return Item(text, commands, [*step.effects, *_list_consequences(step)])


def _list_consequences(step: Step) -> list[str]:
    """The step's violations and outages."""
    lines: dict[str, None] = {}
    for finding in sorted(step.findings, key=lambda finding: not finding.is_violation):
        outage = finding.outage
        if outage is None and not finding.is_violation:
            continue
        text = finding.text
        if outage is not None and outage.kind is not OutageKind.QUORUM and outage.node_id is not None:
            text = describe_outage(outage, f"while node {outage.node_id} is stopped", limit=10)
        lines[f"NOT SAFE: {text}" if finding.is_violation else text] = None
    if len(lines) <= _MAX_OUTAGE_LINES:
        return list(lines)
    return [
        *list(lines)[:_MAX_OUTAGE_LINES],
        f"{len(lines) - _MAX_OUTAGE_LINES} more; ok-to-stop names those of each node.",
    ]
