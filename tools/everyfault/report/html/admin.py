"""The report on an admin client: a row per request, and a column per fault.

Each cell links to the details of its case, which are hidden until then.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from html import escape
from typing import NamedTuple

from everyfault.cases.outcomes import MEANINGS, Outcome
from everyfault.process.client_output import label_last_lines
from everyfault.report.html.run_details import render_output, render_requests
from everyfault.report.reruns import RERUN_ADVICE, format_case_options
from everyfault.report.results import OFFLINE, OFFLINE_MEANING, Report, Result
from everyfault.report.sentences import describe_result
from kafkaproto.common.wording import format_count

_SEVERITIES = {
    Outcome.SAME: "passed",
    Outcome.CLEAN_FAILURE: "minor",
    Outcome.FALSE_FAILURE: "major",
    Outcome.HUNG: "major",
    Outcome.HALF_DONE: "critical",
    Outcome.FALSE_SUCCESS: "critical",
    Outcome.WRONG_OUTPUT: "critical",
    Outcome.NOT_MET: "untested",
}


class _LegendEntry(NamedTuple):
    label: str
    severity: str
    meaning: str


def render_admin_report(report: Report) -> str:
    """Return the HTML below the headline: the totals, the result tables, the legend and the details of each case."""
    counts = Counter(map(_get_severity, report.results))
    counts["not run"] = len(report.not_run)
    labels = [*dict.fromkeys(_SEVERITIES.values()), "not run"]
    totals = ", ".join(f"{counts[label]} {label}" for label in labels if counts[label])
    notes = "".join(f'<p class="warning">{escape(note)}</p>' for note in (report.error, *report.notes) if note)
    selection_style = "".join(
        f"main:has(> #case-{case_index}:target) #cell-{case_index} "
        "{ outline: 3px solid CanvasText; outline-offset: 1px; }\n"
        for case_index in range(len(report.results))
    )
    cases = "".join(_render_case(case_index, result) for case_index, result in enumerate(report.results))
    case_count = format_count(len(report.results), "case")
    return f"""
  <style>{selection_style}</style>
  <p>{case_count} in {report.seconds:.1f} s: {totals}. Select a result for its details.</p>
  {notes}
  {"".join(_render_tables(report))}
  {_render_legend()}
  {cases}"""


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


def _list_legend_entries() -> list[_LegendEntry]:
    """Return a legend entry for each result that a case of an admin client can have.

    ``clean-failure`` and ``half-done`` have two entries each, because they pass if no retry could help. The passing
    entries follow "ok".
    """
    entries = {
        outcome: _LegendEntry(outcome.shown, severity, MEANINGS[outcome]) for outcome, severity in _SEVERITIES.items()
    }
    ok = entries.pop(Outcome.SAME)
    passing_failure = _LegendEntry(
        Outcome.CLEAN_FAILURE.shown,
        severity="passed",
        meaning="it failed and changed nothing, and a retry could not help",
    )
    passing_part = _LegendEntry(
        Outcome.HALF_DONE.shown, severity="passed", meaning="it failed since one item was permanently rejected"
    )
    offline = _LegendEntry(OFFLINE, severity="untested", meaning=OFFLINE_MEANING)
    return [ok, passing_failure, passing_part, *entries.values(), offline]


def _render_legend() -> str:
    entries = _list_legend_entries()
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


def _render_case(case_index: int, result: Result) -> str:
    evidence = "\n".join((*result.difference, *label_last_lines(result.output)))
    severity = _get_severity(result)
    return f"""
  <section class="case" id="case-{case_index}">
    <h2>{escape(result.name)}</h2>
    <p><span class="badge {severity}">{severity}</span> {escape(describe_result(result))}</p>
    <pre>{escape(evidence)}</pre>
    {render_output(result)}
    <p><strong>To reproduce:</strong> {RERUN_ADVICE}</p>
    <pre class="command">{escape(format_case_options(result))}</pre>
    <h3>Requests</h3>
    {render_requests(result)}
  </section>"""
