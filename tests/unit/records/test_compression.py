"""Tests the compression formats that Kafka uses, and the limit on the decompressed size of a batch (K3, K5)."""

from __future__ import annotations

import gzip
import random
import struct
import time
import tracemalloc
from collections.abc import Callable

import cramjam
import pytest

from kafkaproto.records import BatchError, Compression, DecompressedSizeError, Record, decode_batch, encode_batch
from kafkaproto.records.compression import DECOMPRESSED_LIMIT, TooLargeError, compress, decompress
from tests.unit.records.samples import ATTRIBUTES_AT, COUNT_AT, RECORDS_AT, seal

CODECS = [codec for codec in Compression if codec is not Compression.NONE]
MIB = 1024 * 1024
XERIAL_HEADER = b"\x82SNAPPY\0\0\0\0\1\0\0\0\1"  # magic, version, minimum compatible version
ZSTD_FRAME_HEADER = b"\x28\xb5\x2f\xfd\x00\x38"  # magic, no flags, a window of 128 KiB
ZSTD_RLE_BLOCK = 0b010
ZSTD_LAST_BLOCK = 0b001
SIZES = [1, 1000, 32 * 1024, 32 * 1024 + 1, 300_000]  # A snappy block holds 32 KiB.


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
    flags = frame[4]
    assert flags >> 6 == 1  # version
    assert flags & 0b0010_0000  # block independence


def test_snappy_is_written_with_xerial_framing_and_also_read_without_it() -> None:
    data = b"abc" * 50_000
    framed = compress(Compression.SNAPPY, data)
    assert framed.startswith(XERIAL_HEADER)
    assert decompress(Compression.SNAPPY, framed + framed) == data + data
    assert decompress(Compression.SNAPPY, bytes(cramjam.snappy.compress_raw(data))) == data


def test_concatenated_members_and_frames_are_read_under_one_limit() -> None:
    assert decompress(Compression.GZIP, gzip.compress(b"a") + gzip.compress(b"b")) == b"ab"
    assert decompress(Compression.ZSTD, compress(Compression.ZSTD, b"a") + compress(Compression.ZSTD, b"b")) == b"ab"
    with pytest.raises(TooLargeError):
        decompress(Compression.GZIP, gzip.compress(b"a") + gzip.compress(b"b"), limit=1)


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


def _build_batch(codec: Compression, compressed: bytes, count: int = 1) -> bytes:
    """Build a batch with a valid checksum around arbitrary bytes."""
    head = bytearray(encode_batch([Record(b"x")], compression=codec)[:RECORDS_AT])
    struct.pack_into(">i", head, COUNT_AT, count)
    return seal(bytes(head) + compressed)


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


BOMBS: dict[str, tuple[Compression, Callable[[], bytes]]] = {
    "10 MB of zstd, 320 GiB": (Compression.ZSTD, lambda: build_zstd_bomb(320 * 1024 * MIB)),
    "zstd, 10 GiB": (Compression.ZSTD, lambda: build_zstd_bomb(10 * 1024 * MIB)),
    "gzip, 400 MiB in members": (Compression.GZIP, lambda: gzip.compress(b"\0" * (4 * MIB)) * 100),
    "snappy, 400 MiB in blocks": (Compression.SNAPPY, lambda: build_snappy_bomb(100)),
    "lz4, 200 MiB": (Compression.LZ4, lambda: compress(Compression.LZ4, b"\0" * (200 * MIB))),
}


@pytest.mark.parametrize("name", BOMBS)
def test_bomb_costs_no_more_than_the_limit(name: str) -> None:
    codec, build_bomb = BOMBS[name]
    compressed = build_bomb()
    batch = decode_batch(_build_batch(codec, compressed))
    tracemalloc.start()
    start = time.perf_counter()
    try:
        with pytest.raises(DecompressedSizeError, match="are more than 67108864 bytes decompressed"):
            batch.records()
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    print(f"{name}: {len(compressed):,} bytes, peak {peak / MIB:.0f} MiB, {time.perf_counter() - start:.2f} s")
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
    data[ATTRIBUTES_AT + 1] = codec_id
    with pytest.raises(BatchError, match=f"unknown compression codec {codec_id}") as caught:
        decode_batch(seal(data)).records()
    assert caught.value.path == "attributes"
    assert caught.value.offset == ATTRIBUTES_AT
