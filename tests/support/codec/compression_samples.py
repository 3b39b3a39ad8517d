"""Batches with every option of each compression format that kafkaproto decompresses."""

import gzip
import struct
import zlib
from typing import NamedTuple

from kafkaproto.records import Compression, Record, encode_batch
from tests.support.codec.compression_frames import (
    CHECKSUMS,
    CONTENT_CHECKSUM,
    CONTENT_SIZE,
    DICTIONARY_ID,
    EMPTY_LZ4_BLOCK,
    INDEPENDENT_BLOCKS,
    LINKED_BLOCKS,
    LZ4_4_MB_BLOCKS,
    SKIPPABLE,
    build_draft_zstd_frame,
    build_lz4_block,
    build_lz4_frame,
    build_snappy_block,
    build_snappy_header,
    build_zstd_frame,
    frame_randomly,
    xxhash32,
)
from tests.support.codec.record_samples import RECORDS_AT, seal

RECORDS = [Record(b"value" * 4)]
# The uncompressed bytes of the records, whole and split at an arbitrary position.
PLAIN = encode_batch(RECORDS)[RECORDS_AT:]
HEAD = PLAIN[:5]
TAIL = PLAIN[5:]


_WHOLE_BLOCK = build_lz4_block(PLAIN)
_HEAD_BLOCK = build_lz4_block(HEAD)
_TAIL_BLOCK = build_lz4_block(TAIL)
_SNAPPY = build_snappy_header() + build_snappy_block(PLAIN)
_SNAPPY_HEAD = build_snappy_header() + build_snappy_block(HEAD)


_GZIP_HEADER_BYTES = 10
_GZIP_HEADER_WITH_NAME = b"\x1f\x8b\x08\x08" + bytes(6) + b"a\0"  # magic, deflate, FNAME; unset fields; the name
_LENGTH_BYTES = 4
_CRC_BYTES = 4
_NULL_KEY_LENGTH = -1


class Sample(NamedTuple):
    """Compressed data and, if Kafka cannot read it, a part of the reason that the tools report."""

    data: bytes
    rejection: str | None = None

    @property
    def is_readable(self):
        return self.rejection is None


def wrap(compression, data):
    """Return a batch with a valid header around already compressed records."""
    return seal(encode_batch(RECORDS, compression=compression)[:RECORDS_AT] + data)


def build_legacy_message(value, magic=1, compression=Compression.NONE):
    """Build a message in format 0 or 1, without a key."""
    timestamp = bytes(8) if magic == 1 else b""
    body = bytes([magic, compression]) + timestamp + struct.pack(">ii", _NULL_KEY_LENGTH, len(value)) + value
    offset = 0
    return struct.pack(">qiI", offset, _CRC_BYTES + len(body), zlib.crc32(body)) + body


def draw_framing(rng):
    """Return a batch whose records are split over random blocks, frames or streams, some of them empty."""
    candidate_cuts = [0, 1, 5, 9, len(PLAIN)]  # Few positions, so that empty pieces are common.
    cuts = sorted(rng.choices(candidate_cuts, k=rng.randrange(3)))
    pieces = [PLAIN[start:end] for start, end in zip([0, *cuts], [*cuts, len(PLAIN)], strict=True)]
    compression, data = frame_randomly(rng, pieces)
    return wrap(compression, data)


def _build_lz4_samples():
    return {
        "two blocks": Sample(build_lz4_frame(_HEAD_BLOCK, _TAIL_BLOCK)),
        "blocks of 4 MB": Sample(build_lz4_frame(_WHOLE_BLOCK, block_size=LZ4_4_MB_BLOCKS)),
        "content size": Sample(
            build_lz4_frame(
                _WHOLE_BLOCK, flags=INDEPENDENT_BLOCKS | CONTENT_SIZE, optional=struct.pack("<Q", len(PLAIN))
            ),
        ),
        "checksums": Sample(
            build_lz4_frame(
                _WHOLE_BLOCK + xxhash32(PLAIN), flags=INDEPENDENT_BLOCKS | CHECKSUMS, checksum=xxhash32(PLAIN)
            ),
        ),
        "trailing empty block": Sample(build_lz4_frame(_WHOLE_BLOCK, EMPTY_LZ4_BLOCK)),
        "trailing empty frame": Sample(build_lz4_frame(_WHOLE_BLOCK) + build_lz4_frame(flags=LINKED_BLOCKS)),
        "trailing skippable frame": Sample(build_lz4_frame(_WHOLE_BLOCK) + SKIPPABLE),
        "linked blocks": Sample(build_lz4_frame(_WHOLE_BLOCK, flags=LINKED_BLOCKS), rejection="independent blocks"),
        "dictionary id": Sample(
            build_lz4_frame(_WHOLE_BLOCK, flags=INDEPENDENT_BLOCKS | DICTIONARY_ID, optional=b"\1\0\0\0"),
            rejection="dictionary id",
        ),
        "two frames": Sample(build_lz4_frame(_HEAD_BLOCK) + build_lz4_frame(_TAIL_BLOCK), rejection="first LZ4 frame"),
        "frames around a skippable one": Sample(
            build_lz4_frame(_HEAD_BLOCK) + SKIPPABLE + build_lz4_frame(_TAIL_BLOCK),
            rejection="first LZ4 frame",
        ),
        "leading empty frame": Sample(build_lz4_frame() + build_lz4_frame(_WHOLE_BLOCK), rejection="first LZ4 frame"),
        "empty compressed block": Sample(
            build_lz4_frame(_HEAD_BLOCK, EMPTY_LZ4_BLOCK, _TAIL_BLOCK), rejection="empty LZ4 block"
        ),
        "empty uncompressed block": Sample(
            build_lz4_frame(build_lz4_block(b""), _WHOLE_BLOCK), rejection="empty LZ4 block"
        ),
    }


