"""SCRAM keys (RFC 5802), which the metadata log stores in place of passwords."""

from __future__ import annotations

import hashlib
import hmac
import secrets
from collections.abc import Mapping
from typing import NamedTuple

MECHANISMS: Mapping[str, int] = {"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}
HASHES: Mapping[int, str] = {1: "sha256", 2: "sha512"}
"""By mechanism number."""

ITERATIONS = range(4_096, 16_385)
"""The iteration counts that Kafka accepts."""
_SALT_BYTES = 24


def salt_password(password: str, mechanism: int, iterations: int, salt: bytes | None = None) -> tuple[bytes, bytes]:
    """The salt, which is random unless given, and the salted password."""
    salt = secrets.token_bytes(_SALT_BYTES) if salt is None else salt
    return salt, hashlib.pbkdf2_hmac(HASHES[mechanism], password.encode(errors="surrogateescape"), salt, iterations)


class ScramKeys(NamedTuple):
    """A stored SCRAM credential."""

    salt: bytes
    stored_key: bytes
    server_key: bytes
    iterations: int

    @classmethod
    def of_password(cls, password: str, mechanism: int) -> ScramKeys:
        """Derive keys with a new salt. This takes some milliseconds, by design."""
        salt, salted = salt_password(password, mechanism, ITERATIONS.start)
        return cls.of_salted(salted, mechanism, salt, ITERATIONS.start)

    @classmethod
    def of_salted(cls, salted_password: bytes, mechanism: int, salt: bytes, iterations: int) -> ScramKeys:
        """Derive the keys from a salted password."""
        name = HASHES[mechanism]
        client_key = hmac.digest(salted_password, b"Client Key", name)
        stored_key = hashlib.new(name, client_key).digest()
        return cls(salt, stored_key, hmac.digest(salted_password, b"Server Key", name), iterations)
