"""Flattens the rows of an explanation.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.explanation.rows import Row, Rows


def walk_rows(rows: Rows) -> Iterator[Row]:
    for row in rows:
        yield row
        yield from walk_rows(row.inside)
