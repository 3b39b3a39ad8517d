"""The tables of the text report: a row per request, and a column per fault."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.table import Table
from rich.text import Text

from mockcontroller.failure_points.points import SIGTERM

if TYPE_CHECKING:
    from rich.console import Console

    from mockcontroller.failure_points.points import Point
    from mockcontroller.failure_points.report import Report, Result


def print_tables(report: Report, console: Console) -> None:
    """Print the cases with one fault. Faults that an application must handle have a second table, to fit a terminal."""
    has_real_brokers = report.record_count is not None
    general: dict[tuple[Point, str], Result] = {}
    special: dict[tuple[Point, str], Result] = {}
    for result in report.results:
        if len(result.case) == 1:
            (injection,) = result.case
            is_special = injection.reaches_application or injection.action == SIGTERM
            results_by_cell = special if has_real_brokers and is_special else general
            results_by_cell[injection.point, injection.fault] = result
    if general:
        console.print(_build_table(_merge_error_columns(general) if has_real_brokers else general))
    if general and special:
        console.print()
    if special:
        console.print(_build_table(special))


def _build_table(results_by_cell: dict[tuple[Point, str], Result]) -> Table:
    points = dict.fromkeys(point for point, _ in results_by_cell)
    faults = dict.fromkeys(fault for _, fault in results_by_cell)
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0))
    for heading in ("request", *faults):
        table.add_column(heading, no_wrap=True)
    for point in points:
        cells = [_format_cell(results_by_cell.get((point, fault))) for fault in faults]
        table.add_row(str(point), *(Text(text, style) for text, style in cells))
    return table


def _merge_error_columns(results_by_cell: dict[tuple[Point, str], Result]) -> dict[tuple[Point, str], Result]:
    """Put all errors into one column, unless a request has several. A column for each would not fit a terminal."""
    merged = {
        (point, "error" if fault.startswith("error=") else fault): result
        for (point, fault), result in results_by_cell.items()
    }
    return merged if len(merged) == len(results_by_cell) else results_by_cell


def _format_cell(result: Result | None) -> tuple[str, str]:
    """Return the text and the style of a table cell."""
    if result is None:
        return "", ""
    if not result.is_counted:
        return result.shown, "dim"
    if result.is_tolerated:
        return result.shown, "yellow"
    return result.shown, "green" if result.right else "red"
