"""Sequences of rows in bounded memory.

A row takes a hundred times the memory of its bytes. So ``gather_rows`` keeps only short sequences. For a long one it
keeps the function that produces the rows, and each iteration calls that again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import TYPE_CHECKING, overload

from kafkaproto.errors import DecodeError

if TYPE_CHECKING:
    from kafkaproto.explanation.rows import Row

Producer = Callable[[], Iterable["Row"]]
"""Produces the same rows at each call."""

KEPT_BYTES = 32 * 2**20
"""The approximate memory that one sequence of rows may keep, including the rows nested in it.

A stream is decoded three times for the text view. This limit spares a batch of up to 20,000 small records from that.
"""


@dataclass(slots=True)
class Summary:
    """What is known about a sequence after one pass. Only ``secrets`` includes nested rows."""

    length: int = 0
    end: int = 0
    secrets: int = 0
    has_hidden: bool = False

    def add(self, row: Row) -> None:
        self.length += 1
        self.end = row.end
        if row.hidden or row.inside:
            self.secrets += row.secrets
            self.has_hidden |= row.hidden


class RowStream(Sequence["Row"]):
    """Rows that are produced again for each iteration. Only indexing holds all of them in memory."""

    def __init__(self, produce: Producer, summary: Summary | None = None) -> None:
        self._produce = produce
        self._summary = summary
        self._indexed: tuple[Row, ...] | None = None

    def __iter__(self) -> Iterator[Row]:
        return self._iterate_and_summarize() if self._summary is None else iter(self._produce())

    def _iterate_and_summarize(self) -> Iterator[Row]:
        summary = Summary()
        for row in self._produce():
            summary.add(row)
            yield row
        self._summary = summary

    @property
    def summary(self) -> Summary:
        """This takes a pass, unless an iteration has already reached the end."""
        if self._summary is None:
            self._summary = summarize_rows(self._produce())
        return self._summary

    def __len__(self) -> int:
        return self.summary.length

    def __bool__(self) -> bool:
        return self._summary.length > 0 if self._summary else any(True for _ in self._produce())

    @overload
    def __getitem__(self, index: int) -> Row: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[Row]: ...
    def __getitem__(self, index: int | slice) -> Row | Sequence[Row]:
        if self._indexed is None:
            self._indexed = tuple(self._produce())
        return self._indexed[index]

    def __reduce__(self) -> tuple[object, ...]:
        # The producer is a closure, which cannot be pickled.
        return tuple, (tuple(self._produce()),)


def summarize_rows(rows: Iterable[Row]) -> Summary:
    """The summary of any rows."""
    if isinstance(rows, RowStream):
        return rows.summary
    summary = Summary()
    for row in rows:
        summary.add(row)
    return summary


def find_rows_end(rows: Sequence[Row]) -> int:
    """The offset after the last row, in constant time once a stream has been iterated."""
    if isinstance(rows, RowStream):
        return rows.summary.end
    return rows[-1].end if rows else 0


def gather_rows(produce: Producer) -> Sequence[Row]:
    """The rows as a tuple if they fit into ``KEPT_BYTES``, otherwise as a ``RowStream``."""
    rows, is_complete = _take_fitting_rows(iter(produce()))
    return tuple(rows) if is_complete else RowStream(produce)


def _take_fitting_rows(source: Iterator[Row]) -> tuple[list[Row], bool]:
    """The rows up to the first that exceeds ``KEPT_BYTES``, and whether none does."""
    rows: list[Row] = []
    kept_bytes = 0
    for row in source:
        rows.append(row)
        kept_bytes += row.estimate_memory()
        if kept_bytes > KEPT_BYTES:
            return rows, False
    return rows, True


def gather_until_error(produce: Producer) -> tuple[Sequence[Row], DecodeError | None]:
    """Like ``gather_rows``, for a producer that may raise ``DecodeError``: the rows before that, and the error."""
    found: DecodeError | None = None

    def produce_until_error() -> Iterator[Row]:
        nonlocal found
        try:
            yield from produce()
        except DecodeError as error:
            # The traceback would keep the producer's data alive.
            found = error.with_traceback(None)

    source = produce_until_error()
    rows, is_complete = _take_fitting_rows(source)
    if is_complete:
        return tuple(rows), found
    # The error is known only at the end, so this pass continues instead of starting again.
    summary = summarize_rows(chain(rows, source))
    return RowStream(produce_until_error, summary), found
