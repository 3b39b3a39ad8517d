"""The body of a request to ``--output-http`` is decoded before its ids are read."""

import gzip
import zlib

import cramjam
import pytest

from everyfault.application.model.content_encodings import decode_body

BODY = b'{"order": "A7001"}\n' * 3


@pytest.mark.parametrize(
    ("encoding", "body"),
    [
        ("", BODY),
        ("identity", BODY),
        ("GZIP", gzip.compress(BODY)),
        ("gzip", gzip.compress(BODY[:9]) + gzip.compress(BODY[9:])),
        ("deflate", zlib.compress(BODY)),
        ("deflate", zlib.compress(BODY, wbits=-zlib.MAX_WBITS)),
        ("br", cramjam.brotli.compress(BODY)),
        ("zstd", cramjam.zstd.compress(BODY)),
        ("lz4", cramjam.lz4.compress(BODY)),
        ("snappy", cramjam.snappy.compress_raw(BODY)),
        ("x-snappy-framed", cramjam.snappy.compress(BODY)),
        ("deflate, gzip", gzip.compress(zlib.compress(BODY))),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_body_is_decoded(encoding, body):
    assert decode_body(bytes(body), encoding) == BODY


@pytest.mark.parametrize("encoding", ["compress", "gzip", "deflate", "br", "zstd", "lz4", "snappy"])
def test_unknown_encoding_or_invalid_body_gives_nothing(encoding):
    assert decode_body(b"\x1f\x8b is not compressed", encoding) is None
