"""Prints the text report.

An admin client gets each fault at each request, so its cases are shown as a table of requests and faults. An
application gets only a few of these combinations, so its cases are shown as a list.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from rich.table import Table
from rich.text import Text

from everyfault.process.client_output import label_last_lines, strip_control_codes
from everyfault.report.case_grid import Cell, Grid, build_grid
from everyfault.report.cause_groups import CauseGroup, describe_further_case, group_by_cause
from everyfault.report.headline import Tone, explain_case, label_result, qualify_verdict, state_verdict
from everyfault.report.reruns import list_rerun_lines
from everyfault.report.results import MAX_SHOWN_ITEMS, Report, Result, split_cause
from everyfault.report.sentences import describe_result
from kafkaproto.common.wording import format_count

if TYPE_CHECKING:
    from rich.console import Console

    from everyfault.cases.risks import Risk

_GAP = 2
_SMALL_SCREEN = os.terminal_size((80, 24))
_STYLES = {Tone.GOOD: "green", Tone.WARNING: "yellow", Tone.BAD: "red", Tone.MUTED: "dim"}


def print_report(report: Report, console: Console) -> None:
    """Print a report."""
    if report.record_count is None:
        blocks = _list_admin_blocks(report)
    else:
        blocks = _list_application_lines(report, console.width)
    for block in blocks:
        # A line that the terminal wraps can still be copied whole.
        console.print(block, soft_wrap=isinstance(block, Text))
    console.print(Text(report.format_totals(), f"bold {_STYLES[state_verdict(report).tone]}"), soft_wrap=True)


def _list_admin_blocks(report: Report) -> Iterator[Text | Table]:
    grid = build_grid(report)
    if grid.cells:
        yield _build_table(grid)
    for result in report.wrong:
        details = (*result.difference[:MAX_SHOWN_ITEMS], *label_last_lines(result.output))
        yield from _list_case_lines(result, (Text(line, "dim") for line in details), report)
    yield from (Text(f"\n{note}", "yellow") for note in report.notes)
    yield Text()


def _list_application_lines(report: Report, width: int) -> Iterator[Text]:
    """Yield the lines of the report on an application. The most important part is last, where a terminal shows it."""
    verdict = state_verdict(report)
    headline = Text(verdict.text, f"bold {_STYLES[verdict.tone]}")
    groups = group_by_cause(report)
    lines = [headline, *_list_overview_lines(report, width)]
    for group in groups:
        lines += _list_group_lines(group, report)
    yield from (*lines, Text())
    row_count = sum(len(row) // _SMALL_SCREEN.columns + 1 for line in lines for row in line.plain.split("\n"))
    # The blank line, the totals and the shell's prompt take three more rows.
    if row_count + 3 > _SMALL_SCREEN.lines:
        yield headline
        # A single cause stands directly above.
        yield from map(_summarize_group, groups if len(groups) > 1 else ())


def _list_overview_lines(report: Report, width: int) -> Iterator[Text]:
    if qualification := " ".join(qualify_verdict(report)):
        yield Text(strip_control_codes(qualification))
    if results := [result for result in report.results if result.right]:
        yield Text()
        yield from _list_cases(results, report, width)
    for note in report.notes:
        yield Text.assemble("\n", ("warning:", "yellow"), " ", note)
    yield Text()
    yield from (Text.assemble(_format_risk(risk), "\n") for risk in report.risks if not risk.fails)
    yield from map(Text, _list_coverage_lines(report))
    yield from (Text.assemble("\n", _format_risk(risk)) for risk in report.failing_risks)


def _format_risk(risk: Risk) -> Text:
    return Text.assemble((f"{risk.title}:", "bold red" if risk.fails else "bold yellow"), " ", risk.text)


def _list_coverage_lines(report: Report) -> list[str]:
    """Return the lines that say what the trial has judged, and what it has not tried.

    If a case is wrong, a single line refers to the other report formats instead, since the reader must repair the
    application first.
    """
    if report.coverage is None:
        return []
    if report.wrong:
        return ["not tried: other causes of losses, which --html and --format json list"]
    return [*report.coverage.describe_extent(), *(f"not tried: {line}" for line in report.coverage.omissions)]


def _list_group_lines(group: CauseGroup, report: Report) -> Iterator[Text]:
    result = group.first
    details = [
        Text(f"the case: {result.description}"),
        *map(Text, result.timeline_lines),
        *(Text(line, "dim") for line in result.output_lines),
        *(Text(line, "bold") for line in result.difference),
    ]
    yield from _list_case_lines(result, details, report)
    if group.further:
        yield Text(f"  {format_count(len(group.further), 'further case')} with the same cause:")
    for other in group.further:
        yield Text.assemble("    ", (f"{other.name}:", "red"), " ", describe_further_case(other))
    yield from (Text(f"  {line}", "bold") for line in result.cause_lines)


def _summarize_group(group: CauseGroup) -> Text:
    cause, _ = split_cause(group.first)
    others = f" and {len(group.further)} more" if group.further else ""
    return Text.assemble("  ", (f"{group.first.name}{others}:", "red"), " ", cause)


def _list_case_lines(result: Result, details: Iterable[Text], report: Report) -> Iterator[Text]:
    yield Text()
    yield Text(f"{result.name}: {describe_result(result)}", "red")
    yield from (Text.assemble("  ", line) for line in details)
    if not report.is_function:
        yield from (Text(f"  {line}") for line in list_rerun_lines(result))


def _list_cases(results: Sequence[Result], report: Report, width: int) -> Iterator[Text]:
    """Yield a line for each case, with its result, its description and its name.

    If the lines do not fit into ``width``, each name gets a second line, so that it stays whole and can be copied.
    """
    labels = [label_result(result, report) for result in results]
    label_width = max(len(label.text) for label in labels) + _GAP
    text_width = max(len(explain_case(result)) for result in results) + _GAP
    fits = label_width + text_width + max(len(result.name) for result in results) <= width
    for label, result in zip(labels, results, strict=True):
        text = explain_case(result)
        text = text.ljust(text_width) if fits else f"{text}\n{' ' * label_width}"
        yield Text.assemble((label.text.ljust(label_width), _STYLES[label.tone]), text, (result.name, "dim"))


def _build_table(grid: Grid) -> Table:
    table = Table(box=None, pad_edge=False, padding=(0, _GAP, 0, 0))
    for heading in ("request", *grid.faults):
        table.add_column(heading, no_wrap=True)
    for point in grid.points:
        table.add_row(Text(point), *(_format_cell(grid.cells.get((point, fault))) for fault in grid.faults))
    return table


def _format_cell(cell: Cell | None) -> Text:
    if cell is None:
        return Text()
    if cell.is_warning:
        return Text(cell.label, "yellow")
    if cell.result is None or not cell.result.is_counted:
        return Text(cell.label, "dim")
    return Text(cell.label, "green" if cell.result.right else "red")
