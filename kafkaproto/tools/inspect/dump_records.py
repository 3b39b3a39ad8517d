"""Renders a record's metadata and content in the format of Kafka's ``kafka-dump-log``.

`Renderer.render` handles any record. Since a log can have millions of records, there is also a fast path:
`Renderer.render_plain_payloads` renders a whole batch of ordinary metadata or coordinator records.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property, partial
from typing import TYPE_CHECKING

from kafkaproto.backends.native import backend
from kafkaproto.codec import Read
from kafkaproto.config.secrets import HIDDEN, hide_in_form
from kafkaproto.errors import KafkaProtoError
from kafkaproto.jsonform import JsonValue
from kafkaproto.layout.text import read_text
from kafkaproto.message_codec import codec_of
from kafkaproto.messages import EndTxnMarker, RegisterControllerRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import (
    METADATA_FRAME_VERSION,
    ControlRecordType,
    coordinator_key_type,
    decode_metadata_record,
)
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.records.batch import CONTROL, MAGIC, RecordBatch
from kafkaproto.records.entries import read_control_record
from kafkaproto.records.record import Record
from kafkaproto.schema.names import snake_case
from kafkaproto.schema.secrets import may_hold_secrets
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.unknown_tags import count_unknown_tags

if TYPE_CHECKING:
    from kafkaproto.tools.inspect.dump_coordinators import CoordinatorRecord

_CONTROL_NAMES = {
    # Kafka's tool prints a colon after this name only.
    ControlRecordType.LEADER_CHANGE: "LeaderChange:",
    ControlRecordType.SNAPSHOT_HEADER: "SnapshotHeader",
    ControlRecordType.SNAPSHOT_FOOTER: "SnapshotFooter",
    ControlRecordType.KRAFT_VERSION: "KRaftVersion",
    ControlRecordType.KRAFT_VOTERS: "KRaftVoters",
}

_METADATA_FRAME = bytes([METADATA_FRAME_VERSION])

_PREFIX_BYTES = 3
"""The size of a metadata record's frame version, type and version, if each is below 128."""

_SEQUENCE_MASK = 0x7FFFFFFF
"""A producer's sequence number wraps to 0 after the largest int32."""

_encode_json = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), check_circular=False).encode

if backend == "native":
    from kafkaproto.backends.native._native import plain_json
else:

    def plain_json(value: object, /) -> str:
        """Return the value as compact JSON, or an empty string if that is not printable ASCII."""
        text = _encode_json(value)
        return text if text.isascii() and text.isprintable() else ""


_FastPathEntry = tuple[Read, Callable[[Message], dict[str, JsonValue]], str, bool]
"""The fast path's data for one type and version of metadata record.

The items are its reader, its JSON converter, the start of its payload, and whether it may hold secrets. It is a plain
tuple because it is unpacked once per record.
"""

PlainRecord = tuple[Record, str | None, str | None]
"""A record, and its key and its payload as JSON in printable ASCII.

A metadata record has no key, and a coordinator's tombstone has no payload.
"""

TOMBSTONE = "<DELETE>"
"""The text that Kafka's tool prints as the payload of a coordinator's tombstone."""


@dataclass(slots=True)
class RenderedRecord:
    """A record with the texts that are shown for it.

    * ``sequence`` is -1 without a producer.
    * ``control`` is the content of a control record, which is shown with the metadata.
    * ``key`` and ``payload`` are text, or ``None`` if absent.
    * ``data`` is the same content as a JSON value.
    * ``marker`` is the decommission marker, if the record registers a decommissioned controller.
    * ``error`` is the reason why the record could not be decoded.
    * ``message`` is the message of format 0 or 1 that holds the record, with its own checksum.
    """

    record: Record
    sequence: int
    control: str = ""
    key: str | None = None
    payload: str | None = None
    data: JsonValue = None
    marker: str = ""
    error: str = ""
    message: RecordBatch | None = None


