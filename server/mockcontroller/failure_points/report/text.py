"""The text report. An admin client gets each fault at each request, so its cases fill a table.

An application gets only a few of those, so its cases are a list.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from rich.table import Table
from rich.text import Text

from mockcontroller.failure_points.process.client_output import label_last_lines, strip_control_codes
from mockcontroller.failure_points.report.headline import (
    Tone,
    explain_case,
    label_result,
    qualify_verdict,
    state_verdict,
)
from mockcontroller.failure_points.report.results import MAX_SHOWN_ITEMS, Report, Result, describe_result

if TYPE_CHECKING:
    from rich.console import Console

_STYLES = {Tone.GOOD: "green", Tone.WARNING: "yellow", Tone.BAD: "red", Tone.MUTED: "dim"}


def print_report(report: Report, console: Console, commands: Mapping[str, str]) -> None:
    """Print a report. ``commands`` reproduce each case, by its name."""
    list_blocks = _list_admin_blocks if report.record_count is None else _list_application_blocks
    for block in list_blocks(report, commands):
        # A line that the terminal wraps can still be copied whole.
        console.print(block, soft_wrap=isinstance(block, Text))
    style = "bold red" if report.wrong or report.error or report.failing_risks else "bold green"
    console.print(Text(report.format_totals(), style), soft_wrap=True)


def _list_admin_blocks(report: Report, commands: Mapping[str, str]) -> Iterator[Text | Table]:
    cells = {result.case[0].headings: _format_cell(result) for result in report.results if len(result.case) == 1}
    for result in report.advisories:
        cells[result.case[0].headings] = _format_cell(result) if result.right else Text("warning", "yellow")
    if cells:
        yield _build_table(cells)
    for result in report.wrong:
        yield from _list_case_lines(result, commands)
    yield from (Text(f"\n{note}", "yellow") for note in report.notes)
    yield Text()


def _list_application_blocks(report: Report, commands: Mapping[str, str]) -> Iterator[Text | Table]:
    verdict = state_verdict(report)
    yield Text(verdict.text, f"bold {_STYLES[verdict.tone]}")
    if qualification := " ".join(qualify_verdict(report)):
        yield Text(strip_control_codes(qualification))
    for result in report.wrong:
        yield from _list_case_lines(result, commands)
    for risk in report.risks:
        yield Text.assemble("\n", (f"{risk.title}:", "bold red" if risk.fails else "bold yellow"), " ", risk.message)
    if report.results:
        yield Text()
        yield _build_list(report)
    for note in report.notes:
        yield Text.assemble("\n", ("warning:", "bold"), " ", note)
    yield Text()
    yield from map(Text, report.coverage_lines)


def _list_case_lines(result: Result, commands: Mapping[str, str]) -> Iterator[Text]:
    yield Text()
    yield Text(f"{result.name}: {describe_result(result)}", "red")
    if result.delivery is None:
        yield from (Text(f"  {line}", "dim") for line in result.difference[:MAX_SHOWN_ITEMS])
    else:
        yield Text(f"  the case: {result.description}")
        yield from (Text(f"  {line}", "bold") for line in result.difference)
    yield from (Text(f"  {line}", "dim") for line in label_last_lines(result.output))
    yield from (Text(f"  {line}") for line in result.explanation)
    if commands:
        yield Text(f"  {commands[result.name]}")


def _create_table() -> Table:
    return Table(box=None, pad_edge=False, padding=(0, 2, 0, 0))


def _build_list(report: Report) -> Table:
    table = _create_table()
    for heading in ("result", "case", "what happens"):
        table.add_column(heading, overflow="fold")
    for result in report.results:
        label = label_result(result, report)
        table.add_row(Text(label.text, _STYLES[label.tone]), Text(result.name), Text(explain_case(result)))
    return table


def _build_table(cells: dict[tuple[str, str], Text]) -> Table:
    points = dict.fromkeys(point for point, _ in cells)
    faults = dict.fromkeys(fault for _, fault in cells)
    table = _create_table()
    for heading in ("request", *faults):
        table.add_column(heading, no_wrap=True)
    for point in points:
        table.add_row(Text(point), *(cells.get((point, fault), "") for fault in faults))
    return table


def _format_cell(result: Result) -> Text:
    if not result.is_counted:
        return Text(result.shown, "dim")
    return Text(result.shown, "green" if result.right else "red")
