"""Batches with every option of each compression format that this package decompresses."""

import gzip
import struct
import zlib

import cramjam

from kafkaproto.records import Compression, Record, encode_batch
from kafkaproto.records.compression import LZ4_MAGIC, XERIAL_MAGIC, compress
from tests.unit.records.samples import RECORDS_AT, seal

RECORDS = [Record(b"value" * 4)]
# The uncompressed bytes of the records, whole and split at an arbitrary position.
PLAIN = encode_batch(RECORDS)[RECORDS_AT:]
HEAD = PLAIN[:5]
TAIL = PLAIN[5:]
SKIPPABLE = b"\x50\x2a\x4d\x18\2\0\0\0hi"  # a skippable frame of LZ4 and zstd: magic, size, content
EMPTY_LZ4_BLOCK = b"\1\0\0\0\0"  # size 1, then a token without literals

# Values of the flags byte of an LZ4 frame.
LINKED_BLOCKS = 0x40
INDEPENDENT_BLOCKS = 0x60
CHECKSUMS = 0x14
CONTENT_SIZE = 0x08
DICTIONARY_ID = 0x01

_LZ4_64_KB_BLOCKS = 0x40
_LZ4_4_MB_BLOCKS = 0x70
_LZ4_END_MARK = bytes(4)
_GZIP_HEADER_BYTES = 10
_GZIP_HEADER_WITH_NAME = b"\x1f\x8b\x08\x08" + bytes(6) + b"a\0"  # magic, deflate, FNAME; unset fields; the name
_LENGTH_BYTES = 4
_CRC_BYTES = 4
_NULL_KEY_LENGTH = -1
_READABLE = ""


def wrap(compression, data):
    """Return a batch with a valid header around already compressed records."""
    return seal(encode_batch(RECORDS, compression=compression)[:RECORDS_AT] + data)


def xxhash32(data):
    """Return the checksum that ends an LZ4 frame."""
    return compress(Compression.LZ4, data)[-4:]


def build_lz4_block(data):
    """Build an uncompressed block, which has the highest bit of its size set."""
    return struct.pack("<I", len(data) + 2**31) + data


def build_lz4_frame(*blocks, flags=INDEPENDENT_BLOCKS, block_size=_LZ4_64_KB_BLOCKS, optional=b"", checksum=b""):
    descriptor = bytes([flags, block_size]) + optional
    header_checksum = xxhash32(descriptor)[1:2]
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


def build_legacy_message(value, magic=1, compression=Compression.NONE):
    """Build a message in format 0 or 1, without a key."""
    timestamp = bytes(8) if magic == 1 else b""
    body = bytes([magic, compression]) + timestamp + struct.pack(">ii", _NULL_KEY_LENGTH, len(value)) + value
    offset = 0
    return struct.pack(">qiI", offset, _CRC_BYTES + len(body), zlib.crc32(body)) + body


