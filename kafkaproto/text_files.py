"""The reader of users' text files: properties, TOML, JSON, PEM and hex dumps.

A byte order mark (BOM), UTF-16 and CRLF line endings give the same text as the clean file. Errors never quote the
content, which may be secret, and the caller adds the file name.
"""

from __future__ import annotations

import codecs
import io
from collections.abc import Callable
from os import PathLike
from pathlib import Path
from typing import IO, Any

from kafkaproto.errors import KafkaProtoError

MAX_FILE_BYTES = 16 * 1024 * 1024
"""Maximum size of a configuration file or key store."""

MAX_NESTING = 100
"""Maximum depth of JSON and TOML. The deepest message that a definition can describe needs 65."""

_BOMS = {
    codecs.BOM_UTF8: "UTF-8",
    codecs.BOM_UTF32_LE: "UTF-32-LE",  # starts with the BOM of UTF-16-LE, so it comes first
    codecs.BOM_UTF32_BE: "UTF-32-BE",
    codecs.BOM_UTF16_LE: "UTF-16-LE",
    codecs.BOM_UTF16_BE: "UTF-16-BE",
}


class TextFileError(KafkaProtoError, ValueError):
    """The input is too large, is not text, or has invalid syntax."""


def detect_encoding(data: bytes) -> str | None:
    """The encoding that a BOM declares, or UTF-16 if the data start with ASCII text in it; otherwise ``None``."""
    for bom, encoding in _BOMS.items():
        if data.startswith(bom):
            return encoding
    even, odd = data[0:8:2], data[1:8:2]
    for low, high, encoding in ((even, odd, "UTF-16-LE"), (odd, even, "UTF-16-BE")):
        if len(odd) > 1 and not any(high) and all(byte >= 32 or byte in b"\t\n\r" for byte in low):
            return encoding
    return None


def decode_text(data: bytes, default: str = "UTF-8") -> str:
    """Decode with the detected encoding or else ``default``, and normalize line endings. Raises ``TextFileError``."""
    encoding = detect_encoding(data) or default
    try:
        return data.decode(encoding).lstrip("\ufeff").replace("\r\n", "\n").replace("\r", "\n")
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
    # Raised outside the handler, because the context would hold the content.
    raise TextFileError(f"invalid {encoding} in line {line}; save the file as UTF-8")


def read_up_to(file: IO[bytes], limit: int) -> bytes:
    """Like ``file.read(limit)``, but without allocating ``limit`` bytes in advance."""
    data = io.BytesIO()
    while chunk := file.read(min(2**16, limit - data.tell())):
        data.write(chunk)
    return data.getvalue()


def read_small_file(path: str | PathLike[str]) -> bytes:
    """The content of a file or pipe. Raises ``OSError``, or ``TextFileError`` above ``MAX_FILE_BYTES``."""
    with Path(path).open("rb") as file:
        data = read_up_to(file, MAX_FILE_BYTES + 1)
    if len(data) > MAX_FILE_BYTES:
        raise TextFileError(f"larger than {MAX_FILE_BYTES >> 20} MiB, the limit for a configuration file")
    return data


def read_text_file(path: str | PathLike[str], default: str = "UTF-8") -> str:
    """Read and decode a configuration file. Raises ``OSError`` or ``TextFileError``."""
    text = decode_text(read_small_file(path), default)
    if "\0" in text:
        raise TextFileError("contains NUL bytes; expected a text file")
    return text


def parse_json(text: str) -> Any:
    """Raises ``TextFileError`` for invalid or too deeply nested JSON."""
    import json

    return _parse(json.loads, text, "JSON")


def parse_toml(text: str) -> dict[str, Any]:
    """Raises ``TextFileError`` for invalid or too deeply nested TOML."""
    import re
    import tomllib

    # tomllib needs quadratic time and memory for a dotted key.
    part = r"""[ \t]*+(?:[\w-]++|"(?:[^"\\\n]|\\.)*+"|'[^'\n]*+')[ \t]*+\."""
    if re.search(rf"(?m)(?:^|[\[{{,])(?:{part}){{{MAX_NESTING}}}", text):
        raise _too_deep("TOML")
    return dict(_parse(tomllib.loads, text, "TOML"))


def _parse(loads: Callable[[str], Any], text: str, language: str) -> Any:
    try:
        value = loads(text)
    except RecursionError:
        raise _too_deep(language) from None
    except ValueError as error:
        raise TextFileError(f"invalid {language}: {error}") from None
    level = [[value]]
    for _ in range(MAX_NESTING + 1):
        containers = (item for items in level for item in items if isinstance(item, dict | list))
        level = [[*item.values()] if isinstance(item, dict) else item for item in containers]
        if not level:
            return value
    raise _too_deep(language)


def _too_deep(language: str) -> TextFileError:
    return TextFileError(f"{language} nested more than {MAX_NESTING} levels deep")
