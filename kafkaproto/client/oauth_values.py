"""Reads and validates the values that OAuth tokens and assertions have in common."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from kafkaproto.client.errors import SaslError
from kafkaproto.common.text_files import read_text_file
from kafkaproto.config.values import ConfigError, whole_number
from kafkaproto.security.bearer_tokens import TOKEN_PATTERN
from kafkaproto.security.store_files import get_setting

_MIN_PASTED_CHARACTERS = 64
"""No signed JWT or private key is shorter. Neither begins with a slash."""


def read_count(settings: Mapping[str, str], name: str, default: int) -> int:
    """Read a setting that counts seconds or milliseconds. Raises ``ConfigError``."""
    count = whole_number(get_setting(settings, name) or str(default), bits=32)
    if count is None or count < 0:
        raise ConfigError(name, "must be a non-negative 32-bit integer")
    return count


def read_flag(settings: Mapping[str, str], name: str) -> bool:
    """Read a boolean setting whose default is false. Raises ``ConfigError``."""
    text = get_setting(settings, name).lower() or "false"
    if text not in ("true", "false"):
        raise ConfigError(name, "must be true or false")
    return text == "true"


def parse_secret_path(setting: str, text: str) -> Path:
    """Return a path that errors may quote. Raises ``ConfigError`` if the text may be the secret itself."""
    path = Path(text)
    is_long_relative_path = len(text) >= _MIN_PASTED_CHARACTERS and not path.is_absolute()
    may_be_secret = is_long_relative_path or text.lstrip("/").startswith(("eyJ", "-----BEGIN"))
    if may_be_secret and not os.path.lexists(text):
        raise ConfigError(setting, "is not an existing file; it must be a path, not the token or key itself")
    return path


def read_secret_file(path: Path) -> str:
    """Return the trimmed text of a file. Raises ``SaslError``, which never quotes it."""
    try:
        return read_text_file(path).strip()
    except OSError as error:
        raise SaslError(f"there is no token: {path}: {error.strerror}") from None
    except ValueError:
        raise SaslError(f"there is no token: {path} is not a text file") from None


def validate_token(token: object, source: str) -> str:
    """Return the value if it has the form of a token, or else raise a ``SaslError`` that names ``source``."""
    if not isinstance(token, str) or not re.fullmatch(TOKEN_PATTERN, token.strip()):
        raise SaslError(f"there is no token in {source}")
    return token.strip()


@dataclass(frozen=True, slots=True)
class TokenFile:
    """Reads a token or an assertion from a file when called. It is read each time, since it may be rotated."""

    path: Path

    def __call__(self) -> str:
        return validate_token(read_secret_file(self.path), source=f"the file {self.path}")
