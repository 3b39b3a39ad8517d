"""Flattens the rows of an explanation."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.explanation.rows import Row, Rows


def walk_rows(rows: Rows) -> Iterator[Row]:
    for row in rows:
        yield row
        yield from walk_rows(row.inside)
