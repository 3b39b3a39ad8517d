"""Encodes records as a batch of message format 2."""

from __future__ import annotations

import struct
from collections.abc import Sequence
from operator import attrgetter

from kafkaproto.errors import EncodeError
from kafkaproto.records.batch import (
    ATTRIBUTES_AT,
    CONTROL,
    DELETE_HORIZON,
    HEADER,
    IN_C,
    LENGTH_END,
    LOG_APPEND_TIME,
    MAGIC,
    TRANSACTIONAL,
)
from kafkaproto.records.compression import Compression, compress
from kafkaproto.records.record import Record
from kafkaproto.records.record_encoder import encode_records

_get_timestamp = attrgetter("timestamp")
_INT32_LIMIT = 2**31
_CODECS = tuple(Compression)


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
    """Encode records as one batch. Their offsets must ascend.

    Without records, the result is an empty batch like those that compaction leaves. ``base_offset`` defaults to the
    offset of the first record. ``log_append_time``, in ms, overrides the timestamp of every record.

    Raises ``EncodeError`` for offsets that do not ascend, numbers out of range, and a batch over 2 GiB.
    """
    if base_offset is None:
        base_offset = records[0].offset if records else 0

    attributes: int = compression
    if transactional:
        attributes |= TRANSACTIONAL
    if control:
        attributes |= CONTROL

    if delete_horizon_ms is None:
        base_timestamp = records[0].timestamp if records else -1
    else:
        # The delete horizon is stored in place of the base timestamp (KIP-534).
        base_timestamp = delete_horizon_ms
        attributes |= DELETE_HORIZON

    max_timestamp = -1
    if log_append_time is not None:
        max_timestamp = log_append_time
        attributes |= LOG_APPEND_TIME

    if IN_C is not None and compression in _CODECS:
        data = IN_C.write(
            records,
            base_offset,
            leader_epoch,
            attributes,
            base_timestamp,
            max_timestamp,
            producer_id,
            producer_epoch,
            base_sequence,
        )
        if data is not None:
            return data

    from crc32c import crc32c

    if log_append_time is None:
        max_timestamp = max(map(_get_timestamp, records), default=-1)
    body = compress(compression, encode_records(records, base_offset, base_timestamp))
    last_offset_delta = records[-1].offset - base_offset if records else 0
    if last_offset_delta >= _INT32_LIMIT or len(body) + HEADER.size >= _INT32_LIMIT:
        reason = f"{len(body)} bytes up to offset {base_offset + last_offset_delta} from {base_offset}"
        raise EncodeError(reason, message="RecordBatch")

    length = HEADER.size - LENGTH_END + len(body)
    before_checksum = (base_offset, length, leader_epoch, MAGIC)
    after_checksum = (
        attributes,
        last_offset_delta,
        base_timestamp,
        max_timestamp,
        producer_id,
        producer_epoch,
        base_sequence,
        len(records),
    )

    # The checksum covers the rest of the header, so the header is first packed with a checksum of 0.
    try:
        draft_header = HEADER.pack(*before_checksum, 0, *after_checksum)
    except struct.error as error:
        raise EncodeError(str(error), message="RecordBatch") from None
    header_checksum = crc32c(draft_header[ATTRIBUTES_AT:])
    checksum = crc32c(body, header_checksum)
    return HEADER.pack(*before_checksum, checksum, *after_checksum) + body
