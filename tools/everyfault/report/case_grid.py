"""Arranges the cases of an admin client for its reports: a row per request, and a column per fault."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.cases.points import split_case_name

if TYPE_CHECKING:
    from everyfault.report.results import Report, Result

NOT_RUN = "not run"
WARNING = "warning"


class Cell(NamedTuple):
    """One case. ``result`` is ``None`` if the trial has ended before the case."""

    name: str
    result: Result | None
    is_advisory: bool = False

    @property
    def is_warning(self) -> bool:
        """Whether the client has failed in a case that does not fail the trial."""
        return self.is_advisory and self.result is not None and not self.result.right

    @property
    def label(self) -> str:
        """The short text of the case, such as ``ok``."""
        if self.result is None:
            return NOT_RUN
        return WARNING if self.is_warning else self.result.shown


class Grid(NamedTuple):
    """The cases with one fault. ``cells`` lacks a request and fault that have no case."""

    points: Sequence[str]
    faults: Sequence[str]
    cells: Mapping[tuple[str, str], Cell]


def list_cells(report: Report) -> list[Cell]:
    """Return every case of the trial, also the advisory ones and those that did not run."""
    cells = {name: Cell(name, None) for name in report.planned}
    cells |= {result.name: Cell(result.name, result) for result in report.results}
    cells |= {result.name: Cell(result.name, result, is_advisory=True) for result in report.advisories}
    return list(cells.values())


def build_grid(report: Report) -> Grid:
    """Return the cases with one fault. Rows and columns are in the order of their first cases."""
    cells = {}
    for cell in list_cells(report):
        (fault, point), *further_faults = split_case_name(cell.name)
        if not further_faults:
            cells[point, fault] = cell
    points = dict.fromkeys(point for point, _ in cells)
    faults = dict.fromkeys(fault for _, fault in cells)
    return Grid(list(points), list(faults), cells)
