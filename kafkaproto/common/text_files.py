"""Reads the text files that users supply: properties, TOML, JSON, PEM and hex dumps.

A byte order mark (BOM) selects UTF-8 or UTF-16. Without one, the caller's encoding applies, and nothing is guessed.
Errors do not quote values, which may be secret, but a TOML error may name a key or an invalid character. The caller
adds the file name.
"""

from __future__ import annotations

import codecs
import io
from collections.abc import Callable
from os import PathLike
from pathlib import Path
from typing import IO, Any

import webencodings

from kafkaproto.errors import KafkaProtoError

MAX_FILE_BYTES = 16 * 1024 * 1024
"""Maximum size of a configuration file or key store."""

MAX_NESTING = 100
"""Maximum depth of JSON and TOML. The deepest message that a definition can describe needs 65 levels."""

_DEFAULT_KIND = "a configuration file"
_READ_CHUNK_BYTES = 2**16


class TextFileError(KafkaProtoError, ValueError):
    """The input is too large, is not text, or has invalid syntax."""


def decode_bytes(data: bytes, default: str) -> tuple[str, str]:
    """Return the content with Unix line endings, and the name of its encoding. Raises ``TextFileError``."""
    # As a label, ISO-8859-1 would mean windows-1252 to this library.
    default_encoding = webencodings.Encoding(default, codecs.lookup(default))
    try:
        text, encoding = webencodings.decode(data, default_encoding, errors="strict")
        return text.replace("\r\n", "\n").replace("\r", "\n"), encoding.name.upper()
    except UnicodeDecodeError as error:
        line = error.object[: error.start].decode(error.encoding).count("\n") + 1
        reason = f"invalid {error.encoding.upper()} in line {line}; save the file as UTF-8"
    # Raised outside the handler, because the context would hold the content.
    raise TextFileError(reason)


def decode_text(data: bytes, default: str = "UTF-8") -> str:
    """Decode like `decode_bytes`, and also raise ``TextFileError`` if the content is not text."""
    text, _ = decode_bytes(data, default)
    if "\0" in text:
        raise TextFileError(
            f"contains NUL bytes, so it is binary, UTF-32, or UTF-16 without a byte order mark; expected {default} text"
        )
    return text


def read_up_to(file: IO[bytes], limit: int) -> bytes:
    """Read like ``file.read(limit)``, but without allocating ``limit`` bytes in advance."""
    data = io.BytesIO()
    while chunk := file.read(min(_READ_CHUNK_BYTES, limit - data.tell())):
        data.write(chunk)
    return data.getvalue()


def read_small_file(path: str | PathLike[str], *, kind: str = _DEFAULT_KIND) -> bytes:
    """Return the content of a file or pipe. Raises ``OSError``, or ``TextFileError`` above ``MAX_FILE_BYTES``."""
    with Path(path).open("rb") as file:
        data = read_up_to(file, MAX_FILE_BYTES + 1)
    if len(data) > MAX_FILE_BYTES:
        raise TextFileError(f"larger than {MAX_FILE_BYTES // 2**20} MiB, the limit for {kind}")
    return data


def read_text_file(path: str | PathLike[str], default: str = "UTF-8", *, kind: str = _DEFAULT_KIND) -> str:
    """Read and decode a file, which an error calls ``kind``. Raises ``OSError`` or ``TextFileError``."""
    return decode_text(read_small_file(path, kind=kind), default)


def parse_json(text: str) -> Any:
    """Parse JSON. Raises ``TextFileError`` if it is invalid or too deeply nested."""
    import json

    return _parse_with_depth_limit(json.loads, text, "JSON")


def parse_toml(text: str) -> dict[str, Any]:
    """Parse TOML. Raises ``TextFileError`` if it is invalid or too deeply nested."""
    import tomllib

    # This is checked before parsing, because tomllib needs quadratic time and memory for a dotted key.
    if _has_overlong_dotted_key(text):
        raise _make_nesting_error("TOML")
    return dict(_parse_with_depth_limit(tomllib.loads, text, "TOML"))


def _has_overlong_dotted_key(toml: str) -> bool:
    """Return whether a key has at least `MAX_NESTING` dots."""
    import re

    key_start = r"(?:^|[\[{,])"
    bare_or_quoted_key = r"""(?:[\w-]++|"(?>[^"\\\n]|\\.)*+"|'[^'\n]*+')"""
    dotted_part = rf"[ \t]*+{bare_or_quoted_key}[ \t]*+\."
    return re.search(rf"{key_start}(?:{dotted_part}){{{MAX_NESTING}}}", toml, re.MULTILINE) is not None


def _parse_with_depth_limit(loads: Callable[[str], Any], text: str, language: str) -> Any:
    try:
        value = loads(text)
    except RecursionError:
        raise _make_nesting_error(language) from None
    except ValueError as error:
        raise TextFileError(f"invalid {language}: {error}") from None

    if _is_nested_too_deeply(value):
        raise _make_nesting_error(language)
    return value


def _is_nested_too_deeply(root: object) -> bool:
    """Return whether more than `MAX_NESTING` containers are nested. The check goes level by level, not recursively."""
    containers = [root] if isinstance(root, dict | list) else []
    depth = 0
    while containers:
        depth += 1
        if depth > MAX_NESTING:
            return True

        nested_containers = []
        for container in containers:
            values = container.values() if isinstance(container, dict) else container
            nested_containers += [value for value in values if isinstance(value, dict | list)]
        containers = nested_containers
    return False


def _make_nesting_error(language: str) -> TextFileError:
    return TextFileError(f"{language} nested more than {MAX_NESTING} levels deep")
