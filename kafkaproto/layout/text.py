"""Reads and writes UTF-8 as Kafka does, which never rejects malformed text."""

from __future__ import annotations

import codecs
import re

JAVA_MALFORMED = "kafkaproto-malformed"
"""With this error handler, ``bytes.decode`` reads malformed text as Kafka does."""


_SURROGATE = re.compile(rb"\xed[\xa0-\xbf][\x80-\xbf]?")


def _replace_as_java(error: UnicodeError) -> tuple[str, int]:
    """Replace each malformed sequence by U+FFFD, as Java does.

    One call handles the whole rest of the input, since a call for each sequence would cost 300 ns per byte.

    Java counts an encoded surrogate (ED A0..BF xx) as one malformed part of two or three bytes. Python counts each of
    these bytes. So a surrogate is first replaced by a single malformed byte. For all other input they agree.
    """
    if not isinstance(error, UnicodeDecodeError):
        raise error
    rest = _SURROGATE.sub(b"\xff", error.object[error.start :])
    return rest.decode("utf-8", "replace"), len(error.object)


codecs.register_error(JAVA_MALFORMED, _replace_as_java)


def read_text(data: bytes) -> str:
    """Decode UTF-8. Malformed sequences become U+FFFD."""
    return data.decode("utf-8", JAVA_MALFORMED)


def write_text(text: str) -> bytes:
    """Encode the text. A pair of surrogates is written as one character, and a single surrogate as ``?``."""
    try:
        return text.encode("utf-8")
    except UnicodeEncodeError:
        paired = text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "surrogatepass")
        return paired.encode("utf-8", "replace")


def text_in(data: bytes) -> str | None:
    """Return the bytes as printable text, or ``None`` if they are binary."""
    try:
        text = data.decode("utf-8-sig")
    except UnicodeDecodeError:
        return None
    return text if is_printable(text) else None


def is_printable(text: str) -> bool:
    """Return whether the text has only printable characters and white space."""
    return all(char.isprintable() or char.isspace() for char in set(text))
