"""Reading frames from a socket that delivers them in any pieces."""

import io
import random

import pytest

from kafkaproto.protocol.frames import with_length
from mockcontroller.proxy.frame_reader import FrameReader, InvalidFrameError

LARGE = 5 * 2**20
SIZES = [0, 1, 9, 16_380, 70_000] * 4 + [LARGE]


def build_reader(data, source, max_frame_bytes):
    stream = io.BytesIO(data)

    async def receive_into(buffer):
        return stream.readinto(buffer[: source.choice([1, 3, 5, 1000, 200_000, 2**23])])

    return FrameReader(receive_into, max_frame_bytes)


async def test_only_whole_frames_are_returned_however_the_stream_is_cut(seed):
    source = random.Random(seed)
    for _ in range(50):
        frames = [with_length(source.randbytes(source.choice(SIZES))) for _ in range(source.randrange(1, 8))]
        incomplete = frames[0][: source.randrange(len(frames[0]))]
        reader = build_reader(b"".join(frames) + incomplete, source, LARGE)
        assert [await reader.read() for _ in range(len(frames) + 1)] == [*frames, None]


@pytest.mark.parametrize(("length", "reason"), [(-1, "is not positive"), (11, "over the limit of 10 bytes")])
async def test_an_invalid_length_is_rejected(length, reason, seed):
    reader = build_reader(length.to_bytes(4, "big", signed=True), random.Random(seed), 10)
    with pytest.raises(InvalidFrameError, match=reason):
        await reader.read()
