"""Renders an assessment as text or Markdown. All decisions are made by the earlier stages.

``kafkaupgrade`` defines the terms *assessment* and *situation*.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.tools.runner import visible
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rendering import ticket
from kafkaupgrade.rendering.finding_items import build_item, build_not_checked_section, list_assumptions
from kafkaupgrade.rendering.headlines import describe_readiness, describe_verdict
from kafkaupgrade.rendering.node_table import build_node_rows
from kafkaupgrade.rendering.step_items import format_steps
from kafkaupgrade.text import document
from kafkaupgrade.text.document import Item, Section

_STOP_CAUTION = "This check takes no lock: stop one node at a time, and ask again before the next."
_GROUP_STOP_CAUTION = "This check takes no lock: stop no other node, and ask again before the next stop."


def render_text(assessment: Assessment, *, verbose: bool = False, width: int | None = None) -> str:
    """Render the report as plain text. ``verbose`` adds the assumptions and sources of a check or plan.

    ``width`` wraps all prose at that column, as for a terminal. Without it, the verdict is always one line.
    """
    return "\n".join(iter_text_lines(assessment, verbose=verbose, width=width))


def render_markdown(assessment: Assessment, *, verbose: bool = False) -> str:
    """Render the report as Markdown, for example for a ticket."""
    return "\n".join(iter_markdown_lines(assessment, verbose=verbose))


def iter_text_lines(assessment: Assessment, *, verbose: bool = False, width: int | None = None) -> Iterator[str]:
    """Yield the lines of the plain text report."""
    # The control port returns these lines for a prediction, and its clients get one finding per line.
    default_width = None if assessment.situation.goal.predicts_kafka else document.WIDTH
    body_width = width or default_width
    headline, *remarks = _list_header_lines(assessment, verbose=verbose)
    yield from document.wrap_paragraph(headline, width)
    for remark in remarks:
        yield from document.wrap_paragraph(visible(remark), body_width)
    yield from document.render_text(build_sections(assessment, verbose=verbose), body_width)


def iter_markdown_lines(assessment: Assessment, *, verbose: bool = False) -> Iterator[str]:
    """Yield the lines of the Markdown report."""
    headline, *remarks = _list_header_lines(assessment, verbose=verbose)
    yield f"**{document.escape_markdown(headline)}**"
    for remark in remarks:
        yield ""
        yield document.escape_markdown(visible(remark))
    yield from document.render_markdown(build_sections(assessment, verbose=verbose))


def _is_ticket(assessment: Assessment) -> bool:
    """Return whether the report is about beginning a plan. Gates and predictions are about what blocks right now."""
    return not assessment.situation.is_gate and not assessment.situation.goal.predicts_kafka


def _list_header_lines(assessment: Assessment, *, verbose: bool) -> list[str]:
    """Return the lines before the first section, beginning with the verdict."""
    cluster_id = assessment.situation.facts.cluster_id
    if isinstance(cluster_id, Unknown):
        identity = f"Cluster ID: unverified, since {cluster_id.reason}."
    else:
        identity = f"Cluster ID: {cluster_id or '(empty)'}"
    if _is_ticket(assessment):
        return [describe_readiness(assessment), identity, *ticket.list_remarks(assessment, verbose=verbose)]

    lines = [describe_verdict(assessment), identity]
    stopped_ids = assessment.situation.stopped_ids
    if stopped_ids and assessment.outcome is Outcome.PASSED:
        lines.append(_STOP_CAUTION if len(stopped_ids) == 1 else _GROUP_STOP_CAUTION)
    return lines


def build_sections(assessment: Assessment, *, verbose: bool = False) -> list[Section]:
    """Build the sections that follow the verdict and the cluster id. Empty sections are left out."""
    if _is_ticket(assessment):
        sections = ticket.build_sections(assessment, verbose=verbose)
    else:
        sections = _build_blocker_sections(assessment)
    return [section for section in sections if section.items or section.rows]


def _build_blocker_sections(assessment: Assessment) -> list[Section]:
    situation = assessment.situation
    node_rows = [] if situation.is_gate else build_node_rows(situation)
    sections = [
        Section("Nodes", rows=node_rows),
        Section("Blockers", [build_item(finding) for finding in assessment.blockers], numbered=True),
        Section("Warnings", [build_item(finding) for finding in assessment.warnings]),
        build_not_checked_section(assessment),
        Section("Assumed", [Item(line) for line in list_assumptions(assessment)]),
    ]
    if assessment.steps is not None:
        sections.append(format_steps(assessment.steps))
    elif not situation.is_gate and (assessment.blockers or assessment.warnings):
        sections.append(Section("Steps", [Item("Add --plan for the commands, in a safe order.")]))
    return sections
