"""The two output formats of ``dump-log``: text lines like those of Kafka's tool, and JSON.

A record's ``marker`` is the feature entry that identifies the registration of a decommissioned controller.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Protocol

from kafkaproto.records.batch import COMPRESSION_MASK, LOG_APPEND_TIME, MAGIC, RecordBatch
from kafkaproto.records.compression import Compression
from kafkaproto.records.segment import segment_base_offset
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT, snapshot_id
from kafkaproto.tools.inspect.dump_records import TOMBSTONE, PlainRecord, RenderedRecord
from kafkaproto.tools.runner import visible

Entry = Mapping[str, int | None]
"""The fields of an index entry or a producer."""

OPEN_TRANSACTION = "currentTxnFirstOffset"
"""The only field of an entry that may be ``None``."""

_CODEC_NAMES = {codec.value: codec.name.lower() for codec in Compression}

_encode_json = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode


class Output(Protocol):
    """Prints the parts of a dump. The methods are called in the order of the file's content."""

    def print_file(self, path: Path) -> None:
        """Print the heading of a file."""

    def print_batch(self, position: int, batch: RecordBatch) -> None:
        """Print the header of the batch that starts at byte ``position`` of the file."""

    def print_record(self, batch: RecordBatch, shown: RenderedRecord) -> None:
        """Print one rendered record of the batch."""

    def print_plain_records(self, payloads: Sequence[PlainRecord]) -> None:
        """Print records with their JSON keys and payloads, as ``Renderer.render_plain_payloads`` returns them.

        These records have no headers or sequence, and their texts need no escaping.
        """

    def print_index_entry(self, entry: Entry) -> None:
        """Print one entry of an index or of a producer snapshot."""

    def print_end(self, path: Path, valid_bytes: int, invalid_bytes: int, faults: Sequence[str]) -> None:
        """Print the end of a file of batches. ``faults`` are the errors that were found in it."""


def _get_codec_name(batch: RecordBatch) -> str:
    return _CODEC_NAMES.get(batch.attributes & COMPRESSION_MASK, "unknown")


def _get_timestamp_type(batch: RecordBatch) -> str:
    if batch.attributes & LOG_APPEND_TIME:
        return "LogAppendTime"
    if batch.magic == 0:
        return "NoTimestampType"
    return "CreateTime"


def _get_size(data: bytes | None) -> int:
    return -1 if data is None else len(data)


def _format_bool(value: bool) -> str:
    return "true" if value else "false"


def _format_optional(value: int | None) -> str:
    """Format the value as Java prints an ``OptionalLong``."""
    return "OptionalLong.empty" if value is None else f"OptionalLong[{value}]"


class TextOutput:
    """Prints lines like those of ``kafka-dump-log`` 4.4, but with terminal control characters escaped."""

    def __init__(self, *, with_metadata: bool) -> None:
        self._with_metadata = with_metadata

    def _print(self, text: str) -> None:
        # The text may hold any character, which must neither break the line nor control the terminal.
        sys.stdout.write(f"{visible(text)}\n")

    def print_file(self, path: Path) -> None:
        self._print(f"Dumping {path}")
        base_offset = segment_base_offset(path)
        snapshot = snapshot_id(path)
        if base_offset is not None:
            self._print(f"Log starting offset: {base_offset}")
        elif snapshot is not None:
            self._print(f"Snapshot end offset: {snapshot.end_offset}, epoch: {snapshot.epoch}")
        elif path.name == BOOTSTRAP_SNAPSHOT:
            self._print("KRaft bootstrap snapshot")

    def print_batch(self, position: int, batch: RecordBatch) -> None:
        if batch.magic == MAGIC:
            prefix = (
                f"baseOffset: {batch.base_offset} lastOffset: {batch.last_offset} count: {batch.count} "
                f"baseSequence: {batch.base_sequence} lastSequence: {batch.last_sequence} "
                f"producerId: {batch.producer_id} producerEpoch: {batch.producer_epoch} "
                f"partitionLeaderEpoch: {batch.leader_epoch} isTransactional: {_format_bool(batch.is_transactional)} "
                f"isControl: {_format_bool(batch.is_control)} "
                f"deleteHorizonMs: {_format_optional(batch.delete_horizon_ms)} "
            )
        else:
            prefix = f"offset: {batch.last_offset} "
        sys.stdout.write(
            f"{prefix}position: {position} {_get_timestamp_type(batch)}: {batch.max_timestamp} size: {batch.size} "
            f"magic: {batch.magic} compresscodec: {_get_codec_name(batch)} crc: {batch.crc} "
            f"isvalid: {_format_bool(batch.is_valid)}\n"
        )

    def print_record(self, batch: RecordBatch, shown: RenderedRecord) -> None:
        record = shown.record
        metadata = ""
        if self._with_metadata:
            if shown.message is None:
                header_keys = ""
                if record.headers:
                    header_keys = visible(",".join(header.key for header in record.headers))
                format_fields = f"sequence: {shown.sequence} headerKeys: [{header_keys}]"
            else:
                format_fields = f"isValid: {_format_bool(shown.message.is_valid)} crc: {shown.message.crc}"
            metadata = (
                f" offset: {record.offset} {_get_timestamp_type(batch)}: {record.timestamp} "
                f"keySize: {_get_size(record.key)} valueSize: {_get_size(record.value)} {format_fields}"
            )

        content = ""
        if self._with_metadata and shown.control:
            content = f" {shown.control}"
        if shown.key is not None:
            content += f" key: {shown.key}"
        if shown.payload is not None:
            content += f" payload: {shown.payload}"
        if shown.marker:
            content += f" {shown.marker}"

        if metadata or content:
            sys.stdout.write(f"|{metadata}{visible(content)}\n")
        else:
            sys.stdout.write("\n")

    def print_plain_records(self, payloads: Sequence[PlainRecord]) -> None:
        lines = []
        for record, key, payload in payloads:
            content = f"payload: {payload}" if key is None else f"key: {key} payload: {payload or TOMBSTONE}"
            if self._with_metadata:
                key_size = -1 if record.key is None else len(record.key)
                value_size = -1 if record.value is None else len(record.value)
                lines.append(
                    f"| offset: {record.offset} CreateTime: {record.timestamp} keySize: {key_size} "
                    f"valueSize: {value_size} sequence: -1 headerKeys: [] {content}\n"
                )
            else:
                lines.append(f"| {content}\n")
        sys.stdout.write("".join(lines))

    def print_index_entry(self, entry: Entry) -> None:
        fields = []
        for name, value in entry.items():
            text = _format_optional(value) if name == OPEN_TRANSACTION else value
            fields.append(f"{name}: {text}")
        self._print(" ".join(fields))

    def print_end(self, path: Path, valid_bytes: int, invalid_bytes: int, faults: Sequence[str]) -> None:
        if invalid_bytes:
            self._print(f"Found {invalid_bytes} invalid bytes at the end of {path.name}")


