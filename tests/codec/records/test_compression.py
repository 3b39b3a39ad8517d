"""Tests the compression formats that Kafka uses, and the limit on the decompressed size of a batch (K3, K5).

Requirement ids are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import gzip
import random
import struct
import tracemalloc
import zlib
from collections.abc import Callable
from typing import Any

import cramjam
import pytest

from kafkaproto.records import BatchError, Compression, DecompressedSizeError, Record, decode_batch, encode_batch
from kafkaproto.records.compression import DECOMPRESSED_LIMIT, TooLargeError, compress, decompress
from tests.support.codec.record_samples import ATTRIBUTES_AT, RECORDS_AT, seal

CODECS = [codec for codec in Compression if codec is not Compression.NONE]
MIB = 1024 * 1024
XERIAL_HEADER = b"\x82SNAPPY\0\0\0\0\1\0\0\0\1"  # magic, version, minimum compatible version
ZSTD_FRAME_HEADER = b"\x28\xb5\x2f\xfd\x00\x38"  # magic, no flags, a window of 128 KiB
ZSTD_RLE_BLOCK = 0b010
ZSTD_LAST_BLOCK = 0b001
SIZES = [1, 1000, 32 * 1024, 32 * 1024 + 1, 300_000]  # A snappy block holds 32 KiB.
SEVERAL_SNAPPY_BLOCKS = b"abc" * 50_000
LZ4_FLAGS_AT = 4


def _build_batch(codec: Compression, compressed: bytes) -> bytes:
    """Build a batch that declares one record, with a valid checksum around arbitrary bytes."""
    header = encode_batch([Record(b"x")], compression=codec)[:RECORDS_AT]
    return seal(header + compressed)


def build_half_compressible(size: int) -> bytes:
    return random.Random(size).randbytes(size // 2).ljust(size, b"a")


@pytest.mark.parametrize("codec", Compression)
@pytest.mark.parametrize("size", [0, *SIZES])
def test_data_round_trips_up_to_the_limit(codec: Compression, size: int) -> None:
    data = build_half_compressible(size)
    compressed = compress(codec, data)
    assert decompress(codec, compressed) == data
    assert decompress(codec, compressed, limit=max(size, 1)) == data


@pytest.mark.parametrize("codec", CODECS)
@pytest.mark.parametrize("size", SIZES)
def test_one_byte_over_the_limit_is_rejected(codec: Compression, size: int) -> None:
    compressed = compress(codec, build_half_compressible(size))
    with pytest.raises(TooLargeError):
        decompress(codec, compressed, limit=size - 1)


def test_lz4_blocks_are_independent() -> None:
    """Kafka rejects frames whose blocks are linked."""
    frame = compress(Compression.LZ4, b"a" * 500_000)
    flags = frame[LZ4_FLAGS_AT]
    assert flags >> 6 == 1  # version
    assert flags & 0b0010_0000  # block independence


def test_snappy_is_written_with_xerial_framing() -> None:
    assert compress(Compression.SNAPPY, SEVERAL_SNAPPY_BLOCKS).startswith(XERIAL_HEADER)


def test_snappy_is_also_read_without_framing() -> None:
    unframed = bytes(cramjam.snappy.compress_raw(SEVERAL_SNAPPY_BLOCKS))
    assert decompress(Compression.SNAPPY, unframed) == SEVERAL_SNAPPY_BLOCKS


def test_concatenated_snappy_streams_are_read() -> None:
    stream = compress(Compression.SNAPPY, SEVERAL_SNAPPY_BLOCKS)
    assert decompress(Compression.SNAPPY, stream * 2) == SEVERAL_SNAPPY_BLOCKS * 2


def test_concatenated_zstd_frames_are_read() -> None:
    assert decompress(Compression.ZSTD, compress(Compression.ZSTD, b"a") + compress(Compression.ZSTD, b"b")) == b"ab"


def test_concatenated_gzip_members_are_read_under_one_limit() -> None:
    members = gzip.compress(b"a") + gzip.compress(b"b")
    assert decompress(Compression.GZIP, members) == b"ab"
    with pytest.raises(TooLargeError):
        decompress(Compression.GZIP, members, limit=1)


def test_gzip_members_of_any_size_are_read_up_to_the_last_byte() -> None:
    contents = [build_half_compressible(size) for size in (*range(300), *SIZES, 0)]
    members = b"".join(map(gzip.compress, contents))
    content = b"".join(contents)

    assert decompress(Compression.GZIP, members, limit=len(content)) == content
    with pytest.raises(TooLargeError):
        decompress(Compression.GZIP, members, limit=len(content) - 1)
    with pytest.raises(ValueError, match="end too early"):
        decompress(Compression.GZIP, members[:-1])


class CountingDecompressor:
    """Notes the size of each input, which zlib either reads or copies."""

    def __init__(self, decompressor: Any, sizes: list[int]) -> None:
        self._decompressor = decompressor
        self._sizes = sizes

    def decompress(self, data: bytes, max_length: int) -> bytes:
        self._sizes.append(len(data))
        return bytes(self._decompressor.decompress(data, max_length))

    def __getattr__(self, name: str) -> Any:
        return getattr(self._decompressor, name)


@pytest.mark.parametrize("member_sizes", [[0], [1000], [50_000, *[0] * 100]], ids=["empty", "small", "mixed"])
def test_many_gzip_members_take_linear_work(monkeypatch: pytest.MonkeyPatch, member_sizes: list[int]) -> None:
    members = b"".join(gzip.compress(build_half_compressible(size)) for size in member_sizes)
    data = members * (MIB // 4 // len(members))
    input_sizes: list[int] = []
    create = zlib.decompressobj
    monkeypatch.setattr(zlib, "decompressobj", lambda wbits: CountingDecompressor(create(wbits), input_sizes))

    decompress(Compression.GZIP, data)

    assert len(data) <= sum(input_sizes) < 5 * len(data)


@pytest.mark.parametrize("codec", CODECS)
def test_corrupt_compressed_data_raises_batch_error(codec: Compression) -> None:
    compressed = compress(codec, random.Random(1).randbytes(5000))
    for data in (
        b"",
        b"\0",
        b"nonsense, long enough to have a header",
        compressed[:-1],
        compressed[: len(compressed) // 2],
    ):
        batch = decode_batch(_build_batch(codec, data))
        with pytest.raises(BatchError):
            batch.records()


@pytest.mark.parametrize("codec", CODECS)
def test_flipped_byte_is_not_mistaken_for_excessive_size(codec: Compression) -> None:
    damaged = bytearray(compress(codec, random.Random(1).randbytes(5000)))
    damaged[len(damaged) // 2] ^= 0xFF
    damaged_batch = decode_batch(_build_batch(codec, bytes(damaged)))
    # A format without its own checksum may decompress, but random bytes are not a valid record.
    with pytest.raises(BatchError) as caught:
        damaged_batch.records()
    assert not isinstance(caught.value, DecompressedSizeError)


def build_zstd_bomb(size: int) -> bytes:
    """Build a frame of blocks that repeat one byte: 128 KiB from four bytes each."""
    block_size = 128 * 1024
    block_header = (block_size << 3) | ZSTD_RLE_BLOCK
    block = block_header.to_bytes(3, "little") + b"a"
    last_block = (block_header | ZSTD_LAST_BLOCK).to_bytes(3, "little") + b"a"
    return ZSTD_FRAME_HEADER + block * (size // block_size - 1) + last_block


def build_snappy_bomb(blocks: int) -> bytes:
    block = bytes(cramjam.snappy.compress_raw(b"\0" * (4 * MIB)))
    return XERIAL_HEADER + (struct.pack(">i", len(block)) + block) * blocks


@pytest.mark.extended
@pytest.mark.parametrize(
    ("codec", "build_bomb"),
    [
        pytest.param(Compression.ZSTD, lambda: build_zstd_bomb(320 * 1024 * MIB), id="10 MB of zstd, 320 GiB"),
        pytest.param(Compression.ZSTD, lambda: build_zstd_bomb(10 * 1024 * MIB), id="zstd, 10 GiB"),
        pytest.param(Compression.GZIP, lambda: gzip.compress(b"\0" * (4 * MIB)) * 100, id="gzip, 400 MiB in members"),
        pytest.param(Compression.SNAPPY, lambda: build_snappy_bomb(blocks=100), id="snappy, 400 MiB in blocks"),
        pytest.param(Compression.LZ4, lambda: compress(Compression.LZ4, b"\0" * (200 * MIB)), id="lz4, 200 MiB"),
    ],
)
def test_bomb_is_rejected_with_bounded_memory(codec: Compression, build_bomb: Callable[[], bytes]) -> None:
    """The bound allows for the default limit of 64 MiB, a margin of half of it, and two copies of the input."""
    compressed = build_bomb()
    batch = decode_batch(_build_batch(codec, compressed))
    tracemalloc.start()
    try:
        with pytest.raises(DecompressedSizeError, match=f"are more than {64 * MIB} bytes decompressed"):
            batch.records()
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 1.5 * DECOMPRESSED_LIMIT + 2 * len(compressed)


def test_caller_can_set_the_limit() -> None:
    data = encode_batch([Record(b"a" * 5000)], compression=Compression.ZSTD)
    assert len(decode_batch(data, limit=6000).records()) == 1
    with pytest.raises(DecompressedSizeError) as caught:
        decode_batch(data, limit=4000).records()
    assert caught.value.path == "records"
    assert caught.value.offset == RECORDS_AT


@pytest.mark.parametrize("codec_id", [5, 6, 7])
def test_unknown_codec_is_rejected(codec_id: int) -> None:
    data = bytearray(encode_batch([Record(b"x")]))
    data[ATTRIBUTES_AT + 1] = codec_id  # The codec is in the lowest three bits of this int16.
    with pytest.raises(BatchError, match=f"unknown compression codec {codec_id}") as caught:
        decode_batch(seal(data)).records()
    assert caught.value.path == "attributes"
    assert caught.value.offset == ATTRIBUTES_AT


def test_lz4_uses_the_fast_mode():
    data = b"".join(b"order %d of customer %d;" % (number, number * 7919 % 1000) for number in range(1000))
    fast_block = bytes(cramjam.lz4.compress_block(data, store_size=False))

    assert fast_block in compress(Compression.LZ4, data)
