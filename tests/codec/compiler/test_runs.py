"""Tests the bulk decoding of runs of array elements with the same shape.

The shape of a partition is the lengths of its three arrays: replicas, ISR and offline replicas.

Covers K1, K5 of docs/dev/requirements.md.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto import Message, UnknownTag
from kafkaproto.backends.compiler.runtime import Shape, Shapes
from kafkaproto.messages import ApiVersionsResponse, MetadataResponse
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic
from tests.codec.property.all_paths import decode_with_all, get_codec

# The compact length of an array takes a second byte from 127 elements.
ELEMENT_COUNTS = (0, 1, 2, 126, 127, 128, 300)
CORRUPT_BYTES = (0, 1, 2, 3, 5, 127, 128, 255)
"""Small array lengths, and the boundaries of a varint byte."""


class Lengths(NamedTuple):
    """The shape of a partition."""

    replicas: int
    isr: int
    offline: int = 0


THREE_IN_SYNC = Lengths(replicas=3, isr=3)
TWO_IN_SYNC = Lengths(replicas=2, isr=2)
ONE_OFFLINE = Lengths(replicas=3, isr=2, offline=1)
ACROSS_VARINT_BOUNDARY = Lengths(replicas=126, isr=127, offline=128)
BELOW_VARINT_BOUNDARY = Lengths(replicas=126, isr=0, offline=1)
SHAPES: dict[str, Callable[[int], Lengths]] = {
    "all alike": lambda _: THREE_IN_SYNC,
    "every tenth differs": lambda index: ONE_OFFLINE if index % 10 == 9 else THREE_IN_SYNC,
    "alternating": lambda index: THREE_IN_SYNC if index % 2 else TWO_IN_SYNC,
    "alternating pairs": lambda index: THREE_IN_SYNC if index // 2 % 2 else TWO_IN_SYNC,
    "all different": lambda index: Lengths(replicas=index % 7, isr=index % 5, offline=index % 3),
    "long": lambda index: ACROSS_VARINT_BOUNDARY if index % 3 == 0 else BELOW_VARINT_BOUNDARY,
    "empty": lambda _: Lengths(replicas=0, isr=0),
}
"""Sequences of shapes, each as a function of the partition's index."""


def draw_node_ids(rng: random.Random, count: int) -> list[int]:
    return [rng.randrange(-5, 2**31) for _ in range(count)]


def build_partition(rng: random.Random, lengths: Lengths) -> MetadataResponsePartition:
    replicas, isr, offline = (draw_node_ids(rng, length) for length in lengths)
    return MetadataResponsePartition(
        error_code=rng.randrange(10),
        partition_index=rng.randrange(1000),
        leader_id=rng.randrange(1000),
        replica_nodes=replicas,
        isr_nodes=isr,
        offline_replicas=offline,
    )


def build_metadata(
    rng: random.Random, lengths: Callable[[int], Lengths], partition_counts: list[int]
) -> MetadataResponse:
    """Build a topic for each partition count. ``lengths`` maps a partition's index to its shape."""
    topics = []
    for number, size in enumerate(partition_counts):
        partitions = [build_partition(rng, lengths(index)) for index in range(size)]
        topics.append(MetadataResponseTopic(name=f"topic-{number}", partitions=partitions))
    return MetadataResponse(topics=topics)


def check_round_trip(message: Message, version: int) -> None:
    """Check that every codec decodes the message from the middle of a buffer."""
    data = kafkaproto.encode(message, version)
    buffer = b"\x01" + data + b"\x00\x00"
    start = 1
    result = decode_with_all(type(message).NAME, version, buffer, offset=start)
    assert result is not None
    assert result == (message, start + len(data))


@pytest.mark.parametrize("shape", SHAPES)
def test_every_sequence_of_shapes_round_trips(shape: str, seed: int) -> None:
    rng = random.Random(seed)
    for partition_counts in ([0], [1], [2, 3], [200], [10] * 40, [33, 1, 64, 300]):
        check_round_trip(build_metadata(rng, SHAPES[shape], partition_counts), version=12)


def prepare_compiled_run(rng: random.Random) -> bytes:
    """Return the bytes of a MetadataResponse v12 whose partitions have one shape, which is already compiled."""
    # Decode the shape often enough for it to be compiled.
    check_round_trip(build_metadata(rng, SHAPES["all alike"], partition_counts=[100] * 3), version=12)
    message = build_metadata(rng, SHAPES["all alike"], partition_counts=[40])
    check_round_trip(message, version=12)
    return kafkaproto.encode(message, version=12)


