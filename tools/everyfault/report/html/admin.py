"""The report on an admin client: a row per request, and a column per fault.

Each cell links to the details of its case, which are hidden until then.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from html import escape
from typing import NamedTuple

from everyfault.cases.outcomes import MEANINGS, Outcome
from everyfault.cases.points import ENVELOPE_API, Injection, split_case_name
from everyfault.process.client_output import label_last_lines
from everyfault.report.case_grid import NOT_RUN, WARNING, Cell, Grid, build_grid, list_cells
from everyfault.report.fault_effects import explain_fault
from everyfault.report.html.run_details import render_output, render_requests
from everyfault.report.reruns import RERUN_ADVICE, format_case_options
from everyfault.report.results import OFFLINE, OFFLINE_MEANING, Report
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
_NO_CASE = '<span class="badge untested" title="no case">&ndash;</span>'


class _LegendEntry(NamedTuple):
    label: str
    severity: str
    meaning: str


def render_admin_report(report: Report) -> str:
    """Return the HTML below the headline: the totals, the result tables, the legends and the details of each case."""
    cells = list_cells(report)
    counts = Counter(map(_get_severity, cells))
    labels = [*dict.fromkeys(_SEVERITIES.values()), WARNING, NOT_RUN]
    totals = ", ".join(f"{counts[label]} {label}" for label in labels if counts[label])
    notes = "".join(f'<p class="warning">{escape(note)}</p>' for note in (report.error, *report.notes) if note)
    selection_style = "".join(
        f"main:has(> #case-{case_index}:target) #cell-{case_index} "
        "{ outline: 3px solid CanvasText; outline-offset: 1px; }\n"
        for case_index in range(len(cells))
    )
    links = {cell.name: _render_link(case_index, cell) for case_index, cell in enumerate(cells)}
    cases = "".join(_render_case(case_index, cell) for case_index, cell in enumerate(cells))
    return f"""
  <style>{selection_style}</style>
  <p>{_count_cases(report, cells)} in {report.seconds:.1f} s: {totals}. Select a result for its details.</p>
  {notes}
  {_render_grid(build_grid(report), links)}
  {_render_pairs(links)}
  {cases}
  {_render_fault_legend(cells)}
  {_render_legend()}"""


def _count_cases(report: Report, cells: Sequence[Cell]) -> str:
    case_count = len(report.results) + len(report.not_run)
    cases = format_count(case_count, "case")
    advisory_count = len(cells) - case_count
    return f"{cases} and {format_count(advisory_count, 'advisory case')}" if advisory_count else cases


def _render_grid(grid: Grid, links: Mapping[str, str]) -> str:
    """Return the table of the cases with one fault. ``links`` has the HTML of each case by its name."""
    if not grid.cells:
        return ""
    headings = "".join(f'<th title="{escape(explain_fault(fault))}">{escape(fault)}</th>' for fault in grid.faults)
    rows = ""
    for point in grid.points:
        cells = [grid.cells.get((point, fault)) for fault in grid.faults]
        columns = "".join(f"<td>{_NO_CASE if cell is None else links[cell.name]}</td>" for cell in cells)
        rows += f"<tr><td>{escape(point)}</td>{columns}</tr>"
    return f'<section><table id="points"><tr><th>request</th>{headings}</tr>{rows}</table></section>'


def _render_pairs(links: Mapping[str, str]) -> str:
    names = [name for name in links if len(split_case_name(name)) > 1]
    if not names:
        return ""
    rows = "".join(f"<tr><td>{escape(name)}</td><td>{links[name]}</td></tr>" for name in names)
    return f'<section><table id="pairs"><tr><th>two faults</th><th>result</th></tr>{rows}</table></section>'


def _render_fault_legend(cells: Sequence[Cell]) -> str:
    faults = dict.fromkeys(fault for cell in cells for fault, _ in split_case_name(cell.name))
    rows = "".join(f"<tr><td>{escape(fault)}</td><td>{escape(explain_fault(fault))}</td></tr>" for fault in faults)
    note = "<small>API#2 is the client's second request of that API; a broker forwards a write in an Envelope</small>"
    header = "<tr><th>fault</th><th>what happens</th></tr>"
    return f'<section><h2>Faults {note}</h2><table id="fault-legend">{header}{rows}</table></section>'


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
    warning = _LegendEntry(WARNING, severity=WARNING, meaning="it failed in an advisory case, which only warns")
    not_run = _LegendEntry(NOT_RUN, severity=NOT_RUN, meaning="the trial ended before this case")
    no_case = _LegendEntry("&ndash;", severity="untested", meaning="the fault does not apply, or was not selected")
    return [ok, passing_failure, passing_part, warning, *entries.values(), offline, not_run, no_case]


def _render_legend() -> str:
    entries = _list_legend_entries()
    rows = "".join(
        f'<tr><td><span class="{_format_classes(severity)}">{label}</span></td>'
        f"<td>{severity}</td><td>{meaning}</td></tr>"
        for label, severity, meaning in entries
    )
    note = "<small>2/3 means that 2 of 3 runs failed</small>"
    header = "<tr><th>result</th><th>severity</th><th>meaning</th></tr>"
    return f'<section><h2>Results {note}</h2><table id="legend">{header}{rows}</table></section>'


def _get_severity(cell: Cell) -> str:
    if cell.result is None:
        return NOT_RUN
    if cell.is_warning:
        return WARNING
    if not cell.result.is_counted:
        return "untested"
    return "passed" if cell.result.right else _SEVERITIES[cell.result.outcome]


def _format_classes(severity: str) -> str:
    return f"badge {severity.replace(' ', '-')}"


def _render_link(case_index: int, cell: Cell) -> str:
    classes = _format_classes(_get_severity(cell))
    if cell.result is None:
        return f'<span class="{classes}">{cell.label}</span>'
    return f'<a id="cell-{case_index}" class="{classes}" href="#case-{case_index}">{cell.label}</a>'


def _render_effect(injection: Injection) -> str:
    place = f"<code>{escape(str(injection.point))}</code>"
    if injection.point.api == ENVELOPE_API:
        place += ", between the controller and the broker that forwards the marked request"
    return f"<p>At {place}: {escape(explain_fault(injection.fault))}.</p>"


def _render_case(case_index: int, cell: Cell) -> str:
    result = cell.result
    if result is None:
        return ""
    effects = "".join(map(_render_effect, result.case))
    evidence = "\n".join((*result.difference, *label_last_lines(result.output)))
    severity = _get_severity(cell)
    return f"""
  <section class="case" id="case-{case_index}">
    <h2>{escape(result.name)}</h2>
    {effects}
    <p><span class="{_format_classes(severity)}">{severity}</span> {escape(describe_result(result))}</p>
    <pre>{escape(evidence)}</pre>
    {render_output(result)}
    <p><strong>To reproduce:</strong> {RERUN_ADVICE}</p>
    <pre class="command">{escape(format_case_options(result))}</pre>
    <h3>Requests</h3>
    {render_requests(result)}
  </section>"""
