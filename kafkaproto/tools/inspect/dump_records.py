"""Renders a record's metadata and content in the format of Kafka's ``kafka-dump-log``."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass

from kafkaproto.codec import Read
from kafkaproto.config.secrets import HIDDEN, hide_in_form
from kafkaproto.errors import KafkaProtoError
from kafkaproto.jsonform import JsonValue
from kafkaproto.layout.text import read_text
from kafkaproto.message_codec import codec_of
from kafkaproto.messages import EndTxnMarker, RegisterControllerRecord
from kafkaproto.messages.base import Message
from kafkaproto.native import backend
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
from kafkaproto.secrets import may_hold_secrets
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.unknown_tags import count_unknown_tags

_CONTROL_NAMES = {
    # The colon is Kafka's.
    ControlRecordType.LEADER_CHANGE: "LeaderChange:",
    ControlRecordType.SNAPSHOT_HEADER: "SnapshotHeader",
    ControlRecordType.SNAPSHOT_FOOTER: "SnapshotFooter",
    ControlRecordType.KRAFT_VERSION: "KRaftVersion",
    ControlRecordType.KRAFT_VOTERS: "KRaftVoters",
}


_METADATA_FRAME = bytes([METADATA_FRAME_VERSION])
_PREFIX_BYTES = 3
"""Frame version, type and version of a metadata record, if each is below 128."""

if backend == "native":
    from kafkaproto.native._native import plain_json
else:

    def plain_json(value: object, /) -> str:
        """Compact JSON, or an empty string unless that is printable ASCII."""
        text = _json(value)
        return text if text.isascii() and text.isprintable() else ""


_json = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), check_circular=False).encode


_RecordType = tuple[Read, Callable[[Message], dict[str, JsonValue]], str, bool]
"""For a type and version of metadata record: its converters, the start of its payload, and whether it has secrets."""


@dataclass(slots=True)
class RenderedRecord:
    """A record, and what to show of it.

    * ``sequence`` is -1 without a producer.
    * ``control`` is the content of a control record, shown with the metadata.
    * ``key`` and ``payload`` are text, or ``None`` if absent.
    * ``data`` is the same content as JSON.
    * ``marker`` is that of a decommissioned controller.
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
    """The message of format 0 or 1 that holds the record, with its own checksum."""


