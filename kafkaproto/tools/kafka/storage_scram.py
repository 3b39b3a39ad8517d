"""Parses ``kafka-storage format --add-scram``. Errors never quote the argument, which holds a password."""

from __future__ import annotations

import base64
import re

from kafkaproto.config.values import whole_number
from kafkaproto.messages import UserScramCredentialRecord
from kafkaproto.protocol.scram import ITERATIONS, MECHANISMS, ScramKeys, salt_password
from kafkaproto.tools.runner import ToolError

_CREDENTIAL = re.compile(r"(?P<mechanism>[^=]*)=\[(?P<entries>.*)\]", re.DOTALL)
"""Matches ``MECHANISM=[ENTRIES]``."""
_QUOTED_VALUE = re.compile(r'"(.*)"', re.DOTALL)

_KEYS = ("name", "password", "iterations", "salt", "saltedpassword")


def parse_credential(text: str) -> UserScramCredentialRecord:
    """Return the record for an argument such as ``SCRAM-SHA-256=[name=alice,password=secret]``.

    Raises ``ToolError`` if the argument is invalid.
    """
    match = _CREDENTIAL.fullmatch(text.strip())
    if match is None or match["mechanism"] not in MECHANISMS:
        raise ToolError(f"--add-scram: expected MECHANISM=[name=USER,password=TEXT] with {' or '.join(MECHANISMS)}")
    mechanism = MECHANISMS[match["mechanism"]]
    fields = _parse_fields(match["entries"])

    iterations = whole_number(fields.get("iterations", str(ITERATIONS.start)), bits=32)
    if iterations is None or iterations not in ITERATIONS:
        raise ToolError(f"--add-scram: iterations must be from {ITERATIONS[0]} to {ITERATIONS[-1]}")
    has_password = "password" in fields or "saltedpassword" in fields
    if "name" not in fields or not has_password:
        raise ToolError("--add-scram: expected name, and either password or saltedpassword")

    salt = _decode_base64("salt", fields["salt"]) if "salt" in fields else None
    if "password" in fields:
        if not fields["password"]:
            raise ToolError("--add-scram: the password is empty")
        salt, salted_password = salt_password(fields["password"], mechanism, iterations, salt)
    elif salt is None:
        raise ToolError("--add-scram: saltedpassword requires salt")
    else:
        salted_password = _decode_base64("saltedpassword", fields["saltedpassword"])

    keys = ScramKeys.of_salted(salted_password, mechanism, salt, iterations)
    return UserScramCredentialRecord(name=fields["name"], mechanism=mechanism, **keys._asdict())


def _parse_fields(text: str) -> dict[str, str]:
    """Parse comma-separated ``key=value`` entries. Double quotes around a value are removed."""
    fields = {}
    for entry in text.rstrip(",").split(","):
        key, separator, value = entry.partition("=")
        if not separator or key not in _KEYS:
            raise ToolError(f"--add-scram: expected KEY=VALUE entries with the keys {', '.join(_KEYS)}")
        quoted = _QUOTED_VALUE.fullmatch(value)
        fields[key] = value if quoted is None else quoted[1]
    return fields


def _decode_base64(key: str, text: str) -> bytes:
    # Padding is optional in Java, but Python requires it.
    padding = "=" * (-len(text) % 4)
    try:
        data = base64.b64decode(text + padding, validate=True)
    except ValueError:
        data = b""
    if not data:
        raise ToolError(f"--add-scram: {key} must be non-empty Base64")
    return data
