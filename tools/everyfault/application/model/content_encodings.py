"""Decodes the body of an HTTP request by its ``Content-Encoding``, since a compressed body shows no id."""

from __future__ import annotations

import gzip
import zlib
from collections.abc import Callable

import cramjam

from kafkaproto.records import Compression
from kafkaproto.records.compression import decompress

_SNAPPY_FRAME_MAGIC = b"\xff\x06\x00\x00sNaPpY"
_GZIP_MAGIC = b"\x1f\x8b"
_ERRORS = (ValueError, EOFError, gzip.BadGzipFile, zlib.error, cramjam.DecompressionError)


def decode_body(body: bytes, content_encoding: str) -> bytes | None:
    """Return the decoded body, or ``None`` if an encoding is unknown or the body is invalid."""
    # The header lists the encodings in the order in which the client has applied them.
    names = [name.strip().lower() for name in reversed(content_encoding.split(","))]
    for name in filter(None, names if body else ()):
        if name not in _DECODERS:
            return None
        try:
            body = _DECODERS[name](body)
        except _ERRORS:
            return None
    return body


def _inflate(body: bytes) -> bytes:
    """Decompress gzip, zlib or raw deflate data, whichever the header names, since clients mix these formats up."""
    if body.startswith(_GZIP_MAGIC):
        return gzip.decompress(body)
    try:
        return zlib.decompress(body)
    except zlib.error:
        return zlib.decompress(body, -zlib.MAX_WBITS)


def _decompress_snappy(body: bytes) -> bytes:
    if body.startswith(_SNAPPY_FRAME_MAGIC):
        return bytes(cramjam.snappy.decompress(body))
    return decompress(Compression.SNAPPY, body)


_DECODERS: dict[str, Callable[[bytes], bytes]] = {
    "identity": bytes,
    **dict.fromkeys(("gzip", "x-gzip", "deflate", "zlib"), _inflate),
    **dict.fromkeys(("snappy", "x-snappy-framed"), _decompress_snappy),
    "br": lambda body: bytes(cramjam.brotli.decompress(body)),
    "lz4": lambda body: decompress(Compression.LZ4, body),
    "zstd": lambda body: decompress(Compression.ZSTD, body),
}
