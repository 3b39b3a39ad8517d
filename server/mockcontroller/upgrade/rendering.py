"""Renders an assessment as text or Markdown. All decisions are made by the earlier stages.

``mockcontroller.upgrade`` defines the terms *assessment* and *situation*.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kafkaproto.tools.runner import visible
from mockcontroller.upgrade import document
from mockcontroller.upgrade.assessment import Assessment, Outcome
from mockcontroller.upgrade.blocker_report import OBSTACLES_MAX
from mockcontroller.upgrade.document import Item, Section
from mockcontroller.upgrade.findings import Finding, OutageKind, Severity
from mockcontroller.upgrade.node_table import build_node_rows
from mockcontroller.upgrade.rules.partitions import describe_outage
from mockcontroller.upgrade.steps import Step
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import capitalize, format_count, format_metadata_version, format_names

_STOP_CAUTION = "This is no lock: stop one node at a time, and ask again before the next."
_MAX_CONSEQUENCES_PER_STEP = 12
_MAX_TOPICS_PER_CONSEQUENCE = 10


def render_text(assessment: Assessment) -> str:
    """Render the report as plain text, for a terminal."""
    return "\n".join(iter_text_lines(assessment))


def render_markdown(assessment: Assessment) -> str:
    """Render the report as Markdown, for example for a ticket."""
    return "\n".join(iter_markdown_lines(assessment))


def iter_text_lines(assessment: Assessment) -> Iterator[str]:
    """Yield the lines of the plain text report."""
    yield describe_verdict(assessment)
    yield from map(visible, _list_header_lines(assessment))
    yield from document.render_text(build_sections(assessment))


def iter_markdown_lines(assessment: Assessment) -> Iterator[str]:
    """Yield the lines of the Markdown report."""
    yield f"**{document.escape_markdown(describe_verdict(assessment))}**"
    for line in _list_header_lines(assessment):
        yield ""
        yield document.escape_markdown(visible(line))
    yield from document.render_markdown(build_sections(assessment))


def _list_header_lines(assessment: Assessment) -> list[str]:
    """Return the lines between the verdict and the first section."""
    cluster_id = assessment.situation.facts.cluster_id
    if isinstance(cluster_id, Unknown):
        lines = [f"Cluster ID: unverified, since {cluster_id.reason}."]
    else:
        lines = [f"Cluster ID: {cluster_id or '(empty)'}"]
    if assessment.situation.stopped_id is not None and assessment.outcome is Outcome.PASSED:
        lines.append(_STOP_CAUTION)
    return lines


def describe_verdict(assessment: Assessment) -> str:
    """Return the first line of a report, which states the outcome."""
    stopped_id = assessment.situation.stopped_id
    if stopped_id is not None:
        return _describe_stop_verdict(stopped_id, assessment.outcome)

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
    return f"{_describe_subject(assessment)}: {result}"


def _describe_stop_verdict(node_id: int, outcome: Outcome) -> str:
    if outcome is Outcome.PASSED:
        return f"Node {node_id} can be stopped now."
    if outcome is Outcome.BLOCKED:
        return f"Do not stop node {node_id} now."
    return f"Node {node_id} is not known to be safe to stop: the check is incomplete."


def _describe_subject(assessment: Assessment) -> str:
    """Describe the upgrade or downgrade that was checked, or the cluster if the goal has no target."""
    situation = assessment.situation
    if isinstance(situation.facts.levels, Unknown):
        present_version = "an unknown level"
        direction = "Upgrade"
    else:
        present_version = format_metadata_version(situation.level)
        direction = "Downgrade" if situation.is_downgrade else "Upgrade"

    if situation.goal.level is None:
        return f"Cluster at {present_version}"
    return f"{direction} from {present_version} to {format_metadata_version(situation.goal.level)}"


def build_sections(assessment: Assessment) -> list[Section]:
    """Build the sections that follow the verdict and the cluster id. Empty sections are left out."""
    situation = assessment.situation
    is_stop = situation.stopped_id is not None
    node_rows = [] if is_stop else build_node_rows(situation)
    sections = [
        Section("Nodes", rows=node_rows),
        Section("Blockers", [_build_item(finding) for finding in assessment.blockers], numbered=True),
        Section("Warnings", [_build_item(finding) for finding in assessment.warnings]),
        Section("Not checked", [Item(line) for line in list_not_checked(assessment)]),
        Section("Assumed", [Item(line) for line in list_assumptions(assessment)]),
    ]

    if assessment.steps is not None:
        sections.append(format_steps(assessment.steps))
    elif not is_stop and (assessment.blockers or assessment.warnings):
        instruction = "Add --plan" if situation.goal.predicts_kafka else "Run kafka-upgrade plan"
        sections.append(Section("Steps", [Item(f"{instruction} for the commands, in a safe order.")]))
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
    """Describe the finding in one line, including its advice and commands."""
    item = _build_item(finding)
    commands = "; ".join(item.commands)
    return f"{item.text} {commands}".rstrip()


def list_not_checked(assessment: Assessment) -> list[str]:
    """Return the lines that say what could not be checked, and why."""
    findings = assessment.select(Severity.NOT_CHECKED)
    lines = [f"{capitalize(subjects)}: {reason}." for subjects, reason in _group_by_reason(findings)]
    lines += [finding.text for finding in findings if finding.unknown is None]
    return lines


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
    if assessment.situation.stopped_id is None:
        lines.extend(assessment.situation.facts.assumptions)
    for subjects, reason in _group_by_reason(assumptions):
        lines.append(f"Not seen, but taken to be in order: {subjects} ({reason}).")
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


def format_steps(steps: Sequence[Step]) -> Section:
    """Build the section of a report that lists the steps."""
    if not steps:
        return Section("Steps", [Item("There is no step to take.")])
    return Section("Steps", [_build_step_item(step) for step in steps], numbered=True)


def _build_step_item(step: Step) -> Item:
    text = step.about if step.has_way_back else f"IRREVERSIBLE: {step.about}"
    stop_checks = [restart.ok_to_stop for restart in step.restarts if restart.ok_to_stop is not None]
    text += _describe_restart_safety(step, has_stop_checks=bool(stop_checks))
    if step.needs_decision:
        return Item(f"FIRST: {text}", step.instructions)

    if step.obstacles:
        reasons = dict.fromkeys(blocker.found.reason for blocker in step.obstacles)
        text += f" STILL BLOCKED: {'; '.join(reasons)}."
    if step.is_safe is None:
        text += ' NOT VERIFIED: see "Not checked".'

    commands = [step.command] if step.command else [*step.instructions, *stop_checks]
    if step.dry_run is not None:
        text += (
            " First repeat the dry run until it succeeds: the restarted nodes must have registered again."
            " If it keeps failing, make a new plan."
        )
        commands.insert(0, step.dry_run)
    return Item(text, commands, details=[*step.effects, *_list_consequences(step)])


def _describe_restart_safety(step: Step, *, has_stop_checks: bool) -> str:
    """Return the sentences on how to stop the step's nodes safely, each with a leading space."""
    text = ""
    if has_stop_checks:
        text += " Stop each node only after its command below has succeeded."

    violations = [finding for finding in step.findings if finding.is_violation]
    # During a restart, a violation that is not an outage comes from the rules about starting a node.
    if step.restarts and any(finding.outage is None for finding in violations):
        text += " Do not take this step: a node would not start again, which ok-to-stop does not check."
    elif has_stop_checks and violations:
        text += (
            " Where that is NOT SAFE, it never will: run it without --wait, and go on only if you accept each blocker."
        )
    return text


def _list_consequences(step: Step) -> list[str]:
    """Return one line for each distinct violation and outage of the step, with the violations first."""
    violations = [finding for finding in step.findings if finding.is_violation]
    other_outages = [finding for finding in step.findings if not finding.is_violation and finding.outage is not None]
    lines = [f"NOT SAFE: {_describe_consequence(finding)}" for finding in violations]
    lines += [_describe_consequence(finding) for finding in other_outages]
    lines = list(dict.fromkeys(lines))

    omitted_count = len(lines) - _MAX_CONSEQUENCES_PER_STEP
    if omitted_count <= 0:
        return lines
    return [*lines[:_MAX_CONSEQUENCES_PER_STEP], f"{omitted_count} more; ok-to-stop names those of each node."]


def _describe_consequence(finding: Finding) -> str:
    """Return the finding's text, with a shorter list of topics if it is a partition outage during a stop."""
    outage = finding.outage
    if outage is None or outage.kind is OutageKind.QUORUM or outage.node_id is None:
        return finding.text
    return describe_outage(outage, f"while node {outage.node_id} is stopped", limit=_MAX_TOPICS_PER_CONSEQUENCE)
