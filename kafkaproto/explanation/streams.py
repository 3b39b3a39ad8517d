"""Sequences of rows in bounded memory.

A *row* is one entry of the table that ``kafkaproto explain`` prints: a field with its offset, bytes and value.

A row takes a hundred times the memory of its bytes. So ``gather_rows`` keeps only short sequences. For a long sequence
it keeps the function that produces the rows, and each iteration calls the function again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, islice
from typing import TYPE_CHECKING, overload

from kafkaproto.errors import DecodeError

if TYPE_CHECKING:
    from kafkaproto.explanation.rows import Row

Producer = Callable[[], Iterable["Row"]]
"""A function that produces the same rows at each call."""

KEPT_BYTES = 32 * 2**20
"""The approximate memory that one sequence of rows may keep, including the rows nested in it.

Streamed records are decoded twice: for their error and for the view. This avoids that for up to 20,000 small records.
"""

_KEPT_ROWS = 2**11
"""The most top-level rows that ``gather_rows`` keeps. Those that it takes from a longer sequence are wasted."""


@dataclass(slots=True)
class Summary:
    """The totals of one pass over a sequence of rows."""

    length: int = 0
    """The number of top-level rows."""
    end: int = 0
    """The offset after the last row."""
    secrets: int = 0
    """The number of hidden values, including those in nested rows."""
    has_hidden: bool = False
    """Whether a top-level row is hidden."""

    def count(self, rows: Iterable[Row]) -> Iterator[Row]:
        """Yield the rows. The totals are complete when they end."""
        row = None
        for row in rows:
            self.length += 1
            if row.hidden or row.inside:
                self.secrets += row.secrets
                self.has_hidden |= row.hidden
            yield row
        if row is not None:
            self.end = row.end


class RowStream(Sequence["Row"]):
    """Rows that are produced again for each iteration. Only indexing holds all of them in memory."""

    def __init__(self, produce: Producer, summary: Summary | None = None) -> None:
        self.produce = produce
        self._summary = summary
        self._indexed: tuple[Row, ...] | None = None

    def __iter__(self) -> Iterator[Row]:
        if self._summary is None:
            return self._iterate_and_summarize()
        return iter(self.produce())

    def _iterate_and_summarize(self) -> Iterator[Row]:
        summary = Summary()
        yield from summary.count(self.produce())
        self._summary = summary

    @property
    def summary(self) -> Summary:
        """The summary of the rows. It takes a pass over them, unless an iteration has already reached the end."""
        if self._summary is None:
            self._summary = summarize_rows(self.produce())
        return self._summary

    def __len__(self) -> int:
        return self.summary.length

    def __bool__(self) -> bool:
        if self._summary is not None:
            return self._summary.length > 0
        # The first row is enough, which avoids a full pass.
        return any(True for _ in self.produce())

    @overload
    def __getitem__(self, index: int) -> Row: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[Row]: ...
    def __getitem__(self, index: int | slice) -> Row | Sequence[Row]:
        if self._indexed is None:
            self._indexed = tuple(self.produce())
        return self._indexed[index]

    def __reduce__(self) -> tuple[object, ...]:
        # The producer is a closure, which cannot be pickled.
        return tuple, (tuple(self.produce()),)


def summarize_rows(rows: Iterable[Row]) -> Summary:
    """Return the summary of the rows. A stream's cached summary is reused."""
    if isinstance(rows, RowStream):
        return rows.summary
    summary = Summary()
    for _ in summary.count(rows):
        pass
    return summary


def iter_uncounted(rows: Sequence[Row]) -> Iterable[Row]:
    """Return the rows for one pass that builds no summary, because only that of derived rows is needed."""
    return rows.produce() if isinstance(rows, RowStream) else rows


def find_rows_end(rows: Sequence[Row]) -> int:
    """Return the offset after the last row, in constant time once a stream has been iterated."""
    if isinstance(rows, RowStream):
        return rows.summary.end
    return rows[-1].end if rows else 0


def gather_rows(produce: Producer) -> Sequence[Row]:
    """Return the rows as a tuple if they are few and fit into ``KEPT_BYTES``, and otherwise as a ``RowStream``."""
    rows, is_fitting = _take_fitting_rows(islice(produce(), _KEPT_ROWS + 1))
    return tuple(rows) if is_fitting and len(rows) <= _KEPT_ROWS else RowStream(produce)


def _take_fitting_rows(source: Iterator[Row]) -> tuple[list[Row], bool]:
    """Take rows until they exceed ``KEPT_BYTES``, and return them and whether all rows fit."""
    rows: list[Row] = []
    kept_bytes = 0
    for row in source:
        rows.append(row)
        kept_bytes += row.estimate_memory()
        if kept_bytes > KEPT_BYTES:
            return rows, False
    return rows, True


def gather_until_error(produce: Producer) -> tuple[Sequence[Row], DecodeError | None]:
    """Like ``gather_rows``, but return the rows before a ``DecodeError`` of the producer, and that error if any."""
    decode_error: DecodeError | None = None

    def produce_until_error() -> Iterator[Row]:
        nonlocal decode_error
        try:
            yield from produce()
        except DecodeError as error:
            # The traceback would keep the producer's data alive.
            decode_error = error.with_traceback(None)

    source = produce_until_error()
    rows, is_complete = _take_fitting_rows(source)
    if is_complete:
        return tuple(rows), decode_error

    # The error is known only at the end, so this pass continues instead of starting again.
    summary = summarize_rows(chain(rows, source))
    return RowStream(produce_until_error, summary), decode_error
