"""A batch that is invalid by itself also makes the message around it invalid."""

from __future__ import annotations

import pytest

import kafkaproto
from kafkaproto import Explanation, Message, SchemaSet
from kafkaproto.contents import expand_nested
from kafkaproto.contents.bare_batches import explain_batches
from kafkaproto.messages import FetchSnapshotResponse
from kafkaproto.messages.fetch_snapshot_response import PartitionSnapshot, TopicSnapshot
from kafkaproto.records import Compression, Record, encode_batch
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.codec.command_runs import Capture
from tests.support.codec.record_samples import RECORDS_AT, seal
from tests.support.codec.traffic import build_fetch_exchange, build_produce_exchange

BUNDLED = SchemaSet.bundled()
BATCH = encode_batch([Record(b"hello")])
WITH_INVALID_CHECKSUM = BATCH.replace(b"hello", b"jello")


def explain(message: Message) -> Explanation:
    # The lowest versions name their topics, which keeps the records from being hidden.
    version = message.schema().valid_versions.lowest
    return expand_nested(BUNDLED, BUNDLED.explain(type(message), version, BUNDLED.encode(message, version)))


@pytest.mark.parametrize(("second_batch", "exit_code"), [(BATCH, 0), (WITH_INVALID_CHECKSUM, 1)])
def test_produce_request_is_valid_only_with_valid_checksums(
    capsys: Capture, second_batch: bytes, exit_code: int
) -> None:
    request, _, version = build_produce_exchange(BATCH + second_batch)
    frame = kafkaproto.encode_request(request, version)
    assert main(["explain", frame.hex()]) == exit_code
    error = f"broken at offset {len(frame) - len(BATCH)}: body.topic_data[0].partition_data[0].records[1]: crc: "
    assert (error in capsys.readouterr().out) == bool(exit_code)


def test_fetch_response_with_an_invalid_checksum_is_invalid() -> None:
    error = explain(build_fetch_exchange(WITH_INVALID_CHECKSUM).response).fault
    assert error is not None
    assert error.reason.startswith("crc: the checksum is ")


def test_only_a_response_may_end_within_a_batch() -> None:
    for size in range(1, len(BATCH)):
        batches = BATCH + BATCH[:size]
        assert explain(build_fetch_exchange(batches).response).fault is None
        assert explain(build_produce_exchange(batches).request).fault is not None


def test_part_of_a_snapshot_may_begin_within_a_batch() -> None:
    partition = PartitionSnapshot(unaligned_records=BATCH[5:] + BATCH)
    assert explain(FetchSnapshotResponse(topics=[TopicSnapshot(partitions=[partition])])).fault is None


@pytest.mark.parametrize("compression", Compression)
def test_damaged_records_have_the_same_verdict_with_and_without_a_request(compression: Compression) -> None:
    batch = encode_batch([Record(b"hello", key=b"key")], compression=compression)
    verdicts = set()
    assert explain(build_produce_exchange(batch).request).fault is None
    for position in range(RECORDS_AT, len(batch)):
        damaged = seal(batch[:position] + b"\x7f" + batch[position + 1 :])
        is_valid = explain_batches(BUNDLED, damaged).fault is None
        assert (explain(build_produce_exchange(damaged).request).fault is None) == is_valid, position
        verdicts.add(is_valid)
    assert False in verdicts
