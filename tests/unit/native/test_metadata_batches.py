"""Whole batches of metadata records become the same messages in one call as record by record."""

from __future__ import annotations

import random
import uuid
from typing import NamedTuple

import pytest

from kafkaproto.errors import DecodeError
from kafkaproto.messages import ConfigRecord, NoOpRecord, PartitionChangeRecord
from kafkaproto.messages.base import Message
from kafkaproto.native import backend
from kafkaproto.protocol.prefixes import encode_metadata_record
from kafkaproto.records.backend import Programs
from kafkaproto.records.batch import HEADER, decode_batch
from kafkaproto.records.entries import metadata_batch, read_entries
from kafkaproto.records.errors import BatchError
from kafkaproto.sets import SchemaSet

pytestmark = pytest.mark.skipif(backend == "pure", reason="only the codec in C reads whole batches")


class Pair(NamedTuple):
    message: Message
    version: int


MESSAGES: list[tuple[Message, int]] = [
    (NoOpRecord(), 0),
    (PartitionChangeRecord(topic_id=uuid.UUID(int=7), isr=[1, 2], leader=1, last_known_elr=[3]), 2),
    (ConfigRecord(resource_type=2, resource_name="t", name="n", value="v"), 0),
]


def programs(*messages: tuple[Message, int]) -> Programs:
    codec = SchemaSet.bundled()
    found = {}
    for message, version in messages:
        program = codec.program(type(message), version)
        assert program is not None
        found[encode_metadata_record(codec, message, version)[:3]] = program, version
    return found


def test_all_at_once_or_not_at_all() -> None:
    batch = decode_batch(metadata_batch(MESSAGES, base_offset=5, leader_epoch=1, timestamp=9))
    found = batch.metadata(programs(*MESSAGES), Pair)
    assert found == tuple(MESSAGES)
    assert {type(one) for one in found} == {Pair}
    assert batch.metadata(programs(*MESSAGES[:2]), Pair) is None


def test_changed_bytes_are_read_alike_or_refused() -> None:
    good = metadata_batch(MESSAGES, base_offset=5, leader_epoch=1, timestamp=9)
    known = programs(*MESSAGES)
    source = random.Random(1)
    agreed = 0
    for at in range(HEADER.size, len(good)):
        for _ in range(20):
            data = bytearray(good)
            data[at] = source.randrange(256)
            batch = decode_batch(bytes(data), verify=False)
            found = batch.metadata(known, Pair)
            try:
                expected = tuple((one.message, one.version) for one in read_entries(batch))
            except (BatchError, DecodeError):
                assert found is None
            else:
                assert found in (None, expected)
                agreed += found is not None
    assert agreed > 100
