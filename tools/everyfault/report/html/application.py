"""The HTML report on an application, with its sections in the same order as in the text report.

The details of wrong cases are always visible, and the details of other cases are collapsed.
"""

from __future__ import annotations

from collections.abc import Iterable
from html import escape
from typing import TYPE_CHECKING

from everyfault.process.client_output import label_last_lines, strip_control_codes
from everyfault.report.headline import Tone, explain_case, label_result, qualify_verdict
from everyfault.report.html.chart import render_chart
from everyfault.report.html.run_details import render_output, render_requests
from everyfault.report.reruns import RERUN_ADVICE, format_case_options
from everyfault.report.results import Report, Result, describe_result

if TYPE_CHECKING:
    from everyfault.cases.risks import Risk


def render_application_report(report: Report) -> str:
    """Return the HTML below the headline: any error, the wrong cases, the risks, all cases, warnings and coverage."""
    wrong_cases = []
    items = []
    for index, result in enumerate(report.results):
        summary = _render_summary(result, report)
        run = _render_run(result)
        if result.right:
            items.append(f"<li><details><summary>{summary}</summary>{run}</details></li>")
        else:
            heading = f"<h3>When {escape(explain_case(result))}</h3>"
            wrong_cases.append(f'<section class="wrong" id="case-{index}">{heading}{run}</section>')
            items.append(f'<li><a href="#case-{index}">{summary}</a></li>')
    sections = {
        "Error": _render_lines((report.error or "").splitlines()),
        "Wrong cases": "".join(wrong_cases),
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


def _render_run(result: Result) -> str:
    cause = result.delivery.cause if result.delivery is not None else ""
    advice = f"<p><strong>Usual cause:</strong> {escape(cause)}</p>" if cause else ""
    return f"""
    <p><code>{escape(result.name)}</code>: {escape(describe_result(result))}</p>
    {_render_lines(result.difference, "findings")}
    {render_chart(result.events)}
    {advice}
    {_render_lines(label_last_lines(result.output), "muted")}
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
