"""Reads a partition's producer state: ``.snapshot`` files, and the aborted transactions in ``.txnindex`` files."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from pathlib import Path
from typing import NamedTuple

from crc32c import crc32c

from kafkaproto.errors import DecodeError
from kafkaproto.messages import AbortedTxn, ProducerSnapshot
from kafkaproto.messages.producer_snapshot import ProducerEntry
from kafkaproto.protocol.prefixes import Prefixed, decode_versioned
from kafkaproto.records.errors import LogError
from kafkaproto.sets import SchemaSet

PRODUCER_SNAPSHOT_SUFFIX = ".snapshot"
TRANSACTION_INDEX_SUFFIX = ".txnindex"

# The checksum of a snapshot follows its int16 version, and covers the rest of the file.
_CRC_AT = 2
_CRC_END = 6

_ABORTED_TRANSACTION_BYTES = 34
"""The size of an entry in a transaction index: an int16 version and four int64 fields."""


class ProducerState(NamedTuple):
    """The producers in a snapshot, and the number of ``trailing`` bytes after them, which Kafka ignores."""

    producers: list[ProducerEntry]
    trailing: int


def read_producer_snapshot(path: Path) -> ProducerState:
    """Read a producer snapshot. Raises ``LogError`` if the file is damaged, and ``OSError`` if it is unreadable."""
    data = path.read_bytes()
    decoded = _decode(ProducerSnapshot, data, path, position=0)
    snapshot = decoded.message
    assert isinstance(snapshot, ProducerSnapshot)

    checksum = crc32c(memoryview(data)[_CRC_END:])
    if checksum != snapshot.crc:
        raise LogError(f"the checksum is {checksum}, the header says {snapshot.crc}", path, _CRC_AT)
    return ProducerState(snapshot.producer_entries, decoded.trailing)


def read_transaction_index(path: Path) -> Iterator[tuple[int, AbortedTxn]]:
    """Yield the version and the content of each entry in a transaction index.

    Raises ``LogError`` at a damaged or truncated entry, and ``OSError`` if the file is unreadable.
    """
    with path.open("rb") as file:
        for position in count(step=_ABORTED_TRANSACTION_BYTES):
            data = file.read(_ABORTED_TRANSACTION_BYTES)
            if not data:
                return
            if len(data) < _ABORTED_TRANSACTION_BYTES:
                reason = f"an entry of {_ABORTED_TRANSACTION_BYTES} bytes, but only {len(data)} are left"
                raise LogError(reason, path, position)

            decoded = _decode(AbortedTxn, data, path, position)
            assert isinstance(decoded.message, AbortedTxn)
            yield decoded.version, decoded.message


def compute_first_sequence(producer: ProducerEntry) -> int:
    """Return the first sequence number of the producer's last batch. Sequences wrap to 0 after 2³¹-1."""
    return (producer.last_sequence - producer.offset_delta) % 2**31


def _decode(message_class: type[ProducerSnapshot | AbortedTxn], data: bytes, path: Path, position: int) -> Prefixed:
    """Decode ``data``, which was read from ``path`` at ``position``, and report errors by their file position."""
    try:
        return decode_versioned(SchemaSet.bundled(), message_class, data)
    except DecodeError as error:
        field = error.path or message_class.NAME
        raise LogError(f"{field}: {error.reason}", path, position + error.offset) from None