class JsonOutput:
    """Prints one JSON object on each line.

    The only key of each object is its kind: ``file``, ``batch``, ``record``, ``entry`` or ``end``.
    """

    def _print(self, kind: str, value: object) -> None:
        sys.stdout.write(f"{_encode_json({kind: value})}\n")

    def print_file(self, path: Path) -> None:
        fields: dict[str, object] = {"path": str(path)}
        snapshot = snapshot_id(path)
        if snapshot is not None:
            fields["endOffset"] = snapshot.end_offset
            fields["epoch"] = snapshot.epoch
        base_offset = segment_base_offset(path)
        if base_offset is not None:
            fields["baseOffset"] = base_offset
        self._print("file", fields)

    def print_batch(self, position: int, batch: RecordBatch) -> None:
        fields = {
            "baseOffset": batch.base_offset,
            "lastOffset": batch.last_offset,
            "count": batch.count,
            "partitionLeaderEpoch": batch.leader_epoch,
            "isControl": batch.is_control,
            "isTransactional": batch.is_transactional,
            "producerId": batch.producer_id,
            "producerEpoch": batch.producer_epoch,
            "baseSequence": batch.base_sequence,
            "deleteHorizonMs": batch.delete_horizon_ms,
            "position": position,
            "size": batch.size,
            "timestampType": _get_timestamp_type(batch),
            "maxTimestamp": batch.max_timestamp,
            "magic": batch.magic,
            "compression": _get_codec_name(batch),
            "crc": batch.crc,
            "isValid": batch.is_valid,
        }
        if batch.magic != MAGIC and batch.attributes & COMPRESSION_MASK:
            # The header of a compressed legacy message has neither of these.
            fields |= {"baseOffset": None, "count": None}
        self._print("batch", fields)

    def print_record(self, batch: RecordBatch, shown: RenderedRecord) -> None:
        record = shown.record
        fields: dict[str, object] = {
            "offset": record.offset,
            "timestamp": record.timestamp,
            "keySize": _get_size(record.key),
            "valueSize": _get_size(record.value),
            "sequence": shown.sequence,
            "headerKeys": [header.key for header in record.headers],
        }
        if shown.data is not None:
            data_key = "control" if batch.is_control else "payload"
            fields[data_key] = shown.data
        if shown.marker:
            fields["marker"] = shown.marker
        if shown.error:
            fields["error"] = shown.error
        self._print("record", fields)

    def print_plain_records(self, payloads: Sequence[PlainRecord]) -> None:
        # The payloads are JSON text already, so the lines are assembled without the encoder.
        lines = []
        for record, key, payload in payloads:
            data = payload if key is None else f'{{"key":{key},"value":{payload or "null"}}}'
            lines.append(
                f'{{"record":{{"offset":{record.offset},"timestamp":{record.timestamp},"keySize":{_get_size(record.key)},'
                f'"valueSize":{_get_size(record.value)},"sequence":-1,"headerKeys":[],"payload":{data}}}}}\n'
            )
        sys.stdout.write("".join(lines))

    def print_index_entry(self, entry: Entry) -> None:
        self._print("entry", dict(entry))

    def print_end(self, path: Path, valid_bytes: int, invalid_bytes: int, faults: Sequence[str]) -> None:
        fields = {"path": str(path), "validBytes": valid_bytes, "invalidBytes": invalid_bytes, "faults": list(faults)}
        self._print("end", fields)
