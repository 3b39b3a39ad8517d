"""The layout of ``check`` and ``plan``, which fits a change ticket: what needs attention, and then the steps."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from kafkaproto.common.wording import format_count, format_names
from kafkaproto.kraft.diagnosis.blocker_report import Role
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks.findings import Finding
from kafkaupgrade.checks.patches import choose_patch
from kafkaupgrade.checks.rules.features import kafka_accepts_dry_run, leader_accepts_target
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.planning.steps import Step
from kafkaupgrade.rendering.finding_items import build_item, build_not_checked_section, list_assumptions
from kafkaupgrade.rendering.node_table import build_node_rows
from kafkaupgrade.rendering.step_items import format_steps
from kafkaupgrade.text.document import Item, Section

_PROBLEMS = "Problems"
_DECISIONS = "To decide"
_WORK = "Work to do"
_RUNNING_ROLES = (Role.ACTIVE, Role.VOTER, Role.OBSERVER, Role.BROKER)


def list_remarks(assessment: Assessment, *, verbose: bool) -> list[str]:
    """Return the lines that limit the verdict."""
    remarks = []
    if assessment.steps is None and assessment.triage.work and assessment.situation.goal.updates:
        remarks.append("Do not finalize yet: there is work to do first.")
    if assessment.situation.is_copy:
        remarks.append("Files do not show which nodes are running. A plan's gates check that.")
    if assessment.situation.is_strimzi and assessment.blockers:
        remarks.append("Strimzi may finalize as soon as nothing blocks, so begin with the first step of a plan.")
    assumptions = list_assumptions(assessment)
    if assumptions and not verbose:
        remarks.append(f"--verbose lists {format_count(len(assumptions), 'assumption')}.")
    return remarks


def explain_exit_code(assessment: Assessment) -> str | None:
    """Say why the outcome is blocked, since the verdict may be "ready" all the same. Other outcomes give ``None``."""
    triage = assessment.triage
    sections = {_PROBLEMS: triage.problems, _DECISIONS: triage.decisions, _WORK: triage.work}
    titles = [title for title, findings in sections.items() if any(map(assessment.blocks, findings))]
    if not titles:
        return None
    if titles == [_WORK] and assessment.situation.goal.updates:
        reason = f'you cannot finalize before the items under "{_WORK}" are done'
    else:
        reason = "of the items under " + " and ".join(f'"{title}"' for title in titles)
    return f"The exit code is {assessment.exit_code} because {reason}."


def build_sections(assessment: Assessment, *, verbose: bool) -> list[Section]:
    """Build the sections, of which some may be empty."""
    triage = assessment.triage
    sections = [
        Section(_PROBLEMS, _build_items(triage.problems), numbered=True),
        Section(_DECISIONS, _list_decisions(assessment), numbered=True),
        build_not_checked_section(assessment),
        Section("Announced outages", _build_items(triage.outages)),
        Section("Warnings", _build_items(triage.warnings)),
        Section("Upgrade notes", _build_items(triage.notes)),
        Section("Nodes", rows=build_node_rows(assessment.situation, with_levels=verbose)),
        Section(_WORK, _build_items(triage.work) if verbose else _list_work(assessment)),
        _build_steps(assessment),
    ]
    if verbose:
        sections.append(Section("Assumed", [Item(line) for line in list_assumptions(assessment)]))
        sections.append(Section("Sources", _list_sources(assessment)))
    return sections


def _build_items(findings: Iterable[Finding]) -> list[Item]:
    return [build_item(finding) for finding in findings]


def _list_decisions(assessment: Assessment) -> list[Item]:
    questions = dict.fromkeys(step.open_question for step in assessment.checked_steps if step.open_question)
    items = [*_build_items(assessment.triage.decisions), *map(Item, questions)]
    if assessment.triage.lacks_facts:
        items.append(Item("Supply what was not checked, or accept that it may hide a hazard."))
    return items


def _list_work(assessment: Assessment) -> list[Item]:
    """Say why the steps are needed, without repeating what the listed steps say."""
    situation = assessment.situation
    steps = assessment.steps or ()
    has_whole_plan = bool(steps) and not steps[-1].needs_decision
    items = []
    outdated_ids: set[int] = set()
    for finding in assessment.triage.work:
        if _awaits_binaries(situation, finding):
            outdated_ids.update(finding.node_ids)
        elif has_whole_plan:
            items.append(Item(finding.text))
        else:
            items.append(build_item(finding))
    if outdated_ids and situation.goal.release is not None and not has_whole_plan:
        release = situation.goal.release
        # Strimzi's operator decides the patch release.
        version = release if situation.is_strimzi else choose_patch(situation, release).recommended
        nodes = format_names("node", sorted(outdated_ids))
        items.append(Item(f"Install Kafka {version} on {nodes}, in the order of a plan."))
    return items


def _awaits_binaries(situation: Situation, finding: Finding) -> bool:
    """Return whether the finding only says that running nodes have not been upgraded yet."""
    if not finding.is_from(leader_accepts_target, kafka_accepts_dry_run) or not finding.node_ids:
        return False
    if any(blocker.is_config or blocker.role not in _RUNNING_ROLES for blocker in finding.obstacles):
        return False
    members = [situation.members.get(node_id) for node_id in finding.node_ids]
    return all(member is not None and situation.needs_new_binaries(member) for member in members)


def _build_steps(assessment: Assessment) -> Section:
    if any(finding.needs_operator and finding.advice is None for finding in assessment.triage.problems):
        return Section("Steps", [Item("No step leads to this target.")])
    if assessment.steps is None:
        hint = Item("Run kafka-upgrade plan for the commands, in a safe order.")
        return Section("Steps", [hint] if assessment.checked_steps else [])
    if not assessment.steps and assessment.triage.problems:
        return Section("Steps", [Item("Resolve the problems, and make a new plan.")])
    return format_steps(_shorten_decisions(assessment.steps))


def _shorten_decisions(steps: Sequence[Step]) -> list[Step]:
    """Replace each run of decisions by a reference, since the sections above state them."""
    headline = "Resolve what is listed above, and make a new plan."
    shortened: list[Step] = []
    for step in steps:
        is_listed_above = step.needs_decision and step.findings[0].needs_operator
        if not is_listed_above:
            shortened.append(replace(step, open_question=""))
        elif not shortened or shortened[-1].headline != headline:
            shortened.append(replace(step, headline=headline, instructions=()))
    return shortened


def _list_sources(assessment: Assessment) -> list[Item]:
    """Return the reason and the sources of each rule that has found something."""
    items = []
    for rule, findings in assessment.results:
        if any(finding.unknown is None for finding in findings):
            sources = dict.fromkeys([rule.source, *(finding.source for finding in findings if finding.source)])
            items.append(Item(f"{rule.name}: {rule.reason} Source: {'; '.join(sources)}."))
    return items