class Renderer:
    """Renders the records of one file: bytes, or with a ``codec`` metadata or the records of an internal ``topic``."""

    def __init__(self, codec: SchemaSet | None, *, show_secrets: bool = False, topic: str | None = None) -> None:
        self._codec, self._topic = codec, topic
        self._types: dict[bytes, _RecordType] = {}
        self._show_secrets = show_secrets
        self.hidden = 0
        """How many values were hidden so far."""
        self.unknown_tags = 0
        """How many unknown tagged fields were skipped so far."""
        self.trailing_bytes = 0
        """How many bytes after the messages of control and coordinator records were skipped so far."""

    def render(self, batch: RecordBatch, number: int, record: Record, *, contents: bool) -> RenderedRecord:
        """Render one record, with key and value only if ``contents`` is set.

        If it can't be decoded, ``error`` has the reason.
        """
        sequence = -1
        if batch.base_sequence >= 0:
            sequence = (batch.base_sequence + record.offset - batch.base_offset) & 0x7FFFFFFF
        if batch.attributes & CONTROL:
            return self._control(record, sequence)
        if not contents:
            return RenderedRecord(record, sequence)
        if self._codec is not None:
            if self._topic is not None:
                return self._coordinator(self._codec, self._topic, record, sequence)
            return self._metadata(self._codec, record, sequence)
        key, value = _text(record.key), _text(record.value)
        if self._is_secret(record.value):
            value = HIDDEN
        return RenderedRecord(record, sequence, key=key, payload=value, data={"key": key, "value": value})

    def _control(self, record: Record, sequence: int) -> RenderedRecord:
        codec = self._codec or SchemaSet.bundled()
        try:
            found, trailing_bytes = read_control_record(record, codec)
        except KafkaProtoError as error:
            return RenderedRecord(record, sequence, control=f"Error: {error}", error=str(error))
        if found.message is None:
            text = f"controlType: {found.kind.name}({found.type})"
            return RenderedRecord(record, sequence, control=text, data={"type": found.kind.name, "id": found.type})
        value = codec.to_json(found.message, found.version)
        self.trailing_bytes += trailing_bytes
        self.unknown_tags += count_unknown_tags(found.message)
        if isinstance(found.message, EndTxnMarker):
            text = f"endTxnMarker: {found.kind.name} coordinatorEpoch: {found.message.coordinator_epoch}"
        else:
            text = f"{_CONTROL_NAMES[found.kind]} {_json(value)}"
        return RenderedRecord(record, sequence, control=text, data={"type": found.kind.name, "data": value})

    def _metadata(self, codec: SchemaSet, record: Record, sequence: int) -> RenderedRecord:
        value = record.value or b""
        try:
            found = decode_metadata_record(codec, value)
            message, version = found.message, found.version
            form = codec.to_json(message, version)
        except KafkaProtoError as error:
            text = f"Error at {record.offset}, skipping. {error}"
            return RenderedRecord(record, sequence, payload=text, error=str(error))
        self._hide_and_count(message, form)
        name, prefix = snake_case(message.NAME).upper(), value[:_PREFIX_BYTES]
        if prefix.isascii() and not isinstance(message, RegisterControllerRecord):
            fast, start = codec_of(message.schema(), version), f'{{"type":"{name}","version":{version},"data":'
            self._types[prefix] = fast.read, fast.to_json, start, may_hold_secrets(message.NAME)
        data: JsonValue = {"type": name, "version": version, "data": form}
        return RenderedRecord(record, sequence, payload=_json(data), data=data, marker=decommission_marker(message))

    def plain_payloads(self, batch: RecordBatch) -> list[tuple[Record, str]]:
        """The fast path: each record of an ordinary metadata batch, with its payload as printable ASCII.

        Empty if a record needs `render`: it is invalid, unusual, the first of its type, or may have a marker.
        """
        types, payloads, hidden = self._types, [], self.hidden
        unknown_tags = 0
        if not types or batch.attributes or batch.base_sequence >= 0 or batch.magic != MAGIC:
            return []
        try:
            for record in batch.records():
                value = record.value or b""
                read, to_json, start, has_secrets = types[value[:_PREFIX_BYTES]]
                message, end = read(value, _PREFIX_BYTES)
                form = to_json(message)
                if has_secrets:
                    self._hide(message, form)
                if message.unknown_tagged_fields or message.STRUCTS:
                    unknown_tags += count_unknown_tags(message)
                text = plain_json(form)
                if not text or end != len(value) or record.key is not None or record.headers:
                    break
                payloads.append((record, f"{start}{text}}}"))
            else:
                self.unknown_tags += unknown_tags
                return payloads
        except Exception:  # the compiled codecs may raise any error
            pass
        self.hidden = hidden
        return []

    def _coordinator(self, schemas: SchemaSet, topic: str, record: Record, sequence: int) -> RenderedRecord:
        from kafkaproto.tools.inspect.dump_coordinators import decode_coordinator_record

        try:
            decoded = decode_coordinator_record(schemas, topic, record, self._hide_and_count)
        except KafkaProtoError as error:
            text = f"Error at offset {record.offset}, skipping. {error}"
            return RenderedRecord(record, sequence, key=text, error=str(error))
        if decoded is None:
            text = f"Unknown record type {coordinator_key_type(record.key or b'')} at offset {record.offset}, skipping."
            return RenderedRecord(record, sequence, key=text, data={"key": text, "value": None})
        key, value = decoded.key, decoded.value
        self.trailing_bytes += decoded.trailing_bytes
        payload = "<DELETE>" if value is None else _json(value)
        return RenderedRecord(record, sequence, key=_json(key), payload=payload, data={"key": key, "value": value})

    def _hide_and_count(self, message: Message, form: dict[str, JsonValue]) -> None:
        """Account for all of the message that its JSON form does not show."""
        self._hide(message, form)
        self.unknown_tags += count_unknown_tags(message)

    def _hide(self, message: Message, form: dict[str, JsonValue]) -> int:
        hidden = 0 if self._show_secrets else hide_in_form(message, form)
        self.hidden += hidden
        return hidden

    def _is_secret(self, value: bytes | None) -> bool:
        """Whether these bytes are a metadata record with a secret, even without the metadata decoder."""
        if value is None or not value.startswith(_METADATA_FRAME):
            return False
        codec = with_static_configs()
        try:
            found = decode_metadata_record(codec, value)
        except KafkaProtoError:
            return False
        return self._hide(found.message, codec.to_json(found.message, found.version)) > 0


def with_static_configs() -> SchemaSet:
    """The bundled definitions, and those for what brokers write that report their static configs."""
    return SchemaSet.bundled("static-configs")


def decommission_marker(message: Message) -> str:
    """``__decommissioned_controller: 1-1`` for the registration of a decommissioned controller, else an empty text."""
    if isinstance(message, RegisterControllerRecord):
        for feature in message.features:
            if feature.name == DECOMMISSION_MARKER:
                return f"{feature.name}: {feature.min_supported_version}-{feature.max_supported_version}"
    return ""


def _text(data: bytes | None) -> str | None:
    return None if data is None else read_text(data)
