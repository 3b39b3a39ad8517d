"""Recognizes and explains record batches without a message around them: a test fixture, or a log segment.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

from contextlib import suppress

from kafkaproto.common.constants import METADATA_TOPIC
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

_ATTRIBUTES_END = ATTRIBUTES_AT + 2

_ATTRIBUTES_LIMIT = 2 * DELETE_HORIZON
"""Valid attributes are below this value, since the delete horizon flag is the highest defined bit."""


def starts_with_batch(data: bytes) -> bool:
    """Return whether the bytes begin with a batch of any format that has a valid checksum."""
    first_batch = _decode_first_batch(data)
    return first_batch is not None and first_batch.is_valid


def resembles_batch(data: bytes) -> bool:
    """Return whether the bytes may begin with a damaged or truncated batch.

    A request without its length prefix can also pass this test.
    """
    # A frame has its length where a batch has the upper half of its offset, which is 0 up to four billion records.
    frame_length = int.from_bytes(data[:LENGTH_BYTES])
    if 0 < frame_length <= len(data) - LENGTH_BYTES:
        return False
    first_batch = _decode_first_batch(data)
    if isinstance(first_batch, LegacyBatch):
        return _has_key_and_value(first_batch)
    return _has_plausible_header(data)


def explain_batches(schemas: SchemaSet, data: bytes) -> Explanation:
    """Explain consecutive batches of any format, with the messages in their records.

    The ``fault`` of the result is the error at which the rows end. If the rows are complete, it is the first error
    after which they continue, such as an invalid checksum. A key or value that does not decode is nested content, and
    never becomes the ``fault``.

    The topic is unknown, so a record that may be metadata is hidden unless it is expanded.
    """
    is_metadata = is_metadata_log(schemas, data)

    def find_reason_to_hide(key: bytes | None, value: bytes | None, has_valid_checksum: bool) -> str:
        # Damage can make a metadata record look like any other, or move its secret into a public field.
        if not has_valid_checksum:
            return "the checksum is invalid"
        if not is_metadata and may_be_secret_metadata(schemas, key, value or b""):
            return "may be a metadata record"
        return ""

    topic = METADATA_TOPIC if is_metadata else None
    reader = build_batch_reader(schemas, topic, secret=is_metadata, screen=find_reason_to_hide)
    rows, error = gather_until_error(lambda: reader.iter_rows(data))
    hidden_from = _find_hidden_start(data, find_rows_end(rows))
    return Explanation("record batches", data, rows, fault=error or reader.noted_error, hidden_from=hidden_from)


def _find_hidden_start(data: bytes, rows_end: int) -> int:
    """Return the offset from which the bytes after the rows are hidden.

    All of those bytes are hidden, except for the header of a truncated batch.
    """
    valid_end = 0
    with suppress(BatchError):
        for batch in iter_batches(data, verify=False, legacy=True):
            valid_end = batch.position + batch.size

    header_end = rows_end + HEADER.size
    if valid_end == rows_end and _has_plausible_header(data[rows_end:header_end]):
        return header_end
    return rows_end


def _decode_first_batch(data: bytes) -> RecordBatch | None:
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
    """Return whether a producer could have written the batch header at the start of the data.

    The length and the checksum are ignored, since they are often invalid in damaged input.
    """
    if len(data) < _ATTRIBUTES_END:
        return False

    header = data[: HEADER.size].ljust(HEADER.size, b"\0")
    base_offset, _, leader_epoch, magic, _, attributes, last_offset_delta, *other_fields, count = HEADER.unpack(header)
    has_known_flags = 0 <= attributes < _ATTRIBUTES_LIMIT
    has_known_compression = attributes & COMPRESSION_MASK <= max(Compression)
    # The other fields are the timestamps and the producer's id, epoch and sequence. In all of these, -1 means unset.
    has_valid_optional_fields = min(leader_epoch, last_offset_delta, *other_fields) >= -1
    has_valid_numbers = has_valid_optional_fields and base_offset >= 0 and count >= 0
    return bool(magic == MAGIC and has_known_flags and has_known_compression and has_valid_numbers)
