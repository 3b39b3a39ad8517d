"""cramjam before 2.14 silently drops every lz4 frame after the first."""

import pytest

from kafkaproto.records.compression import Compression, compress, decompress


@pytest.mark.parametrize("codec", [Compression.LZ4, Compression.ZSTD])
def test_all_frames_are_read(codec):
    assert decompress(codec, compress(codec, b"a") + compress(codec, b"b")) == b"ab"
