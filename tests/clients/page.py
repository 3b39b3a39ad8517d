"""Writes the client compatibility table of ``docs/reference/clients.md``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from tests.clients.clients import OPERATIONS

PAGE_PATH = Path(__file__).parents[2] / "docs/reference/clients.md"

COLUMN_TITLES: Mapping[str, str] = {
    "topics": "list topics",
    "create": "create one",
    "cluster": "describe the cluster",
    "configs": "describe configs",
    "alter": "alter them",
    "features": "features",
    "quorum": "quorum",
    "unregister": "unregister a controller",
}
_HEADER = f"| client | bootstrap | {' | '.join(COLUMN_TITLES[operation] for operation in OPERATIONS)} |\n"


class Row(NamedTuple):
    """A client's outcomes at one listener."""

    client: str
    listener: str
    at_mock: Mapping[str, Mapping[str, str]]
    """The outcomes with the mock, by security protocol and then by operation."""
    at_real: Mapping[str, str]
    """The outcomes with real Kafka, by operation. Empty unless an operation failed with the mock."""


def update_page(rows: Sequence[Row]) -> None:
    """Replace the rows of the page's table."""
    page = PAGE_PATH.read_text("utf-8")
    begin = page.index(_HEADER)
    end = page.index("\n\n", begin)
    column_count = len(("client", "bootstrap", *OPERATIONS))
    rule = "| --- " * column_count + "|"
    table = [_HEADER + rule, *map(_format_row, rows)]
    PAGE_PATH.write_text(page[:begin] + "\n".join(table) + page[end:], "utf-8")


def _format_row(row: Row) -> str:
    return f"| {row.client} | {row.listener} | {' | '.join(_format_cells(row))} |"


def _format_cells(row: Row) -> Iterator[str]:
    for operation in OPERATIONS:
        outcomes = {security: results[operation] for security, results in row.at_mock.items()}
        failed = [security for security, outcome in outcomes.items() if outcome.startswith("failed")]
        if set(outcomes.values()) == {"done"}:
            yield "yes"
        elif not failed:
            yield "–"
        elif row.at_real.get(operation, "").startswith("failed"):
            yield "no, as in Kafka"
        else:
            yield f"**no** ({', '.join(failed)})"