def _build_snappy_samples():
    return {
        "no header": Sample(build_snappy_block(PLAIN)[_LENGTH_BYTES:]),
        "version 0": Sample(build_snappy_header(version=0) + build_snappy_block(PLAIN)),
        "empty block": Sample(_SNAPPY_HEAD + build_snappy_block(b"") + build_snappy_block(TAIL)),
        "second stream": Sample(_SNAPPY_HEAD + build_snappy_header(version=2) + build_snappy_block(TAIL)),
        "second stream of version 0": Sample(
            _SNAPPY_HEAD + build_snappy_header(version=0) + build_snappy_block(TAIL),
            rejection="version 0",
        ),
        "truncated second header": Sample(_SNAPPY + build_snappy_header()[:10], rejection="inside a stream header"),
    }


def _build_zstd_samples():
    return {
        "two frames": Sample(build_zstd_frame(HEAD) + build_zstd_frame(b"") + build_zstd_frame(TAIL)),
        "skippable frames": Sample(SKIPPABLE + build_zstd_frame(PLAIN) + SKIPPABLE),
        "draft format": Sample(build_draft_zstd_frame(PLAIN), rejection="before zstd 0.8"),
        "second frame in a draft format": Sample(
            build_zstd_frame(HEAD) + build_draft_zstd_frame(TAIL), rejection="before zstd 0.8"
        ),
    }


def _build_gzip_samples():
    return {
        "several members": Sample(gzip.compress(HEAD) + gzip.compress(b"") + gzip.compress(TAIL)),
        "trailing zeros": Sample(gzip.compress(PLAIN) + bytes(20)),
        "file name": Sample(_GZIP_HEADER_WITH_NAME + gzip.compress(PLAIN)[_GZIP_HEADER_BYTES:]),
    }


def _build_format_2_batches():
    samples_by_compression = {
        Compression.LZ4: _build_lz4_samples(),
        Compression.SNAPPY: _build_snappy_samples(),
        Compression.ZSTD: _build_zstd_samples(),
        Compression.GZIP: _build_gzip_samples(),
    }
    batches = {}
    for compression, samples in samples_by_compression.items():
        for option, sample in samples.items():
            batches[f"{compression.name.lower()}, {option}"] = sample._replace(data=wrap(compression, sample.data))
    return batches


def _build_format_1_batches():
    message = build_legacy_message(RECORDS[0].value)
    lz4 = build_lz4_frame(build_lz4_block(message))
    linked_lz4 = build_lz4_frame(build_lz4_block(message), flags=LINKED_BLOCKS)
    zstd = build_zstd_frame(message)
    return {
        "format 1, lz4": Sample(build_legacy_message(lz4, compression=Compression.LZ4)),
        "format 1, linked lz4": Sample(
            build_legacy_message(linked_lz4, compression=Compression.LZ4), rejection="linked"
        ),
        "format 1, zstd": Sample(
            build_legacy_message(zstd, compression=Compression.ZSTD), rejection="zstd in message format 1"
        ),
    }


BATCHES = _build_format_2_batches() | _build_format_1_batches()
"""A whole batch for each option, by name."""

READ_ONLY_BY_KAFKA = {
    "gzip, trailing text": wrap(Compression.GZIP, gzip.compress(PLAIN) + b"\0\0text"),
    "snappy, trailing bytes": wrap(Compression.SNAPPY, _SNAPPY + bytes(2)),
    "lz4, trailing bytes": wrap(Compression.LZ4, build_lz4_frame(_WHOLE_BLOCK) + bytes(2)),
    "lz4, invalid content checksum": wrap(
        Compression.LZ4, build_lz4_frame(_WHOLE_BLOCK, flags=INDEPENDENT_BLOCKS | CONTENT_CHECKSUM, checksum=bytes(4))
    ),
    "lz4, invalid content size": wrap(
        Compression.LZ4,
        build_lz4_frame(_WHOLE_BLOCK, flags=INDEPENDENT_BLOCKS | CONTENT_SIZE, optional=struct.pack("<Q", 1)),
    ),
}
"""The batches that Kafka reads and kafkaproto rejects, as docs/reference/limits.md lists them."""
