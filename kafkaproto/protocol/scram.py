"""SCRAM keys (RFC 5802), which the metadata log stores in place of passwords."""

from __future__ import annotations

import hashlib
import hmac
import secrets
from collections.abc import Mapping
from typing import NamedTuple

MECHANISMS: Mapping[str, int] = {"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}
"""The number that identifies each mechanism in requests and records."""
HASHES: Mapping[int, str] = {1: "sha256", 2: "sha512"}
"""The ``hashlib`` name of the hash function for each mechanism number."""

ITERATIONS = range(4_096, 16_385)
"""The iteration counts that Kafka accepts."""
_SALT_BYTES = 24


def salt_password(password: str, mechanism: int, iterations: int, salt: bytes | None = None) -> tuple[bytes, bytes]:
    """Return the salt and the salted password. A random salt is generated unless ``salt`` is given."""
    if salt is None:
        salt = secrets.token_bytes(_SALT_BYTES)
    password_bytes = password.encode(errors="surrogateescape")
    return salt, hashlib.pbkdf2_hmac(HASHES[mechanism], password_bytes, salt, iterations)


class ScramKeys(NamedTuple):
    """A stored SCRAM credential."""

    salt: bytes
    stored_key: bytes
    server_key: bytes
    iterations: int

    @classmethod
    def of_password(cls, password: str, mechanism: int) -> ScramKeys:
        """Derive the keys with a new salt and the minimum iteration count. By design, this takes milliseconds."""
        iterations = ITERATIONS.start
        salt, salted_password = salt_password(password, mechanism, iterations)
        return cls.of_salted(salted_password, mechanism, salt, iterations)

    @classmethod
    def of_salted(cls, salted_password: bytes, mechanism: int, salt: bytes, iterations: int) -> ScramKeys:
        """Derive the keys from a salted password."""
        hash_name = HASHES[mechanism]
        client_key = hmac.digest(salted_password, b"Client Key", hash_name)
        stored_key = hashlib.new(hash_name, client_key).digest()
        server_key = hmac.digest(salted_password, b"Server Key", hash_name)
        return cls(salt, stored_key, server_key, iterations)
