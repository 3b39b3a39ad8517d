"""Tests that the batches in real Fetch and FetchSnapshot responses are decoded and re-encoded byte for byte (K3)."""

from __future__ import annotations

import gzip
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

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


@pytest.fixture(scope="module")
def batches():
    return [batch for data in _iter_recorded_batches() for batch in iter_batches(data)]


def encode_from_messages(batch) -> bytes:
    """Decode the control or metadata messages of a batch, and encode them as a new batch."""
    header = {"base_offset": batch.base_offset, "leader_epoch": batch.leader_epoch, "timestamp": batch.base_timestamp}
    entries = read_entries(batch)
    if batch.is_control:
        return control_batch([entry.message for entry in entries], **header)
    return metadata_batch([(entry.message, entry.version) for entry in entries], **header)


def test_all_recorded_batches_are_found(batches) -> None:
    assert len(batches) == 682


def test_recorded_batches_are_rebuilt_from_their_records(batches) -> None:
    for batch in batches:
        encoded = encode_batch(
            batch.records(), base_offset=batch.base_offset, leader_epoch=batch.leader_epoch, control=batch.is_control
        )
        assert encoded == batch.raw


def test_recorded_batches_are_rebuilt_from_their_messages_and_one_timestamp(batches) -> None:
    for batch in batches:
        assert {record.timestamp for record in batch.records()} == {batch.base_timestamp}
        assert encode_from_messages(batch) == batch.raw
