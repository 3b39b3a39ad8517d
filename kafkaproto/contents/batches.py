"""Builds the explanation rows of record batches and of their records, which may be compressed.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import lru_cache

from kafkaproto.contents.messages import RecordRows
from kafkaproto.errors import DecodeError
from kafkaproto.explanation.rows import Kind, Row, collect_rows, make_row, shift_rows
from kafkaproto.explanation.streams import gather_until_error
from kafkaproto.layout.text import text_in
from kafkaproto.records.batch import HEADER, RecordBatch, iter_batches
from kafkaproto.records.compression import Compression
from kafkaproto.records.compression_support import describe_unsupported_compression
from kafkaproto.records.errors import BatchError
from kafkaproto.records.fields import LONG_VARINT, FieldReader
from kafkaproto.records.legacy import LegacyBatch

# Each field of a header has a name, a Kafka type and a ``struct`` format character.
_HEADER = (
    ("base_offset", "int64", "q"),
    ("length", "int32", "i"),
    ("partition_leader_epoch", "int32", "i"),
    ("magic", "int8", "b"),
    ("crc", "uint32", "I"),
    ("attributes", "int16", "h"),
    ("last_offset_delta", "int32", "i"),
    ("base_timestamp", "int64", "q"),
    ("max_timestamp", "int64", "q"),
    ("producer_id", "int64", "q"),
    ("producer_epoch", "int16", "h"),
    ("base_sequence", "int32", "i"),
)
"""The fields of a batch before its record count."""

_LEGACY_HEADER = (
    ("offset", "int64", "q"),
    ("length", "int32", "i"),
    ("crc", "uint32", "I"),
    ("magic", "int8", "b"),
    ("attributes", "int8", "b"),
)
_HEADERS_BY_MAGIC = (_LEGACY_HEADER, (*_LEGACY_HEADER, ("timestamp", "int64", "q")), _HEADER)
"""The header fields of the message formats 0, 1 and 2."""

_LEGACY_LENGTH_BYTES = 4
"""The size of the length before a key or value in the message formats 0 and 1."""

_NO_PREFIX = 0
"""The ``head`` of a row whose value has no length prefix."""

_RECORD_DEPTH = 1
_RECORD_FIELD_DEPTH = 2

Screen = Callable[[bytes | None, bytes | None, bool], str]
"""Decides whether a record is hidden.

