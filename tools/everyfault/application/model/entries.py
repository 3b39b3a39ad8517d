"""The records and printed lines that a run reads and writes, and where a record is stored."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from decimal import Decimal

    from kafkaproto.records import Header

NO_OFFSET = -1

Partition = tuple[str, int]
"""A topic's name, and a partition's index."""
Position = tuple[int, int]
"""A partition's index, and an offset in it."""
Place = tuple[str, int, int]
"""The topic, partition and offset of a record."""


class Entry(NamedTuple):
    """A Kafka record or a printed line. ``text`` is what is compared between runs, quoted for printing."""

    text: str
    key: bytes | None = None
    value: bytes | None = None
    headers: tuple[Header, ...] = ()
    partition: int = 0
    offset: int = NO_OFFSET
    number: Decimal | None = None
    """With ``--compare last``, the compared value as a number, if that value is one."""
    batch_ids: tuple[str, ...] = ()
    """For an item of an HTTP request, the sorted ids in that whole request, if their link is certain.

    An id is repeated as often as it occurs, since a request with a repeated item is another batch.
    """

    @property
    def position(self) -> Position:
        """Where the record is stored, or where the broker's acknowledgement has placed it."""
        return self.partition, self.offset

    @property
    def content(self) -> object:
        """The key, the value and the headers, which are the same in a retry of the record.

        The timestamp is left out, since some clients give a retry a new one.
        """
        return self.key, self.value, self.headers


class Input(NamedTuple):
    """An input record."""

    topic: str
    entry: Entry

    @property
    def identity(self) -> object:
        """The topic, the key and the value, by which the same input is recognized in another run.

        The partition is left out, since ``--setup`` may choose another one in each run.
        """
        return self.topic, self.entry.key, self.entry.value

    @property
    def place(self) -> Place:
        """The topic, the partition and the offset at which the record is stored in the run that it belongs to."""
        return self.topic, *self.entry.position


def count_texts(entries: Iterable[Entry]) -> Counter[str]:
    """Return how often each compared text occurs."""
    return Counter(entry.text for entry in entries)
