"""The HTML report: a row per request, and a column per fault.

The page is one file without scripts. Each cell links to the details of its case, which are hidden until then.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator, Mapping
from html import escape
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from kafkaupgrade.text.wording import format_count
from mockcontroller.failure_points.cases.outcomes import DELIVERY_OUTCOMES, MEANINGS, SHARED_OUTCOMES, Outcome
from mockcontroller.failure_points.process.client_output import label_last_lines, strip_control_codes
from mockcontroller.failure_points.report.results import OFFLINE, OFFLINE_MEANING, describe_result

if TYPE_CHECKING:
    from mockcontroller.embedded.json_views import RequestShape
    from mockcontroller.failure_points.report.results import Report, Result

_SHARED_STYLE = Path(__file__).parents[2] / "control" / "page" / "page.css"
"""The style sheet of the live page."""

_STYLE = """
main:not([hidden]) { display: block; }
main > section { margin-top: 1rem; }
.case { display: none; }
.case:target { display: block; }
.badge { border: 1px solid; border-radius: .3rem; font: 600 .9rem system-ui; padding: 0 .4rem; white-space: nowrap; }
.passed { border-color: transparent; color: var(--good); }
.untested { border-color: transparent; color: GrayText; }
.minor { border-style: dashed; color: var(--warning); }
.major { color: var(--bad); }
.critical { background: var(--bad); border-color: var(--bad); color: Canvas; }
#legend { font-size: .9em; }
pre { margin: .3rem 0; overflow-x: auto; white-space: pre-wrap; }
"""

_SEVERITIES = {
    Outcome.SAME: "passed",
    Outcome.CLEAN_FAILURE: "minor",
    Outcome.FALSE_FAILURE: "major",
    Outcome.HUNG: "major",
    Outcome.HALF_DONE: "critical",
    Outcome.FALSE_SUCCESS: "critical",
    Outcome.WRONG_OUTPUT: "critical",
    Outcome.FAILED: "major",
    Outcome.DUPLICATED: "major",
    Outcome.REORDERED: "major",
    Outcome.UNEXPECTED: "critical",
    Outcome.LOST: "critical",
    Outcome.NOT_MET: "untested",
}


class _LegendEntry(NamedTuple):
    label: str
    severity: str
    meaning: str


def write_page(report: Report, path: str | PathLike[str], title: str, commands: Mapping[str, str]) -> None:
    """Write the report. ``commands`` has the command that reproduces each case, by its name."""
    counts = Counter(map(_get_severity, report.results))
    counts["not run"] = len(report.not_run)
    labels = [*dict.fromkeys(_SEVERITIES.values()), "not run"]
    totals = ", ".join(f"{counts[label]} {label}" for label in labels if counts[label])
    if report.risks:
        totals += f", {format_count(len(report.risks), 'risk')}"
    risks = "".join(f'<p class="{"bad" if risk.fails else "warning"}">{escape(str(risk))}</p>' for risk in report.risks)
    notes = "".join(f'<p class="warning">{escape(note)}</p>' for note in (report.error, *report.notes) if note)
    coverage = "".join(f"<p>{escape(line)}</p>" for line in report.coverage_lines)
    selection_style = "".join(
        f"main:has(> #case-{case_index}:target) #cell-{case_index} "
        "{ outline: 3px solid CanvasText; outline-offset: 1px; }\n"
        for case_index in range(len(report.results))
    )
    cases = "".join(
        _render_case(case_index, result, commands[result.name]) for case_index, result in enumerate(report.results)
    )
    text = f"""<!doctype html>
<html lang="en">
<head>
  <meta charset="utf-8">
  <meta name="viewport" content="width=device-width, initial-scale=1">
  <title>{escape(title)}</title>
  <style>{_SHARED_STYLE.read_text("utf-8")}{_STYLE}{selection_style}</style>
</head>
<body>
<header><h1>Every fault at every request</h1></header>
<main>
  <p><code>{escape(title)}</code></p>
  <p>{len(report.results)} cases in {report.seconds:.1f} s: {totals}. Select a result for its details.</p>
  {risks}{notes}{coverage}
  {"".join(_render_tables(report))}
  {_render_legend(report)}
  {cases}
