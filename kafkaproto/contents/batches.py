"""Makes rows of record batches and of the records in them, compressed ones too."""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import lru_cache

from kafkaproto.contents.messages import RecordRows
from kafkaproto.errors import DecodeError
from kafkaproto.explanation.rows import Kind, Row, collect_rows, shift_rows
from kafkaproto.explanation.streams import gather_until_error
from kafkaproto.layout.text import text_in
from kafkaproto.records.batch import HEADER, RecordBatch, iter_batches
from kafkaproto.records.compression import Compression
from kafkaproto.records.compression_support import describe_unsupported_compression
from kafkaproto.records.errors import BatchError
from kafkaproto.records.fields import LONG_VARINT, FieldReader
from kafkaproto.records.legacy import LegacyBatch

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
_HEADERS = (_LEGACY_HEADER, (*_LEGACY_HEADER, ("timestamp", "int64", "q")), _HEADER)
"""By message format."""

Screen = Callable[[bytes | None, bytes | None, bool], str]
"""Gets a record's key and value, and whether its checksum is valid. Returns the reason to hide it, or an empty text."""


class BatchReader:
    """Produces the rows of batches.

    ``open_record`` gets a record's key and value, and whether it is a control record. It returns the rows of the
    messages in them, or raises ``DecodeError``. If the records are ``secret``, undecoded content is hidden.
    A record that ``screen`` rejects is hidden completely, and is not expanded.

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
        # Compressed bytes are shown only if all records in them are. The screen has not seen those after an error.
        self._hides_compressed = secret or screen is not None
        self.rows: list[Row] = []
        self.fault = ""
        self.noted_error: DecodeError | None = None

    def read(self, data: bytes) -> None:
        """Collect all rows in ``rows``, and in ``fault`` why they end before the bytes do."""
        rows, error = gather_until_error(lambda: self.iter_rows(data))
        self.rows += collect_rows(rows)
        if error is not None:
            self.fault = str(error)

    def iter_rows(self, data: bytes) -> Iterator[Row]:
        """The rows of all batches. Raises ``DecodeError`` where they cannot continue; other errors become notes."""
        for number, batch in enumerate(iter_batches(data, verify=False, legacy=True)):
            path = f"[{number}]"
            is_valid = self._verify_checksum(batch, batch.position + batch.CRC_AT)
            if isinstance(batch, LegacyBatch):
                yield from self._legacy_message(batch, path, is_valid=is_valid)
                continue
            yield Row(batch.position, b"", 0, path, path, 0, Kind.STRUCT, "RecordBatch", None)
            yield from _header(batch, path)
            if batch.compression is Compression.NONE:
                yield from self._records(batch, path, is_valid=is_valid)
            else:
                yield self._compressed_records(batch, path, is_valid=is_valid)

    def _legacy_message(self, message: LegacyBatch, path: str, *, is_valid: bool) -> Iterator[Row]:
        yield Row(message.position, b"", 0, path, path, 0, Kind.STRUCT, "Message", None)
        rows = list(_header(message, path))
        yield from rows
        for name, content in zip(("key", "value"), message.key_and_value(), strict=True):
            start = rows[-1].end
            raw = message.data[start : start + 4 + len(content or b"")]
            rows.append(replace(self._content_row(start, raw, path, name, content), depth=1))
        key, value = rows[-2:]
        if message.compression is Compression.NONE:
            reason = self._find_reason_to_hide(key, value, is_valid=is_valid)
            yield from _hide_contents(key, value, reason) if reason else self._opened(key, value, is_control=False)
            return
        yield _hide(key) if self._hides_compressed else key

        def produce() -> Iterator[Row]:
            for number, inner in enumerate(message.messages()):
                is_inner_valid = self._verify_checksum(inner, value.offset)
                yield from self._legacy_message(inner, f"[{number}]", is_valid=is_valid and is_inner_valid)

        inside, error = gather_until_error(produce)
        if error is not None:
            raise error
        packed = replace(value, kind=Kind.COMPRESSED, note="the next offsets count decompressed bytes")
        if self._hides_compressed:
            packed = _hide(packed)
        yield self._note_compression(message, packed.holding(inside))

    def _compressed_records(self, batch: RecordBatch, path: str, *, is_valid: bool) -> Row:
        _, _, size = batch.record_span()
        inside, error = gather_until_error(lambda: self._records(batch, path, is_valid=is_valid))
        start = batch.position + HEADER.size
        raw, name = batch.data[start : batch.position + batch.size], batch.compression.name.lower()
        note = f"{size} bytes when decompressed, in which the next offsets count"
        packed = Row(
            start, raw, 0, f"{path}.records", name, 1, Kind.COMPRESSED, "bytes", raw, note, self._hides_compressed
        )
        if error is not None:
            self._note_error(str(error), "records", start)
        return self._note_compression(batch, packed.holding(inside, "" if error is None else str(error)))

    def _note_compression(self, batch: RecordBatch, packed: Row) -> Row:
        """The row of compressed records, with a note if Kafka cannot decompress them."""
        reason = describe_unsupported_compression(batch)
        if not reason:
            return packed
        self._note_error(reason, "records", packed.offset)
        return replace(packed, note=f"{packed.note}; {reason}")

    def _verify_checksum(self, batch: RecordBatch, offset: int) -> bool:
        """Whether the checksum is valid. An invalid one is noted."""
        try:
            batch.check()
        except DecodeError as error:
            self._note_error(error.reason, error.path, offset)
            return False
        return True

    def _note_error(self, reason: str, path: str, offset: int) -> None:
        if self.noted_error is None:
            self.noted_error = BatchError(reason, (path, offset))

    def _records(self, batch: RecordBatch, path: str, *, is_valid: bool) -> Iterator[Row]:
        data, position, end = batch.record_span()
        for number in range(batch.count):
            name = f"records[{number}]"
            # An invalid record gets no rows, since a bad length could expose secrets in the following bytes.
            FieldReader(data, position, name, end).check_record()
            fields = FieldReader(data, position, name, end)
            yield from self._record(batch, fields, f"{path}.{name}", f"[{number}]", is_valid=is_valid)
            position = fields.pos
        batch.check_end(position, end)

    def _record(
        self, batch: RecordBatch, fields: FieldReader, path: str, name: str, *, is_valid: bool
    ) -> Iterator[Row]:
        start = fields.pos
        fields.varint("length")
        fields.pos += 1
        timestamp = batch.base_timestamp + fields.varint("timestampDelta", LONG_VARINT)
        offset = batch.base_offset + fields.varint("offsetDelta")
        date = _date(batch.max_timestamp if batch.has_log_append_time else timestamp)
        yield Row(start, fields.data[start : fields.pos], 0, path, name, 1, Kind.RECORD, "Record", offset, date)
        key, value = self._sized(fields, path, "key"), self._sized(fields, path, "value")
        headers = self._headers(fields, path)
        if reason := self._find_reason_to_hide(key, value, is_valid=is_valid):
            yield from _hide_contents(key, value, reason)
            yield from map(_hide, headers)
        else:
            yield from self._opened(key, value, is_control=batch.is_control)
            yield from headers

    def _find_reason_to_hide(self, key: Row, value: Row, *, is_valid: bool) -> str:
        if self._screen is None:
            return ""
        return self._screen(_extract_content(key), _extract_content(value), is_valid)

    def _sized(self, fields: FieldReader, path: str, name: str) -> Row:
        """A value after its length."""
        start = fields.pos
        value = fields.sized(name)
        return self._content_row(start, fields.data[start : fields.pos], path, name, value)

    def _content_row(self, start: int, raw: bytes, path: str, name: str, value: bytes | None) -> Row:
        text = None if value is None else text_in(value)
        return Row(
            start, raw, len(raw) - len(value or b""), f"{path}.{name}", name.rpartition(".")[2], 2, Kind.FIELD,
            "bytes" if text is None else "text", value if text is None else text,
            hidden=self._secret and value is not None,
        )  # fmt: skip

    def _opened(self, key: Row, value: Row, *, is_control: bool) -> Iterator[Row]:
        try:
            within = self._open_record(_extract_content(key), _extract_content(value), is_control)
        except DecodeError as error:
            yield key
            yield value.holding((), str(error))
        else:
            for row, rows in zip((key, value), within, strict=True):
                yield row.holding(shift_rows(rows, row.offset + row.head)) if rows else row

    def _headers(self, fields: FieldReader, path: str) -> Iterator[Row]:
        start = fields.pos
        count = fields.varint("headers")
        yield Row(
            start, fields.data[start : fields.pos], 0, f"{path}.headers", "headers", 2, Kind.COUNT, "[]Header", count
        )
        for number in range(count):
            for name in ("key", "value"):
                yield self._sized(fields, path, f"headers[{number}].{name}")


def _extract_content(row: Row) -> bytes | None:
    """The bytes of a key or value, without their length."""
    if row.value is None or isinstance(row.value, bytes):
        return row.value
    return row.raw[row.head :]


def _hide_contents(key: Row, value: Row, reason: str) -> tuple[Row, Row]:
    return _hide(key), replace(_hide(value), note=reason)


def _hide(row: Row) -> Row:
    """The row with its content hidden. Counts and nulls have none."""
    has_content = isinstance(row.value, str | bytes)
    return replace(row, hidden=has_content)


def _header(batch: RecordBatch, path: str) -> Iterator[Row]:
    notes = {
        "crc": "" if batch.is_valid else f"the bytes have {batch.checksum}",
        "attributes": _attributes(batch),
        "base_timestamp": _date(batch.base_timestamp),
        "max_timestamp": _date(batch.max_timestamp),
        "timestamp": _date(batch.base_timestamp),
    }
    at = batch.position
    for name, kind, code in _HEADERS[batch.magic]:
        raw = batch.data[at : at + struct.calcsize(f">{code}")]
        (value,) = struct.unpack(f">{code}", raw)
        yield Row(at, raw, 0, f"{path}.{name}", name, 1, Kind.FIELD, kind, value, notes.get(name, ""))
        at += len(raw)
    if not isinstance(batch, LegacyBatch):
        raw = batch.data[at : batch.position + HEADER.size]
        yield Row(at, raw, 0, f"{path}.records", "records", 1, Kind.COUNT, "[]Record", batch.count)


def _attributes(batch: RecordBatch) -> str:
    said = {
        batch.compression.name.lower(): batch.compression is not Compression.NONE,
        "log append time": batch.has_log_append_time,
        "transactional": batch.is_transactional,
        "control": batch.is_control,
    }
    return ", ".join(name for name, is_so in said.items() if is_so)


@lru_cache(maxsize=1024)
def _date(timestamp: int) -> str:
    """The time in UTC; empty if it is negative or out of range."""
    try:
        date = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(milliseconds=timestamp)
    except OverflowError:
        return ""
    return "" if timestamp < 0 else date.isoformat(timespec="milliseconds").replace("+00:00", "Z")
