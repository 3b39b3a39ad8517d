"""The tables of the text report: a row per request, and a column per fault."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.table import Table
from rich.text import Text

from mockcontroller.failure_points.cases.points import CALL_APIS, INPUT_API

if TYPE_CHECKING:
    from rich.console import Console

    from mockcontroller.failure_points.report.results import Report, Result


def print_tables(report: Report, console: Console) -> None:
    """Print the cases with one fault. They are in up to four tables, to fit a terminal."""
    has_real_brokers = report.record_count is not None
    general: dict[tuple[str, str], Text] = {}
    special: dict[tuple[str, str], Text] = {}
    at_calls: dict[tuple[str, str], Text] = {}
    situations: dict[tuple[str, str], Text] = {}
    for result in report.results:
        if len(result.case) == 1:
            (injection,) = result.case
            cells = special if injection.needs_handling else general
            if injection.point.api in CALL_APIS:
                cells = at_calls
            elif injection.point.api == INPUT_API:
                cells = situations
            cells[injection.headings] = Text(*_format_cell(result))
    for result in report.advisories:
        (injection,) = result.case
        cell = _format_cell(result) if result.right else ("warning", "yellow")
        general[injection.headings] = Text(*cell)
    if has_real_brokers:
        general = _merge_error_columns(general)
    for index, cells in enumerate(filter(None, (general, special, situations, at_calls))):
        if index:
            console.print()
        console.print(_build_table(cells))


def _build_table(cells: dict[tuple[str, str], Text]) -> Table:
    points = dict.fromkeys(point for point, _ in cells)
    faults = dict.fromkeys(fault for _, fault in cells)
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0))
    for heading in ("request", *faults):
        table.add_column(heading, no_wrap=True)
    for point in points:
        table.add_row(Text(point), *(cells.get((point, fault), "") for fault in faults))
    return table


def _merge_error_columns(cells: dict[tuple[str, str], Text]) -> dict[tuple[str, str], Text]:
    """Put all errors into one column, unless a request has several. A column for each would not fit a terminal."""
    merged = {(point, "error" if fault.startswith("error=") else fault): cell for (point, fault), cell in cells.items()}
    return merged if len(merged) == len(cells) else cells


def _format_cell(result: Result) -> tuple[str, str]:
    """Return the text and the style of a table cell."""
    if not result.is_counted:
        return result.shown, "dim"
    if result.is_tolerated:
        return result.shown, "yellow"
    return result.shown, "green" if result.right else "red"
