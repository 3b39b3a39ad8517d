"""Tests that any input either yields requests or closes the connection, however it is split.

Most inputs are derived from valid requests, so that they get past the checks of the length and the API key. This covers
K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import random

import pytest

from kafkaproto.protocol.frames import LENGTH_BYTES
from tests.mock.listener.frames import build_frame, build_unregister
from tests.mock.listener.inputs import (
    MAX_FRAME,
    CloseEvent,
    Event,
    RequestEvent,
    drive,
    feed_whole_and_split,
    iter_pieces,
)

SEEDS = range(40)
INPUTS_PER_SEED = 25

VALID_FRAMES = [
    build_unregister(controller_id=9990),
    # DescribeCluster v2.
    build_frame("003c 0002 00000008 0003 726177 00  00 02 00 00"),
    # ApiVersions v3, and the unsupported v99.
    build_frame("0012 0003 00000007 0003 726177 00 0a 7261772d70726f6265 04 312e30 00"),
    build_frame("0012 0063 00000007 0003 726177 00 02 78 02 31 00"),
    # UpdateFeatures v2 for metadata.version.
    build_frame("0039 0002 00000007 0003 726177 00 000003e8 02 11 6d657461646174612e76657273696f6e 0000 03 00 01 00"),
    # DescribeQuorum v2 for the topic "foo".
    build_frame("0037 0002 00000007 0003 726177 00 02 04 666f6f 02 00000000 00 00 00"),
    # CreateTopics v2, which is not a flexible version, with a null client id.
    build_frame("0013 0002 00000007 ffff 00000000 00000001 00"),
]
TLS_RECORD_START = 0x16030100
ODD_LENGTHS = [0, 1, 2, 3, 4, 7, -1, -(2**31), 2**31 - 1, MAX_FRAME, MAX_FRAME + 1, TLS_RECORD_START]
BOUNDARY_BYTES = [0, 1, 0x7F, 0x80, 0xFF]
VARINT_CONTINUATION = b"\x80"
SERVED_KEYS_AND_VERSIONS = [
    b"\x00\x5e\x00\x00",  # UnregisterController v0
    b"\x00\x12\x00\x04",  # ApiVersions v4
    b"\x00\x3c\x00\x02",  # DescribeCluster v2
]
DAMAGE_KINDS = ("replace byte", "delete", "insert noise", "write length", "insert frame start", "insert varint")


def build_damaged_pipeline(rng: random.Random) -> bytes:
    """Join a few valid frames, and damage the result in up to four places."""
    data = bytearray(b"".join(rng.choices(VALID_FRAMES, k=rng.randint(1, 4))))
    for _ in range(rng.randint(0, 4)):
        position = rng.randrange(len(data) + 1)
        match rng.choice(DAMAGE_KINDS):
            case "replace byte" if position < len(data):
                data[position] = rng.choice([*BOUNDARY_BYTES, rng.randrange(256)])
            case "delete":
                del data[position : position + rng.randint(1, 6)]
            case "insert noise":
                data[position:position] = rng.randbytes(rng.randint(1, 6))
            case "write length":
                length = rng.choice(ODD_LENGTHS)
                data[position : position + LENGTH_BYTES] = length.to_bytes(LENGTH_BYTES, "big", signed=True)
            case "insert frame start":
                data[position:position] = rng.choice(VALID_FRAMES)[: rng.randint(1, 40)]
            case _:  # "insert varint", or there is no byte to replace.
                data[position:position] = VARINT_CONTINUATION * rng.randint(1, 12)
    return bytes(data)


def cut_randomly(data: bytes, rng: random.Random) -> list[bytes]:
    """Cut data into non-empty pieces of random sizes."""
    cuts = sorted(rng.randrange(len(data) + 1) for _ in range(rng.randint(1, 5)))
    return [data[start:end] for start, end in zip([0, *cuts], [*cuts, len(data)], strict=True) if start < end]


def _is_caused_by_eof(event: Event) -> bool:
    return isinstance(event, CloseEvent) and (event.by_peer or "in the middle of a frame" in event.reason)


@pytest.mark.extended
@pytest.mark.parametrize("seed", SEEDS)
def test_damaged_pipeline_gives_the_same_events_in_any_pieces(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(INPUTS_PER_SEED):
        data = build_damaged_pipeline(rng)
        ends_with_eof = rng.random() < 0.5
        events = feed_whole_and_split(data, end=ends_with_eof)
        assert all(isinstance(event, RequestEvent) for event in events[:-1]), "only the last event may be a close"

        # The random pieces are not followed by an EOF.
        events_before_eof = [event for event in events if not _is_caused_by_eof(event)]
        assert drive(cut_randomly(data, rng)) == events_before_eof


@pytest.mark.parametrize("seed", SEEDS)
def test_noise_parses_or_closes(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(INPUTS_PER_SEED):
        data = rng.randbytes(rng.randint(0, 200))
        if not data:
            continue  # Empty data would itself mean EOF.
        if rng.random() < 0.7:
            # A valid length and a served API let the noise reach the decoder.
            key_and_version = rng.choice([*SERVED_KEYS_AND_VERSIONS, b""])
            data = build_frame(key_and_version + data) * 2
        events = feed_whole_and_split(data, end=True)
        assert isinstance(events[-1], CloseEvent)


def test_long_pipeline_gives_the_same_events_for_every_piece_size() -> None:
    data = b"".join(build_unregister(controller_id=index, correlation_id=index) for index in range(60))
    whole = drive([data])
    assert len(whole) == 60
    frame_size = len(build_unregister(controller_id=0))
    for size in (1, 2, 5, frame_size - 1, frame_size, frame_size + 1, 100, 1_000):
        assert drive(iter_pieces(data, size)) == whole
