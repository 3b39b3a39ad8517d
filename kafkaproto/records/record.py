"""The record and record header types."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from kafkaproto.backends.native.quick_class import QuickClass, speed_up


class _HeaderFields(NamedTuple):
    key: str
    value: bytes | None = None


class Header(_HeaderFields, metaclass=QuickClass):
    """A record header, which is a named tuple of a key and a value. Several headers of a record may have one key."""

    __slots__ = ()


class Record(metaclass=QuickClass):
    """A key, a value and headers, with an absolute offset and an absolute timestamp in ms since 1970.

    A decoded record has `Header` objects. A record that is to be encoded may have plain pairs of a key and a value
    instead, which saves building them. ``headers`` stays the sequence that was passed.

    This is a plain class with slots, because a batch has thousands of records. Records are equal if their fields are
    equal. The attributes byte of a record is not kept: no release gives it a meaning, and Kafka also writes it as 0.
    """

    __slots__ = ("headers", "key", "offset", "timestamp", "value")

    offset: int
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: Sequence[Header]

    def __init__(
        self,
        value: bytes | None = None,
        *,
        key: bytes | None = None,
        headers: Sequence[tuple[str, bytes | None]] = (),
        offset: int = 0,
        timestamp: int = -1,
    ) -> None:
        self.offset = offset
        self.timestamp = timestamp
        self.key = key
        self.value = value
        self.headers = headers  # type: ignore[assignment]

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Record):
            return NotImplemented
        fields = (self.offset, self.timestamp, self.key, self.value, tuple(self.headers))
        other_fields = (other.offset, other.timestamp, other.key, other.value, tuple(other.headers))
        return fields == other_fields

    # Records are mutable, so they must not be hashable.
    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        fields = [f"offset={self.offset}", f"timestamp={self.timestamp}", f"key={self.key!r}", f"value={self.value!r}"]
        if self.headers:
            fields.append(f"headers={list(self.headers)!r}")
        return f"Record({', '.join(fields)})"


speed_up(Header, Header.__new__)
speed_up(Record, Record.__init__)
