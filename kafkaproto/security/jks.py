"""Reads JKS, Java's original key store format and Kafka's default store type."""

from __future__ import annotations

import hashlib
import hmac
from typing import NamedTuple

MAGIC = b"\xfe\xed\xfe\xed"

_PRIVATE_KEY, _TRUSTED_CERTIFICATE = 1, 2
_DIGEST_BYTES = 20
_INTEGRITY_SALT = b"Mighty Aphrodite"


class JksError(ValueError):
    """The store is damaged, or the password is incorrect."""


class Entry(NamedTuple):
    """A trusted certificate, or an encrypted private key with its certificate chain. Certificates are DER."""

    encrypted_key: bytes | None
    chain: list[bytes]


def read_entries(data: bytes, password: str) -> list[Entry]:
    """The entries of a store. As in Java, its integrity is checked only with a password. Raises ``JksError``."""
    reader = _Reader(data)
    if reader.take(4) != MAGIC or reader.number(4) != 2:
        raise JksError("unsupported JKS version")
    entries = [reader.entry() for _ in range(reader.number(4))]
    digest = _digest(password, _INTEGRITY_SALT + data[: reader.position])
    if password and not hmac.compare_digest(digest, reader.take(_DIGEST_BYTES)):
        raise JksError("integrity check failed")
    return entries


def decrypt_key(encrypted_key: bytes, password: str) -> bytes:
    """The private key of an entry, in PKCS #8. Raises ``JksError``."""
    info = _Reader(_Reader(encrypted_key).der_value())
    info.der_value()  # the algorithm: JKS has only one, an XOR with chained SHA-1 digests
    data = info.der_value()
    block, ciphertext, check = data[:_DIGEST_BYTES], data[_DIGEST_BYTES:-_DIGEST_BYTES], data[-_DIGEST_BYTES:]
    stream = bytearray()
    while len(stream) < len(ciphertext):
        block = _digest(password, block)
        stream += block
    key = bytes(left ^ right for left, right in zip(ciphertext, stream, strict=False))
    if not hmac.compare_digest(_digest(password, key), check):
        raise JksError("incorrect key password")
    return key


def _digest(password: str, data: bytes) -> bytes:
    return hashlib.sha1(password.encode("utf-16-be", "surrogatepass") + data).digest()


class _Reader:
    def __init__(self, data: bytes) -> None:
        self.data, self.position = data, 0

    def take(self, size: int) -> bytes:
        start, self.position = self.position, self.position + size
        if self.position > len(self.data):
            raise JksError("truncated")
        return self.data[start : self.position]

    def number(self, size: int) -> int:
        return int.from_bytes(self.take(size))

    def der_value(self) -> bytes:
        _, length = self.take(2)
        return self.take(length if length < 128 else self.number(length - 128))

    def certificate(self) -> bytes:
        self.take(self.number(2))  # its type, X.509
        return self.take(self.number(4))

    def entry(self) -> Entry:
        tag = self.number(4)
        self.take(self.number(2) + 8)  # alias and creation time
        if tag == _TRUSTED_CERTIFICATE:
            return Entry(None, [self.certificate()])
        if tag != _PRIVATE_KEY:
            raise JksError(f"unknown entry type {tag}")
        return Entry(self.take(self.number(4)), [self.certificate() for _ in range(self.number(4))])
