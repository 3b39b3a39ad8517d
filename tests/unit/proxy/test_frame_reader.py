"""Reading frames from a stream that delivers them in any pieces."""

import io
import random

import pytest

from kafkaproto.protocol.frames import with_length
from mockcontroller.proxy.frame_reader import FrameReader, InvalidFrameError


class FragmentingStream:
    def __init__(self, data, source):
        self._data = io.BytesIO(data)
        self._source = source

    async def receive_some(self, max_bytes):
        return self._data.read(min(max_bytes, self._source.choice([1, 3, 5, 1000, 200_000])))


async def test_only_whole_frames_are_returned_however_the_stream_is_cut(seed):
    source = random.Random(seed)
    for _ in range(50):
        frames = [
            with_length(source.randbytes(source.choice([0, 1, 9, 70_000]))) for _ in range(source.randrange(1, 8))
        ]
        incomplete = frames[0][: source.randrange(len(frames[0]))]
        reader = FrameReader(FragmentingStream(b"".join(frames) + incomplete, source), 70_000)
        assert [await reader.read() for _ in range(len(frames) + 1)] == [*frames, None]


@pytest.mark.parametrize(("length", "reason"), [(-1, "is not positive"), (11, "over the limit of 10 bytes")])
async def test_an_invalid_length_is_rejected(length, reason, seed):
    stream = FragmentingStream(length.to_bytes(4, "big", signed=True), random.Random(seed))
    with pytest.raises(InvalidFrameError, match=reason):
        await FrameReader(stream, 10).read()
