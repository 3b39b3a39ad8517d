"""Batches with every option of each compression format that this package decompresses."""

import gzip
import struct
import zlib

import cramjam

from kafkaproto.records import Compression, Record, encode_batch
from kafkaproto.records.compression import LZ4_MAGIC, XERIAL_MAGIC, compress
from tests.unit.records.samples import RECORDS_AT, sealed

RECORDS = [Record(b"value" * 4)]
PLAIN = encode_batch(RECORDS)[RECORDS_AT:]
HEAD = PLAIN[:5]
TAIL = PLAIN[5:]
SKIPPABLE = b"\x50\x2a\x4d\x18\2\0\0\0hi"
EMPTY_LZ4_BLOCK = b"\1\0\0\0\0"


def wrap(compression, data):
    return sealed(encode_batch(RECORDS, compression=compression)[:RECORDS_AT] + data)


def xxhash32(data):
    """The checksum that ends an LZ4 frame."""
    return compress(Compression.LZ4, data)[-4:]


def lz4_block(data):
    return struct.pack("<I", len(data) + 2**31) + data


def lz4_frame(*blocks, flags=0x60, block_size=0x40, optional=b"", checksum=b""):
    descriptor = bytes([flags, block_size]) + optional
    return LZ4_MAGIC + descriptor + xxhash32(descriptor)[1:2] + b"".join(blocks) + bytes(4) + checksum


def snappy_header(version=1):
    return XERIAL_MAGIC + struct.pack(">ii", version, 1)


def snappy_block(data):
    block = bytes(cramjam.snappy.compress_raw(data))
    return struct.pack(">i", len(block)) + block


def zstd_frame(data):
    return compress(Compression.ZSTD, data)


def draft_zstd_frame(data):
    """Format 0.7, with one uncompressed block."""
    return b"\x27\xb5\x2f\xfd\0\0\x40" + len(data).to_bytes(2) + data + b"\xc0\0\0"


def legacy_message(value, magic=1, compression=Compression.NONE):
    body = bytes([magic, compression]) + bytes(8 * magic) + struct.pack(">ii", -1, len(value)) + value
    return struct.pack(">qiI", 0, len(body) + 4, zlib.crc32(body)) + body


