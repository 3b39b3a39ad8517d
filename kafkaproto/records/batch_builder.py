"""Batches from records."""

from __future__ import annotations

import struct
from collections.abc import Sequence
from operator import attrgetter

from kafkaproto.errors import EncodeError
from kafkaproto.records.backend import encode_records
from kafkaproto.records.batch import (
    ATTRIBUTES_AT,
    CONTROL,
    DELETE_HORIZON,
    HEADER,
    LENGTH_END,
    LOG_APPEND_TIME,
    MAGIC,
    TRANSACTIONAL,
)
from kafkaproto.records.compression import Compression, compress
from kafkaproto.records.record import Record

_time_of = attrgetter("timestamp")
_INT32 = 2**31


def encode_batch(
    records: Sequence[Record],
    *,
    base_offset: int | None = None,
    leader_epoch: int = -1,
    compression: Compression = Compression.NONE,
    transactional: bool = False,
    control: bool = False,
    log_append_time: int | None = None,
    delete_horizon_ms: int | None = None,
    producer_id: int = -1,
    producer_epoch: int = -1,
    base_sequence: int = -1,
) -> bytes:
    """The batch of these records, whose offsets must ascend.

    Without records it is the empty batch that compaction leaves.

    The base offset is that of the first record, unless it is given. ``log_append_time``, in ms, replaces the time of
    every record. Raises ``EncodeError`` for offsets that do not ascend, numbers out of range, and a batch over 2 GiB.
    """
    first = records[0].offset if records and base_offset is None else base_offset or 0
    base_timestamp = records[0].timestamp if records else -1
    if delete_horizon_ms is not None:
        base_timestamp = delete_horizon_ms
    latest = max(map(_time_of, records), default=-1) if log_append_time is None else log_append_time
    attributes = compression | TRANSACTIONAL * transactional | CONTROL * control
    attributes |= LOG_APPEND_TIME * (log_append_time is not None) | DELETE_HORIZON * (delete_horizon_ms is not None)
    body = compress(compression, encode_records(records, first, base_timestamp))
    last = records[-1].offset - first if records else 0
    if not last < _INT32 or len(body) + HEADER.size >= _INT32:
        raise EncodeError(f"{len(body)} bytes up to offset {first + last} from {first}", message="RecordBatch")
    length = HEADER.size - LENGTH_END + len(body)
    head = (first, length, leader_epoch, MAGIC)
    tail = (last, base_timestamp, latest, producer_id, producer_epoch, base_sequence, len(records))
    from crc32c import crc32c

    try:
        unsigned = HEADER.pack(*head, 0, attributes, *tail)
    except struct.error as error:
        raise EncodeError(str(error), message="RecordBatch") from None
    checksum = crc32c(body, crc32c(unsigned[ATTRIBUTES_AT:]))
    return HEADER.pack(*head, checksum, attributes, *tail) + body
