"""Encodes test certificates as PEM."""

from __future__ import annotations

import trustme
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    NoEncryption,
    PrivateFormat,
    load_pem_private_key,
)


def encode_pem(leaf: trustme.LeafCert, password: str = "") -> tuple[str, str]:
    """Return the key, in the format that Kafka reads, and the certificate chain."""
    encryption = BestAvailableEncryption(password.encode()) if password else NoEncryption()
    key = load_pem_private_key(leaf.private_key_pem.bytes(), password=None)
    text = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, encryption).decode()
    return text, "".join(pem.bytes().decode() for pem in leaf.cert_chain_pems)
