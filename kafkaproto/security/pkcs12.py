"""Reads a PKCS12 store as Java does: with all its keys, and with its trusted certificate entries.

``cryptography`` verifies the store and decrypts its certificates, but returns only one key and no attributes.
``asn1crypto`` finds the other keys and the attributes, in the store's "bags".
"""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from asn1crypto.cms import ContentInfo
from asn1crypto.pkcs12 import Pfx, SafeBag, SafeContents
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.serialization import load_der_private_key
from cryptography.hazmat.primitives.serialization.pkcs12 import load_pkcs12
from cryptography.x509 import Certificate, load_der_x509_certificate

from kafkaproto.security.chains import build_chain

_PARSE_ERRORS = (UnsupportedAlgorithm, KeyError, TypeError, ValueError)


class KeyEntry(NamedTuple):
    """A private key and its chain, leaf first."""

    key: PrivateKeyTypes
    chain: Sequence[Certificate]


class Pkcs12Store:
    """A decrypted PKCS12 store.

    The constructor raises ``ValueError`` for an incorrect password or a damaged store, or ``UnsupportedAlgorithm``.
    """

    def __init__(self, data: bytes, password: str) -> None:
        self._password = password.encode()
        contents = load_pkcs12(data, self._password or None)
        self._first_key = contents.key
        self._certificate_entries = [
            entry for entry in (contents.cert, *contents.additional_certs) if entry is not None
        ]
        self.certificates = [entry.certificate for entry in self._certificate_entries]

        self._bags: list[SafeBag] = []
        self._has_all_bags = True
        for section in Pfx.load(data).authenticated_safe:
            try:
                self._bags += SafeContents.load(self._decrypt(section))
            except _PARSE_ERRORS:
                # ``cryptography`` has read the store, so it stays usable without the bags of this section.
                self._has_all_bags = False

    def read_key_entries(self) -> list[KeyEntry]:
        """Return the keys that have a certificate, in the store's order.

        A key that two CAs have certified has two entries.
        """
        entries: dict[Certificate, KeyEntry] = {}
        for key in self._read_keys():
            for certificate in self.certificates:
                # An unrelated certificate may have a key type that cryptography lacks.
                with suppress(*_PARSE_ERRORS):
                    if certificate.public_key() == key.public_key():
                        entries[certificate] = KeyEntry(key, build_chain(certificate, self.certificates))
        return list(entries.values())

    def find_untrusted_in_java(self) -> list[Certificate]:
        """Return the certificates that Java would not trust, either directly or through an issuer."""
        chains = [entry.chain for entry in self.read_key_entries()]
        # Of a key's chain, Java trusts only the leaf.
        anchors = {chain[0] for chain in chains}
        if self._has_all_bags:
            anchors |= self._read_trusted_entries()
        else:
            anchors |= self._infer_trusted_entries(chains)

        untrusted = []
        for certificate in self.certificates:
            if certificate in anchors:
                continue
            chain = build_chain(certificate, self.certificates)
            if anchors.isdisjoint(chain):
                untrusted.append(certificate)
        return untrusted

    def _read_keys(self) -> list[PrivateKeyTypes]:
        """Return the readable private keys. The first key may occur twice."""
        keys = []
        if self._first_key is not None:
            keys.append(self._first_key)

        password_by_bag_type = {"key_bag": None, "pkcs8_shrouded_key_bag": self._password}
        key_bags = [bag for bag in self._bags if bag["bag_id"].native in password_by_bag_type]
        if keys and len(key_bags) == 1:
            # Loading an RSA key again would repeat its slow validation.
            return keys

        for bag in key_bags:
            # One unreadable key must not make the others unusable.
            with suppress(*_PARSE_ERRORS):
                password = password_by_bag_type[bag["bag_id"].native]
                keys.append(load_der_private_key(bag["bag_value"].untag().dump(), password))
        return keys

    def _read_trusted_entries(self) -> set[Certificate]:
        """Return the certificates with the attribute that ``keytool -importcert`` sets."""
        trusted = set()
        for bag in self._bags:
            attributes = [attribute["type"].native for attribute in bag["bag_attributes"]]
            if bag["bag_id"].native == "cert_bag" and "trusted_key_usage" in attributes:
                trusted.add(load_der_x509_certificate(bytes(bag["bag_value"]["cert_value"])))
        return trusted

    def _infer_trusted_entries(self, chains: Sequence[Sequence[Certificate]]) -> set[Certificate]:
        """Return the trusted certificates of a store whose attributes can't be read.

        keytool writes a trusted entry with an alias, in addition to one copy for each chain that has the certificate.
        So a certificate is trusted if it has more copies with an alias than the chains account for.
        """
        copies_with_alias = Counter(entry.certificate for entry in self._certificate_entries if entry.friendly_name)
        copies_in_chains: Counter[Certificate] = Counter()
        for chain in chains:
            copies_in_chains.update(chain)
        return set(copies_with_alias - copies_in_chains)

    def _decrypt(self, section: ContentInfo) -> bytes:
        """Return the bags of a section in DER. Raises ``UnsupportedAlgorithm`` for legacy encryption (RC2 or 3DES)."""
        if section["content_type"].native == "data":
            return bytes(section["content"])

        content = section["content"]["encrypted_content_info"]
        scheme = content["content_encryption_algorithm"]
        if scheme.kdf != "pbkdf2" or scheme.encryption_cipher != "aes":
            raise UnsupportedAlgorithm("expected PBKDF2 and AES")

        key = hashlib.pbkdf2_hmac(
            hash_name=scheme.kdf_hmac,
            password=self._password,
            salt=scheme.kdf_salt,
            iterations=scheme.kdf_iterations,
            dklen=scheme.key_length,
        )
        decryptor = Cipher(algorithms.AES(key), modes.CBC(scheme.encryption_iv)).decryptor()
        # The padding can stay, because DER has its own length.
        return decryptor.update(content["encrypted_content"].native) + decryptor.finalize()
