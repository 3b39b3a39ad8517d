"""Builds the blocks and frames of LZ4, snappy and zstd, including forms that Kafka cannot read."""

import struct

import cramjam

from kafkaproto.records import Compression
from kafkaproto.records.compression import LZ4_MAGIC, XERIAL_MAGIC, compress

SKIPPABLE = b"\x50\x2a\x4d\x18\2\0\0\0hi"  # a skippable frame of LZ4 and zstd: magic, size, content
EMPTY_LZ4_BLOCK = b"\1\0\0\0\0"  # size 1, then a token without literals

# Values of the flags byte of an LZ4 frame.
LINKED_BLOCKS = 0x40
INDEPENDENT_BLOCKS = 0x60
CHECKSUMS = 0x14
CONTENT_CHECKSUM = 0x04
CONTENT_SIZE = 0x08
DICTIONARY_ID = 0x01

_LZ4_64_KB_BLOCKS = 0x40
LZ4_4_MB_BLOCKS = 0x70
_LZ4_END_MARK = bytes(4)
_NEW_LZ4_FRAME_PROBABILITY = 0.3


def xxhash32(data):
    """Return the checksum that ends an LZ4 frame."""
    frame = cramjam.lz4.Compressor(content_checksum=True)
    frame.compress(data)
    return bytes(frame.finish())[-4:]


def build_lz4_block(data):
    """Build an uncompressed block, which has the highest bit of its size set."""
    return struct.pack("<I", len(data) + 2**31) + data


def build_lz4_frame(*blocks, flags=INDEPENDENT_BLOCKS, block_size=_LZ4_64_KB_BLOCKS, optional=b"", checksum=b""):
    """Build a frame. ``optional`` has the descriptor fields that the flags announce: content size or dictionary id."""
    descriptor = bytes([flags, block_size]) + optional
    header_checksum = xxhash32(descriptor)[1:2]  # The format keeps only the second byte of the hash.
    return LZ4_MAGIC + descriptor + header_checksum + b"".join(blocks) + _LZ4_END_MARK + checksum


def build_snappy_header(version=1):
    min_compatible_version = 1
    return XERIAL_MAGIC + struct.pack(">ii", version, min_compatible_version)


def build_snappy_block(data):
    block = bytes(cramjam.snappy.compress_raw(data))
    return struct.pack(">i", len(block)) + block


def build_zstd_frame(data):
    return compress(Compression.ZSTD, data)


def build_draft_zstd_frame(data):
    """Build a frame in format 0.7, with one uncompressed block."""
    frame_header = b"\x27\xb5\x2f\xfd\0\0"  # magic, no flags, the smallest window
    raw_block = b"\x40" + len(data).to_bytes(2) + data
    end_block = b"\xc0\0\0"
    return frame_header + raw_block + end_block


def _frame_as_snappy(rng, pieces):
    weighted_headers = [b"", b"", build_snappy_header(), build_snappy_header(version=0)]
    return build_snappy_header() + b"".join(
        rng.choice(weighted_headers) + build_snappy_block(piece) for piece in pieces
    )


def _frame_as_zstd(rng, pieces):
    weighted_builders = [
        build_zstd_frame,
        build_zstd_frame,
        lambda piece: SKIPPABLE + build_zstd_frame(piece),
        build_draft_zstd_frame,
    ]
    return b"".join(rng.choice(weighted_builders)(piece) for piece in pieces)


def _frame_as_lz4(rng, pieces):
    frames = [[]]
    for piece in pieces:
        block = build_lz4_block(piece) if piece else rng.choice([EMPTY_LZ4_BLOCK, b""])
        frames[-1].append(block)
        if rng.random() < _NEW_LZ4_FRAME_PROBABILITY:
            frames.append([])
    weighted_flags = [INDEPENDENT_BLOCKS] * 5 + [LINKED_BLOCKS]
    return b"".join(build_lz4_frame(*blocks, flags=rng.choice(weighted_flags)) for blocks in frames)


def frame_randomly(rng, pieces):
    """Choose a compression, and return it with the pieces in random blocks, frames or streams of its format."""
    framers = {Compression.LZ4: _frame_as_lz4, Compression.SNAPPY: _frame_as_snappy, Compression.ZSTD: _frame_as_zstd}
    compression = rng.choice(list(framers))
    return compression, framers[compression](rng, pieces)
