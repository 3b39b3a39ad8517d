"""Tests that decoding a whole metadata batch in C gives the same messages as decoding it record by record.

A program is the C decoder of one record type and version. ``batch.metadata`` declines a batch that its programs cannot
decode by returning ``None``.
"""

from __future__ import annotations

import random
import uuid
from typing import NamedTuple

import pytest

from kafkaproto.backends.native import backend
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.errors import DecodeError
from kafkaproto.messages import ConfigRecord, NoOpRecord, PartitionChangeRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import encode_metadata_record
from kafkaproto.records.backend import Programs
from kafkaproto.records.batch import HEADER, decode_batch
from kafkaproto.records.entries import metadata_batch, read_entries
from kafkaproto.records.errors import BatchError
from kafkaproto.sets import SchemaSet

pytestmark = pytest.mark.skipif(backend == "pure", reason="only the codec in C reads whole batches")


class VersionedMessage(NamedTuple):
    message: Message
    version: int


MESSAGES = [
    VersionedMessage(NoOpRecord(), version=0),
    VersionedMessage(
        PartitionChangeRecord(topic_id=uuid.UUID(int=7), isr=[1, 2], leader=1, last_known_elr=[3]), version=2
    ),
    VersionedMessage(
        ConfigRecord(resource_type=ConfigResourceType.TOPIC, resource_name="t", name="n", value="v"), version=0
    ),
]


def build_programs(*messages: VersionedMessage) -> Programs:
    """Return the programs of these messages, keyed by the prefix that identifies their records."""
    codec = SchemaSet.bundled()
    programs = {}
    for message, version in messages:
        program = codec.program(type(message), version)
        assert program is not None
        prefix = encode_metadata_record(codec, message, version)[:3]  # frame version, type, version
        programs[prefix] = program, version
    return programs


def decode_record_by_record(batch):
    """Return the messages of a batch with their versions, or ``None`` if the batch is invalid."""
    try:
        return tuple((entry.message, entry.version) for entry in read_entries(batch))
    except (BatchError, DecodeError):
        return None


def iter_corrupt_batches(rng: random.Random):
    """Yield batches in which one byte after the header has a random value, 20 for each position."""
    intact = encode_sample_batch()
    for offset in range(HEADER.size, len(intact)):
        for _ in range(20):
            data = bytearray(intact)
            data[offset] = rng.randrange(256)
            yield decode_batch(bytes(data), verify=False)


def encode_sample_batch() -> bytes:
    return metadata_batch(MESSAGES, base_offset=5, leader_epoch=1, timestamp=9)


def test_batch_is_decoded_if_every_record_type_has_a_program() -> None:
    batch = decode_batch(encode_sample_batch())
    decoded = batch.metadata(build_programs(*MESSAGES), VersionedMessage)
    assert decoded == tuple(MESSAGES)
    assert {type(entry) for entry in decoded} == {VersionedMessage}


def test_batch_is_declined_if_a_record_type_has_no_program() -> None:
    batch = decode_batch(encode_sample_batch())
    assert batch.metadata(build_programs(*MESSAGES[:-1]), VersionedMessage) is None


def test_corrupt_batch_is_declined_or_decoded_as_record_by_record() -> None:
    programs = build_programs(*MESSAGES)
    decoded_count = 0
    for batch in iter_corrupt_batches(random.Random(1)):
        decoded = batch.metadata(programs, VersionedMessage)
        assert decoded in (None, decode_record_by_record(batch))
        if decoded is not None:
            decoded_count += 1
    assert decoded_count > 100, "too few batches were compared"