_WHOLE_BLOCK = build_lz4_block(PLAIN)
_HEAD_BLOCK = build_lz4_block(HEAD)
_TAIL_BLOCK = build_lz4_block(TAIL)
_SNAPPY = build_snappy_header() + build_snappy_block(PLAIN)
_SNAPPY_HEAD = build_snappy_header() + build_snappy_block(HEAD)
# For each option: the compressed records, and a part of the reason why Kafka cannot read them, or else _READABLE.
_OPTIONS = {
    Compression.LZ4: {
        "two blocks": (build_lz4_frame(_HEAD_BLOCK, _TAIL_BLOCK), _READABLE),
        "blocks of 4 MB": (build_lz4_frame(_WHOLE_BLOCK, block_size=_LZ4_4_MB_BLOCKS), _READABLE),
        "content size": (
            build_lz4_frame(
                _WHOLE_BLOCK, flags=INDEPENDENT_BLOCKS | CONTENT_SIZE, optional=struct.pack("<Q", len(PLAIN))
            ),
            _READABLE,
        ),
        "checksums": (
            build_lz4_frame(
                _WHOLE_BLOCK + xxhash32(PLAIN), flags=INDEPENDENT_BLOCKS | CHECKSUMS, checksum=xxhash32(PLAIN)
            ),
            _READABLE,
        ),
        "trailing empty block": (build_lz4_frame(_WHOLE_BLOCK, EMPTY_LZ4_BLOCK), _READABLE),
        "trailing empty frame": (build_lz4_frame(_WHOLE_BLOCK) + build_lz4_frame(flags=LINKED_BLOCKS), _READABLE),
        "trailing skippable frame": (build_lz4_frame(_WHOLE_BLOCK) + SKIPPABLE, _READABLE),
        "linked blocks": (build_lz4_frame(_WHOLE_BLOCK, flags=LINKED_BLOCKS), "independent blocks"),
        "dictionary id": (
            build_lz4_frame(_WHOLE_BLOCK, flags=INDEPENDENT_BLOCKS | DICTIONARY_ID, optional=b"\1\0\0\0"),
            "dictionary id",
        ),
        "two frames": (build_lz4_frame(_HEAD_BLOCK) + build_lz4_frame(_TAIL_BLOCK), "first LZ4 frame"),
        "frames around a skippable one": (
            build_lz4_frame(_HEAD_BLOCK) + SKIPPABLE + build_lz4_frame(_TAIL_BLOCK),
            "first LZ4 frame",
        ),
        "leading empty frame": (build_lz4_frame() + build_lz4_frame(_WHOLE_BLOCK), "first LZ4 frame"),
        "empty compressed block": (build_lz4_frame(_HEAD_BLOCK, EMPTY_LZ4_BLOCK, _TAIL_BLOCK), "empty LZ4 block"),
        "empty uncompressed block": (build_lz4_frame(build_lz4_block(b""), _WHOLE_BLOCK), "empty LZ4 block"),
    },
    Compression.SNAPPY: {
        "no header": (build_snappy_block(PLAIN)[_LENGTH_BYTES:], _READABLE),
        "version 0": (build_snappy_header(version=0) + build_snappy_block(PLAIN), _READABLE),
        "empty block": (_SNAPPY_HEAD + build_snappy_block(b"") + build_snappy_block(TAIL), _READABLE),
        "second stream": (_SNAPPY_HEAD + build_snappy_header(version=2) + build_snappy_block(TAIL), _READABLE),
        "second stream of version 0": (
            _SNAPPY_HEAD + build_snappy_header(version=0) + build_snappy_block(TAIL),
            "version 0",
        ),
        "truncated second header": (_SNAPPY + build_snappy_header()[:10], "inside a stream header"),
    },
    Compression.ZSTD: {
        "two frames": (build_zstd_frame(HEAD) + build_zstd_frame(b"") + build_zstd_frame(TAIL), _READABLE),
        "skippable frames": (SKIPPABLE + build_zstd_frame(PLAIN) + SKIPPABLE, _READABLE),
        "draft format": (build_draft_zstd_frame(PLAIN), "before zstd 0.8"),
        "second frame in a draft format": (build_zstd_frame(HEAD) + build_draft_zstd_frame(TAIL), "before zstd 0.8"),
    },
    Compression.GZIP: {
        "several members": (gzip.compress(HEAD) + gzip.compress(b"") + gzip.compress(TAIL), _READABLE),
        "file name": (_GZIP_HEADER_WITH_NAME + gzip.compress(PLAIN)[_GZIP_HEADER_BYTES:], _READABLE),
    },
}
_MESSAGE = build_legacy_message(RECORDS[0].value)
_LZ4_MESSAGE = build_lz4_frame(build_lz4_block(_MESSAGE))
_LINKED_LZ4_MESSAGE = build_lz4_frame(build_lz4_block(_MESSAGE), flags=LINKED_BLOCKS)
_ZSTD_MESSAGE = build_zstd_frame(_MESSAGE)

_FORMAT_1_BATCHES = {
    "format 1, lz4": (build_legacy_message(_LZ4_MESSAGE, compression=Compression.LZ4), _READABLE),
    "format 1, linked lz4": (build_legacy_message(_LINKED_LZ4_MESSAGE, compression=Compression.LZ4), "linked"),
    "format 1, zstd": (build_legacy_message(_ZSTD_MESSAGE, compression=Compression.ZSTD), "zstd in message format 1"),
}
_FORMAT_2_BATCHES = {
    f"{compression.name.lower()}, {option}": (wrap(compression, data), reason)
    for compression, options in _OPTIONS.items()
    for option, (data, reason) in options.items()
}
BATCHES = _FORMAT_2_BATCHES | _FORMAT_1_BATCHES
"""Each batch, and a part of the reason why Kafka cannot read it; empty if it can."""


def _frame_as_snappy(rng, pieces):
    headers = [b"", b"", build_snappy_header(), build_snappy_header(version=0)]
    return build_snappy_header() + b"".join(rng.choice(headers) + build_snappy_block(piece) for piece in pieces)


def _frame_as_zstd(rng, pieces):
    builders = [
        build_zstd_frame,
        build_zstd_frame,
        lambda piece: SKIPPABLE + build_zstd_frame(piece),
        build_draft_zstd_frame,
    ]
    return b"".join(rng.choice(builders)(piece) for piece in pieces)


def _frame_as_lz4(rng, pieces):
    frames = [[]]
    for piece in pieces:
        block = build_lz4_block(piece) if piece else rng.choice([EMPTY_LZ4_BLOCK, b""])
        frames[-1].append(block)
        if rng.random() < 0.3:
            frames.append([])
    weighted_flags = [INDEPENDENT_BLOCKS] * 5 + [LINKED_BLOCKS]
    return b"".join(build_lz4_frame(*blocks, flags=rng.choice(weighted_flags)) for blocks in frames)


def draw_framing(rng):
    """Return a batch whose records are split over random blocks, frames or streams, some of them empty."""
    cuts = sorted(rng.choices([0, 1, 5, 9, len(PLAIN)], k=rng.randrange(3)))
    pieces = [PLAIN[start:end] for start, end in zip([0, *cuts], [*cuts, len(PLAIN)], strict=True)]
    framers = {Compression.LZ4: _frame_as_lz4, Compression.SNAPPY: _frame_as_snappy, Compression.ZSTD: _frame_as_zstd}
    compression = rng.choice(list(framers))
    return wrap(compression, framers[compression](rng, pieces))