_WHOLE = lz4_block(PLAIN)
_FIRST = lz4_block(HEAD)
_SECOND = lz4_block(TAIL)
_SNAPPY = snappy_header() + snappy_block(PLAIN)
_SNAPPY_HEAD = snappy_header() + snappy_block(HEAD)
_OPTIONS = {
    Compression.LZ4: {
        "two blocks": (lz4_frame(_FIRST, _SECOND), ""),
        "blocks of 4 MB": (lz4_frame(_WHOLE, block_size=0x70), ""),
        "content size": (lz4_frame(_WHOLE, flags=0x68, optional=struct.pack("<Q", len(PLAIN))), ""),
        "checksums": (lz4_frame(_WHOLE + xxhash32(PLAIN), flags=0x74, checksum=xxhash32(PLAIN)), ""),
        "trailing empty block": (lz4_frame(_WHOLE, EMPTY_LZ4_BLOCK), ""),
        "trailing empty frame": (lz4_frame(_WHOLE) + lz4_frame(flags=0x40), ""),
        "trailing skippable frame": (lz4_frame(_WHOLE) + SKIPPABLE, ""),
        "linked blocks": (lz4_frame(_WHOLE, flags=0x40), "independent blocks"),
        "dictionary id": (lz4_frame(_WHOLE, flags=0x61, optional=b"\1\0\0\0"), "dictionary id"),
        "two frames": (lz4_frame(_FIRST) + lz4_frame(_SECOND), "first LZ4 frame"),
        "frames around a skippable one": (lz4_frame(_FIRST) + SKIPPABLE + lz4_frame(_SECOND), "first LZ4 frame"),
        "leading empty frame": (lz4_frame() + lz4_frame(_WHOLE), "first LZ4 frame"),
        "empty compressed block": (lz4_frame(_FIRST, EMPTY_LZ4_BLOCK, _SECOND), "empty LZ4 block"),
        "empty uncompressed block": (lz4_frame(lz4_block(b""), _WHOLE), "empty LZ4 block"),
    },
    Compression.SNAPPY: {
        "no header": (snappy_block(PLAIN)[4:], ""),
        "version 0": (snappy_header(0) + snappy_block(PLAIN), ""),
        "empty block": (_SNAPPY_HEAD + snappy_block(b"") + snappy_block(TAIL), ""),
        "second stream": (_SNAPPY_HEAD + snappy_header(2) + snappy_block(TAIL), ""),
        "second stream of version 0": (_SNAPPY_HEAD + snappy_header(0) + snappy_block(TAIL), "version 0"),
        "truncated second header": (_SNAPPY + snappy_header()[:10], "inside a stream header"),
    },
    Compression.ZSTD: {
        "two frames": (zstd_frame(HEAD) + zstd_frame(b"") + zstd_frame(TAIL), ""),
        "skippable frames": (SKIPPABLE + zstd_frame(PLAIN) + SKIPPABLE, ""),
        "draft format": (draft_zstd_frame(PLAIN), "before zstd 0.8"),
        "second frame in a draft format": (zstd_frame(HEAD) + draft_zstd_frame(TAIL), "before zstd 0.8"),
    },
    Compression.GZIP: {
        "several members": (gzip.compress(HEAD) + gzip.compress(b"") + gzip.compress(TAIL), ""),
        "file name": (b"\x1f\x8b\x08\x08" + bytes(6) + b"a\0" + gzip.compress(PLAIN)[10:], ""),
    },
}
_MESSAGE = legacy_message(RECORDS[0].value)

BATCHES = {
    f"{compression.name.lower()}, {option}": (wrap(compression, data), reason)
    for compression, options in _OPTIONS.items()
    for option, (data, reason) in options.items()
} | {
    "format 1, lz4": (legacy_message(lz4_frame(lz4_block(_MESSAGE)), 1, Compression.LZ4), ""),
    "format 1, linked lz4": (legacy_message(lz4_frame(lz4_block(_MESSAGE), flags=0x40), 1, Compression.LZ4), "linked"),
    "format 1, zstd": (legacy_message(zstd_frame(_MESSAGE), 1, Compression.ZSTD), "zstd in message format 1"),
}
"""Each batch, and a part of the reason why Kafka cannot read it; empty if it can."""


def random_framing(source):
    """A batch whose records are split over random blocks, frames or streams, some of them empty."""
    cuts = sorted(source.choices([0, 1, 5, 9, len(PLAIN)], k=source.randrange(3)))
    pieces = [PLAIN[start:end] for start, end in zip([0, *cuts], [*cuts, len(PLAIN)], strict=True)]
    compression = source.choice([Compression.LZ4, Compression.SNAPPY, Compression.ZSTD])
    if compression is Compression.SNAPPY:
        headers = [b"", b"", snappy_header(), snappy_header(0)]
        return wrap(compression, snappy_header() + b"".join(source.choice(headers) + snappy_block(p) for p in pieces))
    if compression is Compression.ZSTD:
        forms = [zstd_frame, zstd_frame, lambda piece: SKIPPABLE + zstd_frame(piece), draft_zstd_frame]
        return wrap(compression, b"".join(source.choice(forms)(piece) for piece in pieces))
    frames = [[]]
    for piece in pieces:
        frames[-1].append(lz4_block(piece) if piece else source.choice([EMPTY_LZ4_BLOCK, b""]))
        frames += [[]] * (source.random() < 0.3)
    return wrap(
        compression, b"".join(lz4_frame(*blocks, flags=source.choice([0x60] * 5 + [0x40])) for blocks in frames)
    )
