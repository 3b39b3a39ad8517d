"""Parses ``kafka-storage format --add-scram``. Errors never quote the argument, which holds a password."""

from __future__ import annotations

import base64
import re

from kafkaproto.config.values import whole_number
from kafkaproto.messages import UserScramCredentialRecord
from kafkaproto.protocol.scram import ITERATIONS, MECHANISMS, ScramKeys, salt_password
from kafkaproto.tools.runner import ToolError

_KEYS = ("name", "password", "iterations", "salt", "saltedpassword")


def parse_credential(text: str) -> UserScramCredentialRecord:
    """The record for ``SCRAM-SHA-256=[name=alice,password=secret]``. Raises ``ToolError``."""
    match = re.fullmatch(r"([^=]*)=\[(.*)\]", text.strip(), re.DOTALL)
    if match is None or match[1] not in MECHANISMS:
        raise ToolError(f"--add-scram: expected MECHANISM=[name=USER,password=TEXT] with {' or '.join(MECHANISMS)}")
    mechanism, fields = MECHANISMS[match[1]], {}
    for entry in match[2].rstrip(",").split(","):
        key, separator, value = entry.partition("=")
        if not separator or key not in _KEYS:
            raise ToolError(f"--add-scram: expected KEY=VALUE entries with the keys {', '.join(_KEYS)}")
        fields[key] = re.sub(r'\A"(.*)"\Z', r"\1", value, flags=re.DOTALL)
    iterations = whole_number(fields.get("iterations", str(ITERATIONS.start)), 32)
    if iterations is None or iterations not in ITERATIONS:
        raise ToolError(f"--add-scram: iterations must be from {ITERATIONS[0]} to {ITERATIONS[-1]}")
    if "name" not in fields or not fields.keys() & {"password", "saltedpassword"}:
        raise ToolError("--add-scram: expected name, and either password or saltedpassword")
    salt = _decode("salt", fields["salt"]) if "salt" in fields else None
    if "password" in fields:
        if not fields["password"]:
            raise ToolError("--add-scram: the password is empty")
        salt, salted = salt_password(fields["password"], mechanism, iterations, salt)
    elif salt is None:
        raise ToolError("--add-scram: saltedpassword requires salt")
    else:
        salted = _decode("saltedpassword", fields["saltedpassword"])
    keys = ScramKeys.of_salted(salted, mechanism, salt, iterations)
    return UserScramCredentialRecord(name=fields["name"], mechanism=mechanism, **keys._asdict())


def _decode(key: str, text: str) -> bytes:
    try:
        # Padding is optional in Java.
        if data := base64.b64decode(text + "=" * (-len(text) % 4), validate=True):
            return data
    except ValueError:
        pass
    raise ToolError(f"--add-scram: {key} must be non-empty Base64")