</main>
</body>
</html>
"""
    Path(path).write_text(text, encoding="utf-8", errors="replace")


def _render_tables(report: Report) -> Iterator[str]:
    """Yield the table of the cases with one fault, and that of the cases with two."""
    links = {result.name: _render_link(case_index, result) for case_index, result in enumerate(report.results)}
    singles = {result.case[0].headings: links[result.name] for result in report.results if len(result.case) == 1}
    faults = list(dict.fromkeys(fault for _, fault in singles))
    if singles:
        headings = "".join(f"<th>{escape(heading)}</th>" for heading in ("request", *faults))
        rows = ""
        for point in dict.fromkeys(point for point, _ in singles):
            row_links = [singles.get((point, fault), "") for fault in faults]
            cells = "".join(f"<td>{link}</td>" for link in row_links)
            rows += f"<tr><td>{escape(point)}</td>{cells}</tr>"
        yield f'<section><table id="points"><tr>{headings}</tr>{rows}</table></section>'
    pairs = [result for result in report.results if len(result.case) > 1]
    if pairs:
        rows = "".join(f"<tr><td>{escape(pair.name)}</td><td>{links[pair.name]}</td></tr>" for pair in pairs)
        yield f'<section><table id="pairs"><tr><th>two faults</th><th>result</th></tr>{rows}</table></section>'


def _list_legend_entries(report: Report) -> list[_LegendEntry]:
    """Return the results that can occur. An outcome that may pass has a second entry, after "ok"."""
    entries = {
        outcome: _LegendEntry(outcome.shown, severity, MEANINGS[outcome]) for outcome, severity in _SEVERITIES.items()
    }
    ok = entries.pop(Outcome.SAME)
    if report.record_count is not None:
        allowed = _LegendEntry(Outcome.DUPLICATED.shown, "passed", "its output has duplicates, which are allowed")
        outcomes = (*SHARED_OUTCOMES, *DELIVERY_OUTCOMES)
        return [ok, allowed, *(entry for outcome, entry in entries.items() if outcome in outcomes)]
    passing_failure = _LegendEntry(
        Outcome.CLEAN_FAILURE.shown,
        severity="passed",
        meaning="it failed and changed nothing, and a retry could not help",
    )
    others = [entry for outcome, entry in entries.items() if outcome not in DELIVERY_OUTCOMES]
    return [ok, passing_failure, *others, _LegendEntry(OFFLINE, severity="untested", meaning=OFFLINE_MEANING)]


def _render_legend(report: Report) -> str:
    entries = _list_legend_entries(report)
    rows = "".join(
        f'<tr><td><span class="badge {severity}">{label}</span></td><td>{severity}</td><td>{meaning}</td></tr>'
        for label, severity, meaning in entries
    )
    note = "<small>2/3 means that 2 of 3 runs failed</small>"
    header = "<tr><th>result</th><th>severity</th><th>what the client did</th></tr>"
    return f'<section><h2>Legend {note}</h2><table id="legend">{header}{rows}</table></section>'


def _get_severity(result: Result) -> str:
    if not result.is_counted:
        return "untested"
    return "passed" if result.right else _SEVERITIES[result.outcome]


def _render_link(case_index: int, result: Result) -> str:
    severity = _get_severity(result)
    return f'<a id="cell-{case_index}" class="badge {severity}" href="#case-{case_index}">{result.shown}</a>'


def _render_case(case_index: int, result: Result, command: str) -> str:
    start_time = 0.0
    if result.requests:
        start_time = result.requests[0].get("time") or 0.0
    requests = "".join(_render_request(request, start_time) for request in result.requests) or "<li>none</li>"
    output = escape(strip_control_codes(result.output).strip())
    full_output = f"<details><summary>Full output</summary><pre>{output}</pre></details>" if output else ""
    evidence = "\n".join((*result.difference, *label_last_lines(result.output), *result.explanation))
    severity = _get_severity(result)
    return f"""
  <section class="case" id="case-{case_index}">
    <h2>{escape(result.name)}</h2>
    <p><span class="badge {severity}">{severity}</span> {escape(describe_result(result))}</p>
    <pre>{escape(evidence)}</pre>
    {full_output}
    <h3>To reproduce</h3>
    <pre>{escape(command)}</pre>
    <h3>Requests</h3>
    <ol class="requests">{requests}</ol>
  </section>"""


def _render_request(request: RequestShape, start_time: float) -> str:
    errors = request.get("errors")
    if errors is None:
        style = "warning"
        outcome = "no response"
    elif errors:
        style = "bad"
        outcome = ", ".join(f"{name} ({code})" for name, code in errors.items())
    else:
        style = "good"
        outcome = "NONE (0)"
    arrival_time = request.get("time") or start_time
    duration = request.get("duration_ms")
    columns = (
        ("muted", f"+{arrival_time - start_time:.3f} s"),
        ("api", f"{request['api']} v{request['version']}"),
        ("duration", "" if duration is None else f"{duration:.1f} ms"),
        (f"outcome {style}", outcome),
        ("muted", f"node {request['node']}"),
    )
    summary = " ".join(f'<span class="{css_class}">{escape(text)}</span>' for css_class, text in columns)
    body = escape(json.dumps(request["body"], indent=2))
    return f"<li><details><summary>{summary}</summary><pre>{body}</pre></details></li>"
