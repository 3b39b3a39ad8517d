"""Writes what clients could do into the table of ``docs/clients.md``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from tests.clients.clients import OPERATIONS

PAGE = Path(__file__).parents[2] / "docs/clients.md"

HEADS: Mapping[str, str] = {
    "topics": "list topics",
    "create": "create one",
    "cluster": "describe the cluster",
    "configs": "describe configs",
    "alter": "alter them",
    "features": "features",
    "quorum": "quorum",
    "unregister": "unregister a controller",
}
_BEGIN = f"| client | bootstrap | {' | '.join(HEADS[one] for one in OPERATIONS)} |\n"


class Row(NamedTuple):
    """What a client could do at a mock, by security and operation, and what of the rest it could at a real cluster."""

    client: str
    listener: str
    at_mock: Mapping[str, Mapping[str, str]]
    at_real: Mapping[str, str]


def write(rows: Sequence[Row]) -> None:
    """Put the rows in the place of those that the page has."""
    page = PAGE.read_text("utf-8")
    begin = page.index(_BEGIN)
    end = page.index("\n\n", begin)
    table = [_BEGIN + "| --- " * (len(OPERATIONS) + 2) + "|", *map(_row, rows)]
    PAGE.write_text(page[:begin] + "\n".join(table) + page[end:], "utf-8")


def _row(row: Row) -> str:
    return f"| {row.client} | {row.listener} | {' | '.join(_cells(row))} |"


def _cells(row: Row) -> Iterator[str]:
    for operation in OPERATIONS:
        found = {security: done[operation] for security, done in row.at_mock.items()}
        failed = [security for security, one in found.items() if one.startswith("failed")]
        if set(found.values()) == {"done"}:
            yield "yes"
        elif not failed:
            yield "–"
        elif row.at_real.get(operation, "").startswith("failed"):
            yield "no, as in Kafka"
        else:
            yield f"**no** ({', '.join(failed)})"