def test_truncated_run_is_rejected(seed: int) -> None:
    data = prepare_compiled_run(random.Random(seed))
    codec = get_codec("MetadataResponse", version=12)
    for end in range(len(data)):
        with pytest.raises(kafkaproto.DecodeError):
            codec.decode(data[:end])


@pytest.mark.extended
def test_codecs_agree_on_a_corrupt_run(seed: int) -> None:
    """``decode_with_all`` fails if they disagree. It is slow, so only every seventh offset is checked."""
    rng = random.Random(seed)
    data = prepare_compiled_run(rng)
    for offset in range(len(data)):
        damaged = bytearray(data)
        damaged[offset] = rng.choice(CORRUPT_BYTES)
        if offset % 7 == 0:
            decode_with_all("MetadataResponse", version=12, data=bytes(damaged))


def test_unknown_tags_inside_a_run_are_kept(seed: int) -> None:
    rng = random.Random(seed)
    message = build_metadata(rng, SHAPES["all alike"], partition_counts=[100] * 3)
    for index in (0, 1, 5, 50, 99):
        message.topics[1].partitions[index].unknown_tagged_fields = (UnknownTag(tag=index, data=bytes(index)),)
    check_round_trip(message, version=12)


@pytest.fixture
def keys(seed: int) -> list[ApiVersion]:
    """Array elements of a fixed size."""
    rng = random.Random(seed)
    return [ApiVersion(api_key=index, min_version=rng.randrange(9), max_version=99) for index in range(300)]


def test_runs_of_fixed_size_elements_round_trip(keys: list[ApiVersion]) -> None:
    for count in ELEMENT_COUNTS:
        check_round_trip(ApiVersionsResponse(api_keys=keys[:count]), version=4)
        check_round_trip(ApiVersionsResponse(api_keys=keys[:count]), version=0)


@pytest.mark.extended
def test_truncated_run_of_fixed_size_elements_is_rejected(keys: list[ApiVersion]) -> None:
    for count in ELEMENT_COUNTS:
        data = kafkaproto.encode(ApiVersionsResponse(api_keys=keys[:count]), version=4)
        for end in range(0, len(data), 5):
            assert decode_with_all("ApiVersionsResponse", version=4, data=data[:end]) is None


def test_unknown_tags_of_fixed_size_elements_are_kept(keys: list[ApiVersion]) -> None:
    keys[7].unknown_tagged_fields = (UnknownTag(tag=3, data=b"abc"),)
    keys[299].unknown_tagged_fields = (UnknownTag(tag=0, data=b""), UnknownTag(tag=2**31 - 2, data=bytes(200)))
    check_round_trip(ApiVersionsResponse(api_keys=keys), version=4)


class RecordingCompiler:
    """Records which shapes it is asked to compile. A shape's key holds the compact lengths of its arrays."""

    def __init__(self) -> None:
        self.keys: list[tuple[int, ...]] = []

    def __call__(self, key: tuple[int, ...]) -> Shape:
        self.keys.append(key)
        return Shape(size=1, marks=(), read=lambda *_: [])


def test_shape_is_compiled_only_after_enough_lookups() -> None:
    compiler = RecordingCompiler()
    shapes = Shapes(compiler)
    required_lookups = Shapes.WORTH
    key = (4, 4, 1)
    for _ in range(required_lookups - 1):
        assert shapes[key] is None
    assert compiler.keys == []

    assert shapes[key] is not None
    assert compiler.keys == [key]


def test_number_of_compiled_shapes_is_limited() -> None:
    compiler = RecordingCompiler()
    shapes = Shapes(compiler)
    empty = 1
    null = 0
    first_two_byte_length = 128
    for length in range(empty, first_two_byte_length):
        for _ in range(Shapes.WORTH):
            _ = shapes[length, empty, empty]  # Each lookup counts towards compiling the shape.
            # A shape covers neither null arrays nor lengths of several bytes.
            assert shapes[length, null, empty] is None
            assert shapes[length, first_two_byte_length, empty] is None
    assert len(compiler.keys) == len(shapes) == Shapes.MOST
