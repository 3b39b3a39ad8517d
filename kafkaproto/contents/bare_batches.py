"""Recognizes and explains record batches without a message around them: a test fixture, or a log segment."""

from __future__ import annotations

from contextlib import suppress

from kafkaproto.constants import METADATA_TOPIC
from kafkaproto.contents.expand import build_batch_reader
from kafkaproto.contents.metadata_detection import is_metadata_log, may_be_secret_metadata
from kafkaproto.explanation.rows import Explanation
from kafkaproto.explanation.streams import find_rows_end, gather_until_error
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.records.batch import (
    ATTRIBUTES_AT,
    COMPRESSION_MASK,
    DELETE_HORIZON,
    HEADER,
    MAGIC,
    RecordBatch,
    decode_batch,
    iter_batches,
)
from kafkaproto.records.compression import Compression
from kafkaproto.records.errors import BatchError
from kafkaproto.records.legacy import LegacyBatch
from kafkaproto.sets import SchemaSet


def starts_with_batch(data: bytes) -> bool:
    """Whether the bytes begin with a batch of any format that has a valid checksum."""
    first = _decode_first(data)
    return first is not None and first.is_valid


def resembles_batch(data: bytes) -> bool:
    """Whether the bytes may begin with a damaged or truncated batch. A request without its length can look so too."""
    # Where a frame has its length, a batch has the upper half of its offset. That is 0 up to four billion records.
    if 0 < int.from_bytes(data[:LENGTH_BYTES]) <= len(data) - LENGTH_BYTES:
        return False
    first = _decode_first(data)
    if isinstance(first, LegacyBatch):
        return _has_key_and_value(first)
    return _has_plausible_header(data)


def explain_batches(schemas: SchemaSet, data: bytes) -> Explanation:
    """Explain consecutive batches of any format, with the messages in their records.

    ``fault`` is the error at which the rows end, or else the first one that a row only notes. A key or value that does
    not decode is nested content, and no such error.

    The topic is unknown, so all that may be metadata is hidden unless it is expanded.
    """
    is_metadata = is_metadata_log(schemas, data)

    def screen(key: bytes | None, value: bytes | None, has_valid_checksum: bool) -> str:
        # Damage can make a metadata record look like any other, or move its secret into a public field.
        if not has_valid_checksum:
            return "the checksum is invalid"
        if not is_metadata and may_be_secret_metadata(schemas, key, value or b""):
            return "may be a metadata record"
        return ""

    topic = METADATA_TOPIC if is_metadata else None
    reader = build_batch_reader(schemas, topic, secret=is_metadata, screen=screen)
    rows, error = gather_until_error(lambda: reader.iter_rows(data))
    hidden_from = _find_hidden_start(data, find_rows_end(rows))
    return Explanation("record batches", data, rows, error or reader.noted_error, hidden_from)


def _find_hidden_start(data: bytes, rows_end: int) -> int:
    """The bytes after the rows are hidden, except for the header of a batch that was cut short."""
    valid_end = 0
    with suppress(BatchError):
        for batch in iter_batches(data, verify=False, legacy=True):
            valid_end = batch.position + batch.size
    is_header = valid_end == rows_end and _has_plausible_header(data[rows_end : rows_end + HEADER.size])
    return rows_end + HEADER.size if is_header else rows_end


def _decode_first(data: bytes) -> RecordBatch | None:
    try:
        return decode_batch(data, verify=False, legacy=True)
    except BatchError:
        return None


def _has_key_and_value(message: LegacyBatch) -> bool:
    try:
        message.key_and_value()
    except BatchError:
        return False
    return True


def _has_plausible_header(data: bytes) -> bool:
    """Whether a producer could have written these fields. Length and checksum are often invalid, so are ignored."""
    if len(data) < ATTRIBUTES_AT + 2:
        return False
    header = data[: HEADER.size].ljust(HEADER.size, b"\0")
    base_offset, _, leader_epoch, magic, _, attributes, last_offset_delta, *optional, count = HEADER.unpack(header)
    has_known_attributes = 0 <= attributes < 2 * DELETE_HORIZON and attributes & COMPRESSION_MASK <= max(Compression)
    # In these fields -1 means that there is no value.
    has_valid_numbers = min(leader_epoch, last_offset_delta, *optional) >= -1 and min(base_offset, count) >= 0
    return bool(magic == MAGIC and has_known_attributes and has_valid_numbers)
