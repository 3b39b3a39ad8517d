"""Writes the client compatibility table of ``docs/reference/clients.md``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from tests.support.clients.clients import OPERATIONS
from tests.support.clients.tables import format_table, replace_generated_text
from tests.support.paths import ROOT

PAGE_PATH = ROOT / "docs/reference/clients.md"

COLUMN_TITLES: Mapping[str, str] = {
    "topics": "List topics",
    "create": "Create topic",
    "cluster": "Describe cluster",
    "configs": "Describe configs",
    "alter": "Alter configs",
    "features": "Features",
    "quorum": "Quorum",
    "unregister": "Unregister controller",
}
_TITLES = ("Client", "Bootstrap", *(COLUMN_TITLES[operation] for operation in OPERATIONS))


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
    table = format_table(_TITLES, [(row.client, row.listener, *_format_cells(row)) for row in rows])
    replace_generated_text(PAGE_PATH, "clients-test", table)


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
