"""Renders an assessment as text or Markdown. All decisions are made by the earlier stages.

``mockcontroller.upgrade`` defines the terms *assessment* and *situation*.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence

from kafkaproto.tools.runner import visible
from mockcontroller.upgrade.assessment import Assessment, Outcome
from mockcontroller.upgrade.checks.blocker_report import OBSTACLES_MAX
from mockcontroller.upgrade.checks.findings import Finding, OutageKind, Severity
from mockcontroller.upgrade.checks.rules.partitions import describe_outage
from mockcontroller.upgrade.checks.rules.voter_lists import successors_are_listed
from mockcontroller.upgrade.facts.unknown import Unknown
from mockcontroller.upgrade.planning.steps import Phase, Step
from mockcontroller.upgrade.rendering.node_table import build_node_rows
from mockcontroller.upgrade.text import document
from mockcontroller.upgrade.text.document import Item, Section
from mockcontroller.upgrade.text.wording import (
    capitalize,
    format_count,
    format_metadata_version,
    format_names,
    format_stop,
)

_STOP_CAUTION = "This check takes no lock: stop one node at a time, and ask again before the next."
_GROUP_STOP_CAUTION = "This check takes no lock: stop no other node, and ask again before the next stop."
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
    stopped_ids = assessment.situation.stopped_ids
    if stopped_ids and assessment.outcome is Outcome.PASSED:
        lines.append(_STOP_CAUTION if len(stopped_ids) == 1 else _GROUP_STOP_CAUTION)
    return lines


def describe_verdict(assessment: Assessment) -> str:
    """Return the first line of a report, which states the outcome."""
    if assessment.situation.stopped_ids:
        return _describe_stop_verdict(assessment.situation.stopped_ids, assessment.outcome)
    if assessment.situation.health is not None:
        return _describe_health_verdict(assessment)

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


def _describe_stop_verdict(node_ids: Collection[int], outcome: Outcome) -> str:
    nodes = format_names("node", sorted(node_ids))
    verb, together = ("is", "") if len(node_ids) == 1 else ("are", " together")
    if outcome is Outcome.PASSED:
        return f"{capitalize(nodes)} can be stopped{together} now."
    if outcome is Outcome.BLOCKED:
        return f"Do not stop {nodes}{together} now."
    return f"{capitalize(nodes)} {verb} not known to be safe to stop{together}: the check is incomplete."


def _describe_health_verdict(assessment: Assessment) -> str:
    if assessment.outcome is Outcome.BLOCKED:
        return "The cluster is not healthy."
    if assessment.outcome is Outcome.INCOMPLETE:
        return "The cluster is not known to be healthy: the check is incomplete."

    verdict = "The cluster is healthy"
    if assessment.select(Severity.ASSUMPTION):
        verdict += " as far as it was seen"
    situation = assessment.situation
    exempt_ids = situation.excused_ids.union(situation.goal.gone - situation.members.keys())
    if exempt_ids:
        verdict += f", apart from {format_names('node', sorted(exempt_ids))}"
    return f"{verdict}."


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
    node_rows = [] if situation.is_gate else build_node_rows(situation)
    sections = [
        Section("Nodes", rows=node_rows),
        Section("Blockers", [_build_item(finding) for finding in assessment.blockers], numbered=True),
        Section("Warnings", [_build_item(finding) for finding in assessment.warnings]),
        Section("Not checked", [Item(line) for line in list_not_checked(assessment)]),
        Section("Assumed", [Item(line) for line in list_assumptions(assessment)]),
    ]

    if assessment.steps is not None:
        sections.append(format_steps(assessment.steps))
    elif not situation.is_gate and (assessment.blockers or assessment.warnings):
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
    if not assessment.situation.is_gate:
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
    text += _describe_restart_safety(step)
    if step.needs_decision:
        return Item(f"FIRST: {text}", step.instructions)

    if step.obstacles:
        reasons = dict.fromkeys(blocker.found.reason for blocker in step.obstacles)
        text += f" STILL BLOCKED: {'; '.join(reasons)}."
    if step.is_safe is None:
        text += ' NOT VERIFIED: see "Not checked".'

    commands = []
    if step.health is not None:
        if step.phase is Phase.FINALIZE:
            text += " Run on the new binaries for a while first, since this is the last point for a rollback."
        text += " Begin only after the first command below has found the cluster healthy."
        commands.append(step.health)
    if step.dry_run is not None:
        text += (
            " Repeat the dry run until it succeeds: the restarted nodes must have registered again."
            " If it keeps failing, make a new plan."
        )
        commands.append(step.dry_run)
    commands += [step.command] if step.command else [*step.instructions, *_list_restart_lines(step)]
    return Item(text, commands, details=[*step.effects, *_list_consequences(step)])


def _list_restart_lines(step: Step) -> list[str]:
    """Return the gates of each restart, around a comment that marks the operator's part."""
    # A node that is down may need another one to become healthy, so all of them start before the first gate.
    starts = [restart for restart in step.restarts if restart.ok_to_stop is None]
    lines: list[str | None] = [f"# start node {start.node_id}" for start in starts]
    for restart in step.restarts:
        if restart.ok_to_stop is not None:
            lines += [restart.ok_to_stop, f"# restart node {restart.node_id}"]
        lines.append(restart.health)
    return [line for line in lines if line is not None]


def _describe_restart_safety(step: Step) -> str:
    """Return the sentences on how to restart the step's nodes safely, each with a leading space."""
    if not step.restarts:
        return ""
    text = (
        " Go on only after each command below has succeeded. If one fails, repair or roll back the node that it names."
    )

    violations = [finding for finding in step.findings if finding.is_violation]
    if any(finding.rule == successors_are_listed.name for finding in violations):
        text += " Correct the voter lists first, and make a new plan: ok-to-stop will reject the leader's stop."
    elif any(finding.outage is None for finding in violations):
        # Any other violation that is not an outage comes from the rules about starting a node.
        text += " Do not take this step: a node would not start again, which ok-to-stop does not check."
    elif violations:
        text += (
            " Where a stop is NOT SAFE, ok-to-stop never succeeds: run it without --wait, and go on only if you accept"
            " each blocker."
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
    return describe_outage(outage, format_stop([outage.node_id]), limit=_MAX_TOPICS_PER_CONSEQUENCE)
