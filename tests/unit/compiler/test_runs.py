"""Tests the bulk decoding of runs of array elements with the same shape (K1, K5).

The shape of a partition is the lengths of its three arrays: replicas, ISR and offline replicas.
"""

from __future__ import annotations

import random
from collections.abc import Callable

import pytest

import kafkaproto
from kafkaproto import Message, UnknownTag
from kafkaproto.compiler.runtime import Shape, Shapes
from kafkaproto.messages import ApiVersionsResponse, MetadataResponse
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic
from tests.property.all_paths import decode_with_all, get_codec


def draw_node_ids(rng: random.Random, count: int) -> list[int]:
    return [rng.randrange(-5, 2**31) for _ in range(count)]


def build_partition(rng: random.Random, *lengths: int) -> MetadataResponsePartition:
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
    rng: random.Random, lengths: Callable[[int], tuple[int, int, int]], sizes: list[int]
) -> MetadataResponse:
    """Build a topic for each partition count in ``sizes``. ``lengths`` maps a partition's index to its shape."""
    topics = []
    for number, size in enumerate(sizes):
        partitions = [build_partition(rng, *lengths(index)) for index in range(size)]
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


SHAPES: dict[str, Callable[[int], tuple[int, int, int]]] = {
    "all alike": lambda _: (3, 3, 0),
    "one in ten shrunken": lambda index: (3, 2, 1) if index % 10 == 9 else (3, 3, 0),
    "two by turns": lambda index: (3, 3, 0) if index % 2 else (2, 2, 0),
    "pairs by turns": lambda index: (3, 3, 0) if index // 2 % 2 else (2, 2, 0),
    "all different": lambda index: (index % 7, index % 5, index % 3),
    "long": lambda index: (126, 127, 128) if index % 3 == 0 else (126, 0, 1),
    "empty": lambda _: (0, 0, 0),
}


@pytest.mark.parametrize("shape", SHAPES)
def test_every_sequence_of_shapes_round_trips(shape: str, seed: int) -> None:
    rng = random.Random(seed)
    for sizes in ([0], [1], [2, 3], [200], [10] * 40, [33, 1, 64, 300]):
        check_round_trip(build_metadata(rng, SHAPES[shape], sizes), version=12)


def prepare_compiled_run(rng: random.Random) -> bytes:
    """Return the bytes of a MetadataResponse v12 whose partitions have one shape, which is already compiled."""
    # Decode the shape often enough for it to be compiled.
    check_round_trip(build_metadata(rng, SHAPES["all alike"], [100] * 3), version=12)
    message = build_metadata(rng, SHAPES["all alike"], [40])
    check_round_trip(message, version=12)
    return kafkaproto.encode(message, version=12)


def test_truncated_run_is_rejected(seed: int) -> None:
    data = prepare_compiled_run(random.Random(seed))
    codec = get_codec("MetadataResponse", version=12)
    for end in range(len(data)):
        with pytest.raises(kafkaproto.DecodeError):
            codec.decode(data[:end])


def test_codecs_agree_on_a_corrupt_run(seed: int) -> None:
    """``decode_with_all`` fails if they disagree. It is slow, so only every seventh offset is checked."""
    rng = random.Random(seed)
    data = prepare_compiled_run(rng)
    for offset in range(len(data)):
        damaged = bytearray(data)
        damaged[offset] = rng.choice((0, 1, 2, 3, 5, 127, 128, 255))
        if offset % 7 == 0:
            decode_with_all("MetadataResponse", version=12, data=bytes(damaged))


def test_unknown_tags_inside_a_run_are_kept(seed: int) -> None:
    rng = random.Random(seed)
    message = build_metadata(rng, SHAPES["all alike"], [100] * 3)
    for index in (0, 1, 5, 50, 99):
        message.topics[1].partitions[index].unknown_tagged_fields = (UnknownTag(index, bytes(index)),)
    check_round_trip(message, version=12)


# The compact length of an array takes a second byte from 127 elements.
ELEMENT_COUNTS = (0, 1, 2, 126, 127, 128, 300)


@pytest.fixture
def keys(seed: int) -> list[ApiVersion]:
    """Array elements of a fixed size."""
    rng = random.Random(seed)
    return [ApiVersion(api_key=index, min_version=rng.randrange(9), max_version=99) for index in range(300)]


def test_runs_of_fixed_size_elements_round_trip(keys: list[ApiVersion]) -> None:
    for count in ELEMENT_COUNTS:
        check_round_trip(ApiVersionsResponse(api_keys=keys[:count]), version=4)
        check_round_trip(ApiVersionsResponse(api_keys=keys[:count]), version=0)


def test_truncated_run_of_fixed_size_elements_is_rejected(keys: list[ApiVersion]) -> None:
    for count in ELEMENT_COUNTS:
        data = kafkaproto.encode(ApiVersionsResponse(api_keys=keys[:count]), version=4)
        for end in range(0, len(data), 5):
            assert decode_with_all("ApiVersionsResponse", version=4, data=data[:end]) is None


def test_unknown_tags_of_fixed_size_elements_are_kept(keys: list[ApiVersion]) -> None:
    keys[7].unknown_tagged_fields = (UnknownTag(tag=3, data=b"abc"),)
    keys[299].unknown_tagged_fields = (UnknownTag(tag=0, data=b""), UnknownTag(2**31 - 2, bytes(200)))
    check_round_trip(ApiVersionsResponse(api_keys=keys), version=4)


def test_only_frequent_shapes_are_compiled_up_to_a_limit() -> None:
    compiled_keys: list[tuple[int, ...]] = []

    def compile_shape(key: tuple[int, ...]) -> Shape:
        compiled_keys.append(key)
        return Shape(size=1, marks=(), read=lambda *_: [])

    shapes = Shapes(compile_shape)
    for _ in range(Shapes.WORTH - 1):
        assert shapes[4, 4, 1] is None
    assert not compiled_keys

    # Each lookup counts as a use of the shape.
    shapes[4, 4, 1]
    assert compiled_keys == [(4, 4, 1)]

    # More frequent shapes than the limit allows.
    for first in range(1, 128):
        for _ in range(Shapes.WORTH):
            shapes[first, 1, 1]
            shapes[first, 0, 1]
            shapes[first, 128, 1]
    assert len(compiled_keys) == len(shapes) == Shapes.MOST
