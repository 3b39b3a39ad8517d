"""What a dump shows of one record: its metadata and its contents, in the words of Kafka's ``kafka-dump-log``."""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import NamedTuple

from kafkaproto.codec import Codec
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
from kafkaproto.records.batch import CONTROL, RecordBatch
from kafkaproto.records.entries import decode_control_record
from kafkaproto.records.record import Record
from kafkaproto.schema.names import snake_case
from kafkaproto.secrets import may_hold_secrets
from kafkaproto.sets import SchemaSet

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

_json = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), check_circular=False).encode


class _RecordType(NamedTuple):
    """What is looked up once for each type and version of metadata record."""

    codec: Codec
    name: str
    version: int
    text: str
    may_hold_secrets: bool


@dataclass(slots=True)
class RenderedRecord:
    """A record, and what to show of it.

    * ``sequence`` is -1 without a producer.
    * ``control`` is what a control record says. It is shown together with the metadata.
    * ``key`` and ``payload`` are texts, or ``None`` if there are none.
    * ``data`` is what these texts stand for, as JSON.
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

    def render(self, batch: RecordBatch, number: int, record: Record, *, contents: bool) -> RenderedRecord:
        """Render one record, with key and value only if ``contents`` is set.

        If it can't be read, ``error`` says why.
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
            found = decode_control_record(record, codec)
        except KafkaProtoError as error:
            return RenderedRecord(record, sequence, control=f"Error: {error}", error=str(error))
        if found.message is None:
            text = f"controlType: {found.kind.name}({found.type})"
            return RenderedRecord(record, sequence, control=text, data={"type": found.kind.name, "id": found.type})
        value = codec.to_json(found.message, found.version)
        if isinstance(found.message, EndTxnMarker):
            text = f"endTxnMarker: {found.kind.name} coordinatorEpoch: {found.message.coordinator_epoch}"
        else:
            text = f"{_CONTROL_NAMES[found.kind]} {_json(value)}"
        return RenderedRecord(record, sequence, control=text, data={"type": found.kind.name, "data": value})

    def _metadata(self, codec: SchemaSet, record: Record, sequence: int) -> RenderedRecord:
        try:
            (_, name, version, text, has_secrets), message, form = self._decode(codec, record.value or b"")
        except KafkaProtoError as error:
            text = f"Error at {record.offset}, skipping. {error}"
            return RenderedRecord(record, sequence, payload=text, error=str(error))
        if has_secrets:
            self._hide(message, form)
        data: JsonValue = {"type": name, "version": version, "data": form}
        payload = f"{text}{_json(form) if form else '{}'}}}"
        return RenderedRecord(record, sequence, "", None, payload, data, decommission_marker(message))

    def _decode(self, schemas: SchemaSet, value: bytes) -> tuple[_RecordType, Message, dict[str, JsonValue]]:
        prefix = value[:_PREFIX_BYTES]
        try:
            kind = self._types[prefix]
            message, end = kind.codec.read(value, _PREFIX_BYTES)
            if end == len(value):
                return kind, message, kind.codec.to_json(message)
        except Exception:  # a new type, or an unusual or invalid record
            pass
        found = decode_metadata_record(schemas, value)
        message, version, name = found.message, found.version, snake_case(found.message.NAME).upper()
        text = f'{{"type":"{name}","version":{version},"data":'
        kind = _RecordType(codec_of(message.schema(), version), name, version, text, may_hold_secrets(message.NAME))
        if prefix.isascii():
            self._types[prefix] = kind
        return kind, message, schemas.to_json(message, version)

    def _coordinator(self, schemas: SchemaSet, topic: str, record: Record, sequence: int) -> RenderedRecord:
        from kafkaproto.tools.inspect.dump_coordinators import decode_coordinator_record

        try:
            forms = decode_coordinator_record(schemas, topic, record, self._hide)
        except KafkaProtoError as error:
            text = f"Error at offset {record.offset}, skipping. {error}"
            return RenderedRecord(record, sequence, key=text, error=str(error))
        if forms is None:
            text = f"Unknown record type {coordinator_key_type(record.key or b'')} at offset {record.offset}, skipping."
            return RenderedRecord(record, sequence, key=text, data={"key": text, "value": None})
        key, value = forms
        payload = "<DELETE>" if value is None else _json(value)
        return RenderedRecord(record, sequence, key=_json(key), payload=payload, data={"key": key, "value": value})

    def _hide(self, message: Message, form: dict[str, JsonValue]) -> int:
        hidden = 0 if self._show_secrets else hide_in_form(message, form)
        self.hidden += hidden
        return hidden

    def _is_secret(self, value: bytes | None) -> bool:
        """Whether these bytes are a metadata record with a secret, even if nobody said that the file has metadata."""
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
