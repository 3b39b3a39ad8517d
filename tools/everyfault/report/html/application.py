"""The HTML report on an application.

The first wrong case of each cause is always visible, and the details of other cases are collapsed.
"""

from __future__ import annotations

from collections.abc import Iterable
from html import escape
from typing import TYPE_CHECKING

from everyfault.process.client_output import strip_control_codes
from everyfault.report.cause_groups import CauseGroup, describe_further_case, group_by_cause
from everyfault.report.headline import Tone, explain_case, label_result, qualify_verdict
from everyfault.report.html.chart import render_chart
from everyfault.report.html.run_details import render_output, render_requests
from everyfault.report.reruns import RERUN_ADVICE, format_case_options
from everyfault.report.results import Report, Result, split_cause
from everyfault.report.sentences import describe_result
from kafkaproto.common.wording import format_count

if TYPE_CHECKING:
    from everyfault.cases.risks import Risk


def render_application_report(report: Report) -> str:
    """Return the HTML below the headline: any error, the wrong cases, the risks, all cases, warnings and coverage."""
    groups = group_by_cause(report)
    anchors = {
        result.name: f"cause-{number}"
        for number, group in enumerate(groups, start=1)
        for result in (group.first, *group.further)
    }
    items = []
    for result in report.results:
        summary = _render_summary(result, report)
        if result.right:
            items.append(f"<li><details><summary>{summary}</summary>{_render_run(result)}</details></li>")
        else:
            items.append(f'<li><a href="#{anchors[result.name]}">{summary}</a></li>')
    sections = {
        "Error": _render_lines((report.error or "").splitlines()),
        "Wrong cases": "".join(_render_group(group, anchors[group.first.name]) for group in groups),
        "Risks": "".join(map(_render_risk, report.risks)),
        "Cases": f'<ul id="cases">{"".join(items)}</ul>' if items else "",
        "Warnings": _render_list(report.notes),
        "Coverage": _render_coverage(report),
    }
    qualification = strip_control_codes(" ".join(qualify_verdict(report)))
    body = "\n".join(f"<h2>{title}</h2>{content}" for title, content in sections.items() if content)
    return f"<p>{escape(qualification)}</p>{body}<p>{escape(report.format_totals())}</p>"


def _render_coverage(report: Report) -> str:
    """Return the HTML for what the trial has covered, with a collapsed list of everything that was not tried."""
    coverage = report.coverage
    if coverage is None:
        return ""
    omissions = [] if report.wrong else [f"not tried: {line}" for line in coverage.omissions]
    folded = f'<details class="more"><summary>All that was not tried</summary>{_render_list(coverage.not_tried)}'
    return f"{_render_list([*coverage.describe_extent(), *omissions])}{folded}</details>"


def _render_summary(result: Result, report: Report) -> str:
    label = label_result(result, report)
    name = f'<code class="name muted">{escape(result.name)}</code>'
    return f'<span class="result {label.tone}">{label.text}</span> {escape(explain_case(result))} {name}'


def _render_group(group: CauseGroup, anchor: str) -> str:
    """Return the card of one cause. It shows its first case in full, and each further case collapsed."""
    first, further = group
    items = "".join(
        f"<li><details><summary><code>{escape(result.name)}</code>: "
        f"{escape(strip_control_codes(describe_further_case(result)))}</summary>"
        f"<p>When {escape(explain_case(result))}</p>"
        f"{'' if split_cause(result) == split_cause(first) else _render_cause(result)}"
        f"{_render_run(result)}</details></li>"
        for result in further
    )
    heading = f"<h4>{format_count(len(further), 'further case')} with the same cause</h4>"
    return f"""
    <section class="wrong" id="{anchor}">
    {_render_cause(first)}
    <h4>When {escape(explain_case(first))}</h4>
    {_render_run(first)}
    {f'{heading}<ul class="further">{items}</ul>' if further else ""}
    </section>"""


def _render_cause(result: Result) -> str:
    cause, advice = split_cause(result)
    paragraph = f"<p><strong>Advice:</strong> {escape(advice)}</p>" if advice else ""
    return f"<h3>Usual cause: {escape(cause)}</h3>{paragraph}"


def _render_run(result: Result) -> str:
    return f"""
    <p><code>{escape(result.name)}</code>: {escape(describe_result(result))}</p>
    {_render_lines(result.difference, "findings")}
    {render_chart(result.events)}
    {_render_lines(result.output_lines, "muted")}
    <p><strong>To reproduce:</strong> {RERUN_ADVICE}</p>
    <pre class="command">{escape(format_case_options(result))}</pre>
    {render_output(result)}
    <details class="more"><summary>Requests around the fault</summary>{render_requests(result)}</details>"""


def _render_risk(risk: Risk) -> str:
    tone = Tone.BAD if risk.fails else Tone.WARNING
    return f'<p><strong class="{tone}">{risk.title}:</strong> {escape(risk.text)}</p>'


def _render_lines(lines: Iterable[str], css_class: str = "") -> str:
    text = strip_control_codes("\n".join(lines))
    return f'<pre class="{css_class}">{escape(text)}</pre>' if text else ""


def _render_list(lines: Iterable[str]) -> str:
    items = "".join(f"<li>{escape(line)}</li>" for line in lines)
    return f"<ul>{items}</ul>" if items else ""
