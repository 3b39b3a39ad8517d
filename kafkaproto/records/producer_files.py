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

PRODUCER_SNAPSHOT_SUFFIX, TRANSACTION_INDEX_SUFFIX = ".snapshot", ".txnindex"

_CRC_AT, _CRC_END = 2, 6
"""The checksum of a snapshot follows its version, and covers the rest of the file."""

_ABORTED_TRANSACTION_BYTES = 34
"""A version and four int64."""


class ProducerState(NamedTuple):
    """The producers in a snapshot. Kafka ignores the ``trailing`` bytes after them."""

    producers: list[ProducerEntry]
    trailing: int


def read_producer_snapshot(path: Path) -> ProducerState:
    """Raises ``LogError`` if the file is damaged, and ``OSError``."""
    data = path.read_bytes()
    decoded = _decode(ProducerSnapshot, data, path, 0)
    snapshot = decoded.message
    assert isinstance(snapshot, ProducerSnapshot)
    checksum = crc32c(memoryview(data)[_CRC_END:])
    if checksum != snapshot.crc:
        raise LogError(f"the checksum is {checksum}, the header says {snapshot.crc}", path, _CRC_AT)
    return ProducerState(snapshot.producer_entries, decoded.trailing)


def read_transaction_index(path: Path) -> Iterator[tuple[int, AbortedTxn]]:
    """The version and content of each entry. Raises ``LogError`` at a damaged or truncated one, and ``OSError``."""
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
    """The first sequence of the producer's last batch. After 2³¹-1, sequences start again at 0."""
    return (producer.last_sequence - producer.offset_delta) % 2**31


def _decode(which: type[ProducerSnapshot | AbortedTxn], data: bytes, path: Path, position: int) -> Prefixed:
    try:
        return decode_versioned(SchemaSet.bundled(), which, data)
    except DecodeError as error:
        raise LogError(f"{error.path or which.NAME}: {error.reason}", path, position + error.offset) from None
