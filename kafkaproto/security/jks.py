"""Reads JKS, Java's original key store format and Kafka's default store type."""

from __future__ import annotations

import hashlib
import hmac
from typing import NamedTuple

MAGIC = b"\xfe\xed\xfe\xed"

_VERSION = 2
_PRIVATE_KEY_TAG = 1
_TRUSTED_CERTIFICATE_TAG = 2
_TIMESTAMP_BYTES = 8
_DIGEST_BYTES = 20
_INTEGRITY_SALT = b"Mighty Aphrodite"
"""The fixed text that the format hashes between the password and the store's content."""
_DER_LONG_LENGTH = 0x80
"""A DER length byte from this value up gives the number of bytes that hold the actual length."""


class JksError(ValueError):
    """The store is damaged, or the password is incorrect."""


class Entry(NamedTuple):
    """A trusted certificate, or an encrypted private key with its certificate chain. Certificates are DER."""

    encrypted_key: bytes | None
    chain: list[bytes]


def read_entries(data: bytes, password: str) -> list[Entry]:
    """Return the entries of a store. Raises ``JksError``.

    As in Java, the store's integrity is checked only if there is a password.
    """
    reader = _Reader(data)
    if reader.read_bytes(len(MAGIC)) != MAGIC or reader.read_uint32() != _VERSION:
        raise JksError("unsupported JKS version")

    entry_count = reader.read_uint32()
    entries = [reader.read_entry() for _ in range(entry_count)]

    if password:
        expected_digest = _compute_digest(password, _INTEGRITY_SALT + data[: reader.position])
        stored_digest = reader.read_bytes(_DIGEST_BYTES)
        if not hmac.compare_digest(expected_digest, stored_digest):
            raise JksError("integrity check failed")
    return entries


def decrypt_key(encrypted_key: bytes, password: str) -> bytes:
    """Return the private key of an entry, in PKCS #8. Raises ``JksError``."""
    # The entry is a DER sequence of the algorithm and the data. The algorithm is skipped, since JKS has only one.
    sequence = _Reader(encrypted_key).read_der_value()
    reader = _Reader(sequence)
    reader.read_der_value()
    data = reader.read_der_value()

    salt = data[:_DIGEST_BYTES]
    ciphertext = data[_DIGEST_BYTES:-_DIGEST_BYTES]
    stored_digest = data[-_DIGEST_BYTES:]

    keystream = _build_keystream(password, salt, len(ciphertext))
    key = bytes(cipher_byte ^ mask for cipher_byte, mask in zip(ciphertext, keystream, strict=True))
    if not hmac.compare_digest(_compute_digest(password, key), stored_digest):
        raise JksError("incorrect key password")
    return key


def _build_keystream(password: str, salt: bytes, size: int) -> bytearray:
    """Return the ``size`` bytes that are XORed with a key: a chain of digests that begins with the salt."""
    keystream = bytearray()
    block = salt
    while len(keystream) < size:
        block = _compute_digest(password, block)
        keystream += block
    return keystream[:size]


def _compute_digest(password: str, data: bytes) -> bytes:
    """Return the SHA-1 digest of the password, as Java's UTF-16 characters, followed by the data."""
    return hashlib.sha1(password.encode("utf-16-be", "surrogatepass") + data).digest()


class _Reader:
    """Reads big-endian values from a buffer in sequence. Raises ``JksError`` if the buffer ends too early."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.position = 0

    def read_bytes(self, size: int) -> bytes:
        start = self.position
        self.position += size
        if self.position > len(self.data):
            raise JksError("truncated")
        return self.data[start : self.position]

    def read_uint32(self) -> int:
        return int.from_bytes(self.read_bytes(4))

    def read_sized_bytes(self) -> bytes:
        """Read bytes that are preceded by a 32-bit length."""
        return self.read_bytes(self.read_uint32())

    def skip_string(self) -> None:
        """Skip a string that is preceded by a 16-bit length."""
        length = int.from_bytes(self.read_bytes(2))
        self.read_bytes(length)

    def read_der_value(self) -> bytes:
        """Read one DER element, and return its content without the tag and the length."""
        _tag, length = self.read_bytes(2)
        if length >= _DER_LONG_LENGTH:
            length_bytes = self.read_bytes(length - _DER_LONG_LENGTH)
            length = int.from_bytes(length_bytes)
        return self.read_bytes(length)

    def read_certificate(self) -> bytes:
        self.skip_string()  # the certificate's type, X.509
        return self.read_sized_bytes()

    def read_entry(self) -> Entry:
        tag = self.read_uint32()
        self.skip_string()  # the alias
        self.read_bytes(_TIMESTAMP_BYTES)  # the creation time

        if tag == _TRUSTED_CERTIFICATE_TAG:
            return Entry(encrypted_key=None, chain=[self.read_certificate()])
        if tag != _PRIVATE_KEY_TAG:
            raise JksError(f"unknown entry type {tag}")

        encrypted_key = self.read_sized_bytes()
        chain_length = self.read_uint32()
        chain = [self.read_certificate() for _ in range(chain_length)]
        return Entry(encrypted_key, chain)
