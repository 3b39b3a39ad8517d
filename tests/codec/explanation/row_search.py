"""Finds the rows of an explanation, and the gaps between them.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto import Explanation
from kafkaproto.explanation import Kind, Row


def find_row(explanation: Explanation, path: str, kind: Kind = Kind.FIELD) -> Row:
    """Return the only row with this path and kind."""
    (match,) = (row for row in explanation.rows if row.path == path and row.kind is kind)
    return match


def find_gaps(explanation: Explanation) -> Iterator[str]:
    """Describe each place where the rows and the rest do not cover the data exactly once and in order."""
    end = 0
    for row in explanation.rows:
        if row.offset != end:
            yield f"{row.path} at {row.offset}, not {end}"
        end = row.end
    if b"".join(row.raw for row in explanation.rows) + explanation.rest != explanation.data:
        yield "the rows and the rest are not the data"
