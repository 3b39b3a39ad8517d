"""The two forms of a dump: lines like those of Kafka's tool, and JSON."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Protocol

from kafkaproto.records.batch import COMPRESSION_MASK, LOG_APPEND_TIME, MAGIC, RecordBatch
from kafkaproto.records.compression import Compression
from kafkaproto.records.record import Record
from kafkaproto.records.segment import segment_base_offset
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT, snapshot_id
from kafkaproto.tools.inspect.dump_records import RenderedRecord
from kafkaproto.tools.runner import visible

Entry = Mapping[str, int | None]
"""The fields of an index entry or a producer."""

OPEN_TRANSACTION = "currentTxnFirstOffset"
"""The only field of an entry that may be ``None``."""


class Output(Protocol):
    """What is shown, in the order of the file."""

    def file(self, path: Path) -> None: ...
    def batch(self, position: int, batch: RecordBatch) -> None: ...
    def record(self, batch: RecordBatch, shown: RenderedRecord) -> None: ...
    def plain_records(self, payloads: Sequence[tuple[Record, str]]) -> None: ...
    def index_entry(self, entry: Entry) -> None: ...
    def end(self, path: Path, valid_bytes: int, invalid_bytes: int, faults: Sequence[str]) -> None: ...


_CODEC_NAMES = {codec.value: codec.name.lower() for codec in Compression}
_json = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode


def _codec_name(batch: RecordBatch) -> str:
    return _CODEC_NAMES.get(batch.attributes & COMPRESSION_MASK, "unknown")


def _time_kind(batch: RecordBatch) -> str:
    return "LogAppendTime" if batch.attributes & LOG_APPEND_TIME else "CreateTime" if batch.magic else "NoTimestampType"


def _size(data: bytes | None) -> int:
    return -1 if data is None else len(data)


def _bool(value: bool) -> str:
    return "true" if value else "false"


def _optional(value: int | None) -> str:
    return "OptionalLong.empty" if value is None else f"OptionalLong[{value}]"


class TextOutput:
    """Lines like those of ``kafka-dump-log`` 4.4, but with escapes for what a terminal would obey."""

    def __init__(self, *, with_metadata: bool) -> None:
        self._with_metadata = with_metadata

    def _print(self, text: str) -> None:
        # Keys and values may hold any bytes. These must neither break a line nor control the terminal.
        sys.stdout.write(f"{visible(text)}\n")

    def file(self, path: Path) -> None:
        self._print(f"Dumping {path}")
        base_offset, snapshot = segment_base_offset(path), snapshot_id(path)
        if base_offset is not None:
            self._print(f"Log starting offset: {base_offset}")
        elif snapshot is not None:
            self._print(f"Snapshot end offset: {snapshot.end_offset}, epoch: {snapshot.epoch}")
        elif path.name == BOOTSTRAP_SNAPSHOT:
            self._print("KRaft bootstrap snapshot")

    def batch(self, position: int, batch: RecordBatch) -> None:
        horizon = batch.delete_horizon_ms
        start = f"offset: {batch.last_offset} " if batch.magic != MAGIC else (
            f"baseOffset: {batch.base_offset} lastOffset: {batch.last_offset} count: {batch.count} "
            f"baseSequence: {batch.base_sequence} lastSequence: {batch.last_sequence} "
            f"producerId: {batch.producer_id} producerEpoch: {batch.producer_epoch} "
            f"partitionLeaderEpoch: {batch.leader_epoch} isTransactional: {_bool(batch.is_transactional)} "
            f"isControl: {_bool(batch.is_control)} "
            f"deleteHorizonMs: {_optional(horizon)} "
        )  # fmt: skip
        sys.stdout.write(
            f"{start}position: {position} {_time_kind(batch)}: {batch.max_timestamp} size: {batch.size} "
            f"magic: {batch.magic} compresscodec: {_codec_name(batch)} crc: {batch.crc} "
            f"isvalid: {_bool(batch.is_valid)}\n"
        )

    def record(self, batch: RecordBatch, shown: RenderedRecord) -> None:
        record, start, content = shown.record, "", ""
        if self._with_metadata:
            if shown.message is None:
                keys = visible(",".join(header.key for header in record.headers)) if record.headers else ""
                end = f"sequence: {shown.sequence} headerKeys: [{keys}]"
            else:
                end = f"isValid: {_bool(shown.message.is_valid)} crc: {shown.message.crc}"
            start = (
                f" offset: {record.offset} {_time_kind(batch)}: {record.timestamp} keySize: {_size(record.key)} "
                f"valueSize: {_size(record.value)} {end}"
            )
            content = shown.control and f" {shown.control}"
        if shown.key is not None:
            content += f" key: {shown.key}"
        if shown.payload is not None:
            content += f" payload: {shown.payload}"
        if shown.marker:
            content += f" {shown.marker}"
        sys.stdout.write(f"|{start}{visible(content)}\n" if start or content else "\n")

    def plain_records(self, payloads: Sequence[tuple[Record, str]]) -> None:
        lines = [
            f"| offset: {record.offset} CreateTime: {record.timestamp} keySize: -1 "
            f"valueSize: {len(record.value or b'')} sequence: -1 headerKeys: [] payload: {payload}\n"
            if self._with_metadata
            else f"| payload: {payload}\n"
            for record, payload in payloads
        ]
        sys.stdout.write("".join(lines))

    def index_entry(self, entry: Entry) -> None:
        texts = {key: _optional(value) if key == OPEN_TRANSACTION else value for key, value in entry.items()}
        self._print(" ".join(f"{key}: {text}" for key, text in texts.items()))

    def end(self, path: Path, valid_bytes: int, invalid_bytes: int, faults: Sequence[str]) -> None:
        if invalid_bytes:
            self._print(f"Found {invalid_bytes} invalid bytes at the end of {path.name}")


class JsonOutput:
    """One object on each line: ``{"file": …}``, ``{"batch": …}``, ``{"record": …}``, ``{"entry": …}`` or ``{"end":
    …}``.
    """

    def _print(self, kind: str, value: object) -> None:
        sys.stdout.write(f"{_json({kind: value})}\n")

    def file(self, path: Path) -> None:
        found = snapshot_id(path)
        names = {} if found is None else {"endOffset": found.end_offset, "epoch": found.epoch}
        base_offset = segment_base_offset(path)
        self._print(
            "file", {"path": str(path), **names, **({} if base_offset is None else {"baseOffset": base_offset})}
        )

    def batch(self, position: int, batch: RecordBatch) -> None:
        shown = {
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
            "timestampType": _time_kind(batch),
            "maxTimestamp": batch.max_timestamp,
            "magic": batch.magic,
            "compression": _codec_name(batch),
            "crc": batch.crc,
            "isValid": batch.is_valid,
        }
        if batch.magic != MAGIC and batch.attributes & COMPRESSION_MASK:
            shown |= {"baseOffset": None, "count": None}  # not in the header of a compressed legacy message
        self._print("batch", shown)

    def record(self, batch: RecordBatch, shown: RenderedRecord) -> None:
        record = shown.record
        value: dict[str, object] = {
            "offset": record.offset,
            "timestamp": record.timestamp,
            "keySize": _size(record.key),
            "valueSize": _size(record.value),
            "sequence": shown.sequence,
            "headerKeys": [header.key for header in record.headers],
        }
        value |= {"control" if batch.is_control else "payload": shown.data} if shown.data is not None else {}
        value |= {"marker": shown.marker} if shown.marker else {}
        value |= {"error": shown.error} if shown.error else {}
        self._print("record", value)

    def plain_records(self, payloads: Sequence[tuple[Record, str]]) -> None:
        sys.stdout.writelines(
            f'{{"record":{{"offset":{record.offset},"timestamp":{record.timestamp},"keySize":-1,'
            f'"valueSize":{_size(record.value)},"sequence":-1,"headerKeys":[],"payload":{payload}}}}}\n'
            for record, payload in payloads
        )

    def index_entry(self, entry: Entry) -> None:
        self._print("entry", dict(entry))

    def end(self, path: Path, valid_bytes: int, invalid_bytes: int, faults: Sequence[str]) -> None:
        shown = {"path": str(path), "validBytes": valid_bytes, "invalidBytes": invalid_bytes, "faults": list(faults)}
        self._print("end", shown)
