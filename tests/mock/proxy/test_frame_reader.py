"""Tests reading frames from a socket that delivers them in arbitrary pieces."""

import io
import random

import pytest

from kafkaproto.protocol.frames import with_length
from mockcontroller.proxy.frame_reader import FrameReader, InvalidFrameError

MAX_FRAME_BYTES = 5 * 2**20
# The small sizes are repeated, so that few frames have the maximum size.
PAYLOAD_SIZES = [0, 1, 9, 16_380, 70_000] * 4 + [MAX_FRAME_BYTES]


def build_reader(data, rng, max_frame_bytes):
    stream = io.BytesIO(data)

    async def receive_into(buffer):
        piece_size = rng.choice([1, 3, 5, 1000, 200_000, 2**23])
        return stream.readinto(buffer[:piece_size])

    return FrameReader(receive_into, max_frame_bytes)


async def test_only_whole_frames_are_returned_however_the_stream_is_cut(seed):
    rng = random.Random(seed)
    for _ in range(50):
        frame_count = rng.randrange(1, 8)
        frames = [with_length(rng.randbytes(rng.choice(PAYLOAD_SIZES))) for _ in range(frame_count)]
        incomplete = frames[0][: rng.randrange(len(frames[0]))]
        reader = build_reader(b"".join(frames) + incomplete, rng, MAX_FRAME_BYTES)

        for frame in frames:
            assert await reader.read() == frame
        assert await reader.read() is None


@pytest.mark.parametrize(("length", "reason"), [(-1, "is not positive"), (11, "over the limit of 10 bytes")])
async def test_invalid_length_is_rejected(length, reason, seed):
    reader = build_reader(length.to_bytes(4, "big", signed=True), random.Random(seed), max_frame_bytes=10)
    with pytest.raises(InvalidFrameError, match=reason):
        await reader.read()