The arguments are the record's key and value, and whether its checksum is valid. The result is the reason to hide the
record, or an empty string to show it.
"""


class BatchReader:
    """Produces the explanation rows of record batches.

    ``open_record`` is called with a record's key and value, and whether it is a control record. It returns the rows of
    the messages in the key and value, or raises ``DecodeError``. If the records are ``secret``, undecoded content is
    hidden. A record that ``screen`` rejects is hidden completely, and is not expanded.

    ``noted_error`` is the first error in a batch after which the rows continue, such as an invalid checksum.
    """

    def __init__(
        self,
        open_record: Callable[[bytes | None, bytes | None, bool], RecordRows],
        *,
        secret: bool,
        screen: Screen | None = None,
    ) -> None:
        self._open_record = open_record
        self._secret = secret
        self._screen = screen
        # Compressed bytes are shown only if all of their records are. Records after an error are never screened, so
        # a screen hides the compressed bytes by default.
        self._hides_compressed = secret or screen is not None
        self.rows: list[Row] = []
        self.fault = ""
        self.noted_error: DecodeError | None = None

    def read(self, data: bytes) -> None:
        """Append the rows of all batches to ``rows``. If an error ends them early, store its text in ``fault``."""
        rows, error = gather_until_error(lambda: self.iter_rows(data))
        self.rows += collect_rows(rows)
        if error is not None:
            self.fault = str(error)

    def iter_rows(self, data: bytes) -> Iterator[Row]:
        """Yield the rows of all batches.

        Raises ``DecodeError`` where the rows cannot continue. Other errors become notes.
        """
        # The rows are cut from ``batch.data``, which is the whole input only if that is a ``bytes`` object.
        for index, batch in enumerate(iter_batches(bytes(data), verify=False, legacy=True)):
            path = f"[{index}]"
            has_valid_crc = self._verify_checksum(batch, batch.position + batch.CRC_AT)
            if isinstance(batch, LegacyBatch):
                yield from self._iter_legacy_rows(batch, path, has_valid_crc=has_valid_crc)
                continue

            yield Row(
                offset=batch.position,
                raw=b"",
                head=0,
                path=path,
                name=path,
                depth=0,
                kind=Kind.STRUCT,
                type="RecordBatch",
                value=None,
            )
            yield from _iter_header_rows(batch, path)
            if batch.compression is Compression.NONE:
                yield from self._iter_all_record_rows(batch, path, has_valid_crc=has_valid_crc)
            else:
                yield self._build_compressed_row(batch, path, has_valid_crc=has_valid_crc)

    def _iter_legacy_rows(self, message: LegacyBatch, path: str, *, has_valid_crc: bool) -> Iterator[Row]:
        """Yield the rows of a message of format 0 or 1, whose value may hold compressed messages."""
        yield Row(
            offset=message.position,
            raw=b"",
            head=0,
            path=path,
            name=path,
            depth=0,
            kind=Kind.STRUCT,
            type="Message",
            value=None,
        )
        header_rows = list(_iter_header_rows(message, path))
        yield from header_rows

        key_bytes, value_bytes = message.key_and_value()
        key = self._build_legacy_content_row(message, path, "key", key_bytes, start=header_rows[-1].end)
        value = self._build_legacy_content_row(message, path, "value", value_bytes, start=key.end)

        if message.compression is not Compression.NONE:
            yield _hide(key) if self._hides_compressed else key
            yield self._expand_legacy_value(message, value, has_valid_crc=has_valid_crc)
        elif reason := self._find_reason_to_hide(key, value, has_valid_crc=has_valid_crc):
            yield from _hide_contents(key, value, reason)
        else:
            yield from self._expand_contents(key, value, is_control=False)

    def _build_legacy_content_row(
        self, message: LegacyBatch, path: str, name: str, content: bytes | None, *, start: int
    ) -> Row:
        """Return the row of a key or value in message format 0 or 1, whose length prefix begins at ``start``."""
        end = start + _LEGACY_LENGTH_BYTES + len(content or b"")
        row = self._build_content_row(start, message.data[start:end], path, name, content)
        return replace(row, depth=1)

    def _expand_legacy_value(self, message: LegacyBatch, value: Row, *, has_valid_crc: bool) -> Row:
        """Return the value row of a compressed message, with the rows of the inner messages nested in it."""

        def iter_inner_rows() -> Iterator[Row]:
            for index, inner_message in enumerate(message.messages()):
                is_inner_valid = self._verify_checksum(inner_message, value.offset)
                yield from self._iter_legacy_rows(
                    inner_message, f"[{index}]", has_valid_crc=has_valid_crc and is_inner_valid
                )

        inner_rows, error = gather_until_error(iter_inner_rows)
        if error is not None:
            raise error

        compressed_row = replace(value, kind=Kind.COMPRESSED, note="the next offsets count decompressed bytes")
        if self._hides_compressed:
            compressed_row = _hide(compressed_row)
        return self._note_unsupported_compression(message, compressed_row.holding(inner_rows))

    def _build_compressed_row(self, batch: RecordBatch, path: str, *, has_valid_crc: bool) -> Row:
        """Return one row for the compressed bytes of a batch, with the rows of the records nested in it."""
        _, _, decompressed_size = batch.record_span()
        record_rows, error = gather_until_error(
            lambda: self._iter_all_record_rows(batch, path, has_valid_crc=has_valid_crc)
        )

        start = batch.position + HEADER.size
        raw = batch.data[start : batch.position + batch.size]
        compressed_row = Row(
            offset=start,
            raw=raw,
            head=0,
            path=f"{path}.records",
            name=batch.compression.name.lower(),
            depth=1,
            kind=Kind.COMPRESSED,
            type="bytes",
            value=raw,
            note=f"{decompressed_size} bytes when decompressed, in which the next offsets count",
            hidden=self._hides_compressed,
        )

        error_text = ""
        if error is not None:
            error_text = str(error)
            self._note_error(error_text, "records", start)
        return self._note_unsupported_compression(batch, compressed_row.holding(record_rows, error_text))

    def _note_unsupported_compression(self, batch: RecordBatch, compressed_row: Row) -> Row:
        """Return the row of compressed records, with a note if Kafka cannot decompress them."""
        reason = describe_unsupported_compression(batch)
        if not reason:
            return compressed_row
        self._note_error(reason, "records", compressed_row.offset)
        return replace(compressed_row, note=f"{compressed_row.note}; {reason}")

    def _verify_checksum(self, batch: RecordBatch, offset: int) -> bool:
        """Return whether the checksum is valid. If it is invalid, note an error at ``offset``."""
        try:
            batch.check()
        except DecodeError as error:
            self._note_error(error.reason, error.path, offset)
            return False
        return True

    def _note_error(self, reason: str, path: str, offset: int) -> None:
        if self.noted_error is None:
            self.noted_error = BatchError(reason, (path, offset))

    # The methods below run once per record. They create rows with positional arguments, which is measurably faster.

    def _iter_all_record_rows(self, batch: RecordBatch, path: str, *, has_valid_crc: bool) -> Iterator[Row]:
        data, position, end = batch.record_span()
        for index in range(batch.count):
            name = f"records[{index}]"
            # An invalid record gets no rows, since a bad length could expose secrets in the following bytes.
            FieldReader(data, position, name, end).check_record()
            fields = FieldReader(data, position, name, end)
            yield from self._iter_record_rows(
                batch, fields, f"{path}.{name}", f"[{index}]", has_valid_crc=has_valid_crc
            )
            position = fields.pos
        batch.check_end(position, end)

    def _iter_record_rows(
        self, batch: RecordBatch, fields: FieldReader, path: str, name: str, *, has_valid_crc: bool
    ) -> Iterator[Row]:
        """Read one record from ``fields``, and yield the rows of its start, key, value and headers."""
        start = fields.pos
        fields.varint("length")
        fields.pos += 1  # the attributes byte
        timestamp = batch.base_timestamp + fields.varint("timestampDelta", LONG_VARINT)
        record_offset = batch.base_offset + fields.varint("offsetDelta")
        if batch.has_log_append_time:
            timestamp = batch.max_timestamp
        raw = fields.data[start : fields.pos]
        note = _format_timestamp(timestamp)
        yield make_row(start, raw, _NO_PREFIX, path, name, _RECORD_DEPTH, Kind.RECORD, "Record", record_offset, note)

        key = self._read_content_row(fields, path, "key")
        value = self._read_content_row(fields, path, "value")
        headers = self._iter_record_header_rows(fields, path)
        if reason := self._find_reason_to_hide(key, value, has_valid_crc=has_valid_crc):
            yield from _hide_contents(key, value, reason)
            yield from map(_hide, headers)
        else:
            yield from self._expand_contents(key, value, is_control=batch.is_control)
            yield from headers

    def _find_reason_to_hide(self, key: Row, value: Row, *, has_valid_crc: bool) -> str:
        if self._screen is None:
            return ""
        return self._screen(_extract_content(key), _extract_content(value), has_valid_crc)

    def _read_content_row(self, fields: FieldReader, path: str, name: str) -> Row:
        """Read a length-prefixed key or value, and return its row."""
        start = fields.pos
        content = fields.sized(name)
        raw = fields.data[start : fields.pos]
        return self._build_content_row(start, raw, path, name, content)

    def _build_content_row(self, start: int, raw: bytes, path: str, name: str, content: bytes | None) -> Row:
        """Return the row of a key or value. ``raw`` is the length prefix followed by the ``content``."""
        text = None if content is None else text_in(content)
        type_name = "bytes" if text is None else "text"
        value = content if text is None else text
        prefix_size = len(raw) - len(content or b"")
        field_path = f"{path}.{name}"
        _, _, label = name.rpartition(".")
        hidden = self._secret and content is not None
        return make_row(
            start, raw, prefix_size, field_path, label, _RECORD_FIELD_DEPTH, Kind.FIELD, type_name, value, hidden=hidden
        )

    def _expand_contents(self, key: Row, value: Row, *, is_control: bool) -> Iterator[Row]:
        """Yield the key and value rows with their embedded messages. A decode error becomes a note of the value."""
        try:
            message_rows = self._open_record(_extract_content(key), _extract_content(value), is_control)
        except DecodeError as error:
            yield key
            yield value.holding((), str(error))
            return

        for row, inner_rows in zip((key, value), message_rows, strict=True):
            if inner_rows:
                yield row.holding(shift_rows(inner_rows, row.offset + row.head))
            else:
                yield row

    def _iter_record_header_rows(self, fields: FieldReader, path: str) -> Iterator[Row]:
        start = fields.pos
        count = fields.varint("headers")
        raw = fields.data[start : fields.pos]
        yield make_row(
            start, raw, _NO_PREFIX, f"{path}.headers", "headers", _RECORD_FIELD_DEPTH, Kind.COUNT, "[]Header", count
        )
        for index in range(count):
            for name in ("key", "value"):
                yield self._read_content_row(fields, path, f"headers[{index}].{name}")


def _extract_content(row: Row) -> bytes | None:
    """Return the bytes of a key or value, without the length prefix."""
    if row.value is None or isinstance(row.value, bytes):
        return row.value
    return row.raw[row.head :]


def _hide_contents(key: Row, value: Row, reason: str) -> tuple[Row, Row]:
    """Return the key and value rows as hidden rows, with the reason as the note of the value."""
    return _hide(key), replace(_hide(value), note=reason)


def _hide(row: Row) -> Row:
    """Return the row with its content hidden. Counts and nulls have no content, and stay visible."""
    has_content = isinstance(row.value, str | bytes)
    return replace(row, hidden=has_content)


def _iter_header_rows(batch: RecordBatch, path: str) -> Iterator[Row]:
    """Yield the rows of a batch header. In message format 2, the last one is the record count."""
    checksum_note = "" if batch.is_valid else f"the bytes have {batch.checksum}"
    notes = {
        "crc": checksum_note,
        "attributes": _describe_attributes(batch),
        "base_timestamp": _format_timestamp(batch.base_timestamp),
        "max_timestamp": _format_timestamp(batch.max_timestamp),
        "timestamp": _format_timestamp(batch.base_timestamp),
    }

    offset = batch.position
    for name, type_name, format_character in _HEADERS_BY_MAGIC[batch.magic]:
        struct_format = f">{format_character}"
        raw = batch.data[offset : offset + struct.calcsize(struct_format)]
        (value,) = struct.unpack(struct_format, raw)
        yield Row(
            offset=offset,
            raw=raw,
            head=0,
            path=f"{path}.{name}",
            name=name,
            depth=1,
            kind=Kind.FIELD,
            type=type_name,
            value=value,
            note=notes.get(name, ""),
        )
        offset += len(raw)

    if not isinstance(batch, LegacyBatch):
        yield Row(
            offset=offset,
            raw=batch.data[offset : batch.position + HEADER.size],
            head=0,
            path=f"{path}.records",
            name="records",
            depth=1,
            kind=Kind.COUNT,
            type="[]Record",
            value=batch.count,
        )


def _describe_attributes(batch: RecordBatch) -> str:
    flags = {
        batch.compression.name.lower(): batch.compression is not Compression.NONE,
        "log append time": batch.has_log_append_time,
        "transactional": batch.is_transactional,
        "control": batch.is_control,
    }
    return ", ".join(name for name, is_set in flags.items() if is_set)


@lru_cache(maxsize=1024)
def _format_timestamp(timestamp_ms: int) -> str:
    """Return the time in UTC, or an empty string if the timestamp is negative or out of range."""
    if timestamp_ms < 0:
        return ""
    try:
        date = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(milliseconds=timestamp_ms)
    except OverflowError:
        return ""
    return date.isoformat(timespec="milliseconds").replace("+00:00", "Z")