class Renderer:
    """Renders the records of one file.

    Without a ``codec``, keys and values are shown as text. With a ``codec``, they are decoded as records of the
    internal ``topic``, or as cluster metadata if no topic is given.
    """

    def __init__(self, codec: SchemaSet | None, *, show_secrets: bool = False, topic: str | None = None) -> None:
        self._schemas = codec
        self._decode_coordinator_record = None
        if codec is not None and topic is not None:
            # That module is slow to import, and most dumps don't need it.
            from kafkaproto.tools.inspect.dump_coordinators import CoordinatorDecoder

            self._decode_coordinator_record = CoordinatorDecoder(codec, topic, self._hide_and_count_omissions).decode
        self._show_secrets = show_secrets
        self._fast_path_by_prefix: dict[bytes, _FastPathEntry] = {}
        self.hidden = 0
        """The number of values that were hidden so far."""
        self.unknown_tags = 0
        """The number of unknown tagged fields that were skipped so far."""
        self.trailing_bytes = 0
        """The number of bytes after the messages of control and coordinator records that were skipped so far."""

    def render(self, batch: RecordBatch, number: int, record: Record, *, contents: bool) -> RenderedRecord:
        """Render one record, with its key and value only if ``contents`` is set.

        If the record cannot be decoded, the result's ``error`` has the reason. ``number``, the record's index in the
        batch, does not affect the result.
        """
        sequence = -1
        if batch.base_sequence >= 0:
            sequence = (batch.base_sequence + record.offset - batch.base_offset) & _SEQUENCE_MASK

        if batch.attributes & CONTROL:
            return self._render_control(record, sequence)
        if not contents:
            return RenderedRecord(record, sequence)
        if self._decode_coordinator_record is not None:
            return self._render_coordinator(self._decode_coordinator_record, record, sequence)
        if self._schemas is not None:
            return self._render_metadata(self._schemas, record, sequence)

        key = _decode_text(record.key)
        value = _decode_text(record.value)
        if secret_count := self._count_metadata_secrets(record):
            self.hidden += secret_count
            value = HIDDEN
        return RenderedRecord(record, sequence, key=key, payload=value, data={"key": key, "value": value})

    def _render_control(self, record: Record, sequence: int) -> RenderedRecord:
        schemas = self._schemas or SchemaSet.bundled()
        try:
            control, trailing_bytes = read_control_record(record, schemas)
        except KafkaProtoError as error:
            return RenderedRecord(record, sequence, control=f"Error: {error}", error=str(error))

        type_name = control.kind.name
        if control.message is None:
            text = f"controlType: {type_name}({control.type})"
            return RenderedRecord(record, sequence, control=text, data={"type": type_name, "id": control.type})

        form = schemas.to_json(control.message, control.version)
        self.trailing_bytes += trailing_bytes
        self.unknown_tags += count_unknown_tags(control.message)
        if isinstance(control.message, EndTxnMarker):
            text = f"endTxnMarker: {type_name} coordinatorEpoch: {control.message.coordinator_epoch}"
        else:
            text = f"{_CONTROL_NAMES[control.kind]} {_encode_json(form)}"
        return RenderedRecord(record, sequence, control=text, data={"type": type_name, "data": form})

    def _render_metadata(self, schemas: SchemaSet, record: Record, sequence: int) -> RenderedRecord:
        """Render a metadata record, and make its type and version known to the fast path."""
        value = record.value or b""
        try:
            decoded = decode_metadata_record(schemas, value)
            form = schemas.to_json(decoded.message, decoded.version)
        except KafkaProtoError as error:
            text = f"Error at {record.offset}, skipping. {error}"
            return RenderedRecord(record, sequence, payload=text, error=str(error))

        message = decoded.message
        version = decoded.version
        self._hide_and_count_omissions(message, form)
        type_name = snake_case(message.NAME).upper()

        prefix = value[:_PREFIX_BYTES]
        # The prefix consists of varints. An ASCII byte has no continuation bit, so it is a whole varint.
        is_whole_prefix = prefix.isascii()
        # The fast path cannot show the decommission marker.
        may_have_marker = isinstance(message, RegisterControllerRecord)
        if is_whole_prefix and not may_have_marker:
            codec = codec_of(message.schema(), version)
            payload_start = f'{{"type":"{type_name}","version":{version},"data":'
            may_have_secrets = may_hold_secrets(message.NAME)
            self._fast_path_by_prefix[prefix] = (codec.read, codec.to_json, payload_start, may_have_secrets)

        data: JsonValue = {"type": type_name, "version": version, "data": form}
        marker = decommission_marker(message)
        return RenderedRecord(record, sequence, payload=_encode_json(data), data=data, marker=marker)

    def render_plain_payloads(self, batch: RecordBatch) -> list[PlainRecord]:
        """Render a batch of metadata or coordinator records on the fast path.

        The list is empty if the caller must use `render` instead: for a batch or record that is not ordinary (see
        below), an invalid record, text that needs escaping, or a type of metadata record that `render` has not cached.
        """
        decode = self._decode_coordinator_record
        if decode is None and not self._fast_path_by_prefix:
            return []
        # An ordinary batch has no attribute such as compression, no producer, and the current format.
        is_ordinary_batch = not batch.attributes and batch.base_sequence < 0 and batch.magic == MAGIC
        if not is_ordinary_batch:
            return []

        counts_before = self.hidden, self.unknown_tags, self.trailing_bytes
        try:
            records = batch.records()
            rendered = (
                self._render_plain_coordinator(decode, records) if decode else self._render_plain_metadata(records)
            )
        except Exception:
            # An unknown prefix raises KeyError, and the compiled codecs may raise any error. `render` reports it.
            rendered = []
        if not rendered:
            # `render` will count the omissions of this batch again.
            self.hidden, self.unknown_tags, self.trailing_bytes = counts_before
        return rendered

    def _render_plain_metadata(self, records: list[Record]) -> list[PlainRecord]:
        fast_path = self._fast_path_by_prefix
        rendered: list[PlainRecord] = []
        for record in records:
            value = record.value or b""
            read, to_json, payload_start, may_have_secrets = fast_path[value[:_PREFIX_BYTES]]
            message, end = read(value, _PREFIX_BYTES)
            form = to_json(message)
            if may_have_secrets:
                self._hide_secrets(message, form)
            # Most records have neither unknown tags nor nested structs that could hold any, which saves the call.
            if message.unknown_tagged_fields or message.STRUCTS:
                self.unknown_tags += count_unknown_tags(message)

            text = plain_json(form)
            is_ordinary_record = end == len(value) and record.key is None and not record.headers
            if not text or not is_ordinary_record:
                return []
            rendered.append((record, None, f"{payload_start}{text}}}"))
        return rendered

    def _render_plain_coordinator(
        self, decode: Callable[[Record], CoordinatorRecord | None], records: list[Record]
    ) -> list[PlainRecord]:
        rendered: list[PlainRecord] = []
        for record in records:
            decoded = decode(record)
            if decoded is None or record.headers:
                return []
            key, value, trailing_bytes = decoded
            self.trailing_bytes += trailing_bytes
            key_text = plain_json(key)
            payload = None if value is None else plain_json(value)
            if not key_text or payload == "":
                return []
            rendered.append((record, key_text, payload))
        return rendered

    def _render_coordinator(
        self, decode: Callable[[Record], CoordinatorRecord | None], record: Record, sequence: int
    ) -> RenderedRecord:
        try:
            decoded = decode(record)
        except KafkaProtoError as error:
            text = f"Error at offset {record.offset}, skipping. {error}"
            return RenderedRecord(record, sequence, key=text, error=str(error))

        if decoded is None:
            key_type = coordinator_key_type(record.key or b"")
            text = f"Unknown record type {key_type} at offset {record.offset}, skipping."
            return RenderedRecord(record, sequence, key=text, data={"key": text, "value": None})

        key, value, trailing_bytes = decoded
        self.trailing_bytes += trailing_bytes
        key_text = plain_json(key) or _encode_json(key)
        payload = TOMBSTONE if value is None else plain_json(value) or _encode_json(value)
        return RenderedRecord(record, sequence, key=key_text, payload=payload, data={"key": key, "value": value})

    def _hide_and_count_omissions(self, message: Message, form: dict[str, JsonValue]) -> None:
        """Hide the secrets in the JSON form, and count them and the unknown tagged fields that the form lacks."""
        self._hide_secrets(message, form)
        self.unknown_tags += count_unknown_tags(message)

    def _hide_secrets(self, message: Message, form: dict[str, JsonValue]) -> None:
        """Hide the secrets in the JSON form, and add their number to ``hidden``."""
        if not self._show_secrets:
            self.hidden += hide_in_form(message, form)

    def _count_metadata_secrets(self, record: Record) -> int:
        """Return the number of secrets to hide in a value that may be a metadata record.

        This protects a metadata log that is dumped without the metadata decoder.
        """
        value = record.value
        if value is None or self._show_secrets:
            return 0

        if value.startswith(_METADATA_FRAME):
            schemas = with_static_configs()
            with suppress(KafkaProtoError):
                decoded = decode_metadata_record(schemas, value)
                message = decoded.message
                if not may_hold_secrets(message.NAME):
                    return 0
                # Unlike the JSON form, the text of the value includes its unknown tagged fields.
                return hide_in_form(message, schemas.to_json(message, decoded.version)) or count_unknown_tags(message)
        return int(self._may_be_undecodable_secret(record.key, value))

    @cached_property
    def _may_be_undecodable_secret(self) -> Callable[[bytes | None, bytes], bool]:
        # That package is slow to import, and most dumps don't need it.
        from kafkaproto.contents.metadata_detection import may_be_undecodable_secret

        return partial(may_be_undecodable_secret, with_static_configs())


def with_static_configs() -> SchemaSet:
    """Return the bundled definitions, with the overlay for brokers that report their static configs."""
    return SchemaSet.bundled("static-configs")


def decommission_marker(message: Message) -> str:
    """Return the marker of a decommissioned controller's registration, or an empty string for any other message.

    The marker has the form ``__decommissioned_controller: 1-1``.
    """
    if isinstance(message, RegisterControllerRecord):
        for feature in message.features:
            if feature.name == DECOMMISSION_MARKER:
                return f"{feature.name}: {feature.min_supported_version}-{feature.max_supported_version}"
    return ""


def _decode_text(data: bytes | None) -> str | None:
    return None if data is None else read_text(data)
