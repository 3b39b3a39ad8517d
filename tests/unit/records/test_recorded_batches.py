"""Tests that the batches in real Fetch and FetchSnapshot responses are decoded and re-encoded byte for byte (K3)."""

from __future__ import annotations

import gzip
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import kafkaproto
from kafkaproto.messages import FetchResponse, FetchSnapshotResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.records import encode_batch, iter_batches
from kafkaproto.records.entries import control_batch, metadata_batch, read_entries

_SESSIONS = Path(__file__).parents[2] / "golden" / "sessions" / "sessions.jsonl.gz"


def _iter_recorded_batches() -> Iterator[bytes]:
    with gzip.open(_SESSIONS, "rt", encoding="utf-8") as file:
        for line in file:
            row: dict[str, Any] = json.loads(line)
            if row["direction"] != "response" or row.get("api_key") not in {ApiKey.FETCH, ApiKey.FETCH_SNAPSHOT}:
                continue
            body = kafkaproto.decode_response(bytes.fromhex(row["hex"]), row["api_key"], row["api_version"]).body
            if isinstance(body, FetchResponse):
                parts = [part.records for topic in body.responses for part in topic.partitions]
            else:
                assert isinstance(body, FetchSnapshotResponse)
                parts = [part.unaligned_records for topic in body.topics for part in topic.partitions]
            yield from filter(None, parts)


def test_recorded_batches_are_rebuilt_from_their_records_and_messages() -> None:
    batch_count = 0
    for data in _iter_recorded_batches():
        for batch in iter_batches(data):
            records = batch.records()
            base_offset = batch.base_offset
            leader_epoch = batch.leader_epoch
            timestamp = batch.base_timestamp
            from_records = encode_batch(
                records, base_offset=base_offset, leader_epoch=leader_epoch, control=batch.is_control
            )
            assert from_records == batch.raw

            entries = list(read_entries(batch))
            assert {record.timestamp for record in records} == {timestamp}
            if batch.is_control:
                messages = [entry.message for entry in entries if entry.message is not None]
                from_messages = control_batch(
                    messages, base_offset=base_offset, leader_epoch=leader_epoch, timestamp=timestamp
                )
            else:
                pairs = [(entry.message, entry.version) for entry in entries if entry.message is not None]
                from_messages = metadata_batch(
                    pairs, base_offset=base_offset, leader_epoch=leader_epoch, timestamp=timestamp
                )
            assert from_messages == batch.raw
            batch_count += 1
    assert batch_count == 682
