"""Tests that the batches in real Fetch and FetchSnapshot responses are decoded and re-encoded byte for byte (K3).

Ids such as K3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import gzip
import json
from collections.abc import Iterator

import pytest

import kafkaproto
from kafkaproto.messages import FetchResponse, FetchSnapshotResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.records import encode_batch, iter_batches
from kafkaproto.records.entries import control_batch, metadata_batch, read_entries
from tests.support.paths import GOLDEN

_SESSIONS = GOLDEN / "sessions" / "sessions.jsonl.gz"


def _iter_recorded_batches() -> Iterator[bytes]:
    """Yield each non-empty run of batches in the recorded responses."""
    with gzip.open(_SESSIONS, "rt", encoding="utf-8") as file:
        rows = [json.loads(line) for line in file]
    for row in rows:
        if row["direction"] == "response" and row.get("api_key") in {ApiKey.FETCH, ApiKey.FETCH_SNAPSHOT}:
            response = kafkaproto.decode_response(bytes.fromhex(row["hex"]), row["api_key"], row["api_version"])
            yield from (data for data in _list_record_fields(response.body) if data)


def _list_record_fields(body: FetchResponse | FetchSnapshotResponse) -> list[bytes | None]:
    if isinstance(body, FetchResponse):
        return [partition.records for topic in body.responses for partition in topic.partitions]
    return [partition.unaligned_records for topic in body.topics for partition in topic.partitions]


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
    """The count keeps the other tests from passing on an empty or partial selection."""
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
