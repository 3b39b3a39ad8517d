"""Loads the key stores and trust stores that Kafka's settings name.

The format is detected from the content, since Java also accepts a PKCS12 file under the default type JKS. PEM may also
be given inline in the settings.
"""

from __future__ import annotations

import binascii
import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.config.values import TRIMMED, ConfigError
from kafkaproto.security import jks
from kafkaproto.text_files import decode_text, read_small_file

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes
    from cryptography.hazmat.primitives.serialization.pkcs12 import PKCS12KeyAndCertificates
    from cryptography.x509 import Certificate

_PEM = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----([^-]*+)-----END \1-----")
_JCEKS_MAGIC = b"\xce\xce\xce\xce"


def get_setting(settings: Mapping[str, str], name: str) -> str:
    """The trimmed value of a setting. As in Kafka, an empty one counts as unset."""
    return settings.get(name, "").strip(TRIMMED)


class Source(NamedTuple):
    """The origin of a key or certificate: a setting, or the file that it names."""

    setting: str
    file: str = ""

    def error(self, reason: str) -> ConfigError:
        return ConfigError(self.setting, f"{self.file} {reason}" if self.file else reason)


@dataclass(frozen=True, slots=True, repr=False)
class Identity:
    """A private key and its certificates. The key's own comes first, then the one that signed it, and so on."""

    source: Source
    key: PrivateKeyTypes
    chain: Sequence[Certificate]


@dataclass(frozen=True, slots=True)
class TrustedCertificates:
    """The certificates of a trust store, in DER."""

    source: Source
    certificates: Sequence[bytes]


def load_identity(settings: Mapping[str, str]) -> Identity | None:
    """The key of this side, from ``ssl.keystore.*`` and ``ssl.key.password``. ``None`` if there is none."""
    key, chain = "ssl.keystore.key", "ssl.keystore.certificate.chain"
    if get_setting(settings, key):
        if not get_setting(settings, chain):
            raise ConfigError(chain, f"is missing, though {key} is set")
        return _pem_identity(
            settings, Source(key), get_setting(settings, key), Source(chain), get_setting(settings, chain)
        )
    store = _Store.of(settings, "ssl.keystore")
    if store is None:
        return None
    if store.text is not None:
        return _pem_identity(settings, store.source, store.text, store.source, store.text)
    if store.data.startswith(jks.MAGIC):
        return _jks_identity(store, get_setting(settings, "ssl.key.password"))
    found = _open_pkcs12(store)
    if found.key is None or found.cert is None:
        raise store.source.error("has no private key with a certificate")
    others = [cert.certificate for cert in found.additional_certs]
    return Identity(store.source, found.key, _in_order(found.cert.certificate, others))


def load_trusted(settings: Mapping[str, str]) -> TrustedCertificates | None:
    """What this side trusts, from ``ssl.truststore.*``. ``None`` if there is no trust store."""
    name = "ssl.truststore.certificates"
    if get_setting(settings, name):
        return TrustedCertificates(Source(name), _pem_certificates(Source(name), get_setting(settings, name)))
    store = _Store.of(settings, "ssl.truststore")
    if store is None:
        return None
    if store.text is not None:
        return TrustedCertificates(store.source, _pem_certificates(store.source, store.text))
    if store.data.startswith(jks.MAGIC):
        certificates = [entry.chain[0] for entry in _open_jks(store)]
        if not certificates:
            raise store.source.error("has no certificate")
        return TrustedCertificates(store.source, certificates)
    from cryptography.hazmat.primitives.serialization import Encoding

    found = _open_pkcs12(store)
    entries = [*([found.cert] if found.cert else []), *found.additional_certs]
    if not entries:
        raise store.source.error("has no certificate")
    return TrustedCertificates(store.source, [entry.certificate.public_bytes(Encoding.DER) for entry in entries])


@dataclass(frozen=True, slots=True, repr=False)
class _Store:
    """A file with keys or certificates. ``text`` is set for PEM, and ``None`` for JKS and PKCS12."""

    source: Source
    data: bytes
    text: str | None
    password_setting: str
    password: str

    @classmethod
    def of(cls, settings: Mapping[str, str], prefix: str) -> _Store | None:
        """The store that ``<prefix>.location`` names."""
        source = Source(f"{prefix}.location", get_setting(settings, f"{prefix}.location"))
        if not source.file:
            return None
        try:
            data = read_small_file(source.file)
            text = decode_text(data, "ISO-8859-1")
        except (OSError, ValueError) as error:
            reason = error.strerror if isinstance(error, OSError) else None
            raise source.error(f"can't be read: {reason or error}") from None
        if data.startswith(_JCEKS_MAGIC):
            file = shlex.quote(source.file)
            target = shlex.quote(f"{source.file.removesuffix('.jks')}.p12")
            raise source.error(
                "is a JCEKS key store, which only Java reads; convert it: keytool -importkeystore "
                f"-srckeystore {file} -srcstoretype JCEKS -destkeystore {target} -deststoretype PKCS12"
            )
        password = f"{prefix}.password"
        return cls(source, data, text if "-----BEGIN " in text else None, password, get_setting(settings, password))


def _open_jks(store: _Store) -> list[jks.Entry]:
    try:
        return [entry for entry in jks.read_entries(store.data, store.password) if entry.chain]
    except jks.JksError as error:
        reason = f"can't be opened: {store.password_setting} is wrong, or the file is damaged ({error})"
    raise store.source.error(reason)


def _jks_identity(store: _Store, key_password: str) -> Identity:
    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import load_der_private_key

    for encrypted_key, chain in _open_jks(store):
        if encrypted_key is None:
            continue
        try:
            key = load_der_private_key(jks.decrypt_key(encrypted_key, key_password or store.password), None)
            return Identity(store.source, key, [*map(x509.load_der_x509_certificate, chain)])
        except jks.JksError:
            missing = "ssl.key.password" if store.password else store.password_setting
            problem = "ssl.key.password is wrong" if key_password else f"{missing} is missing"
            raise store.source.error(f"has an encrypted private key, and {problem}") from None
        except (UnsupportedAlgorithm, ValueError, x509.InvalidVersion):
            raise store.source.error("has a private key or certificate that can't be read") from None
    raise store.source.error("has no private key with a certificate")


def _open_pkcs12(store: _Store) -> PKCS12KeyAndCertificates:
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import pkcs12

    if not store.data.startswith(b"\x30"):
        raise store.source.error("is not PEM, PKCS12 or JKS")
    try:
        return pkcs12.load_pkcs12(store.data, store.password.encode() or None)
    except UnsupportedAlgorithm:
        reason = "is encrypted in a way that is no longer supported; export it again with a current keytool or openssl"
    except ValueError:
        state = "is wrong" if store.password else "is missing"
        reason = f"can't be opened: {store.password_setting} {state}, or the file is damaged"
    raise store.source.error(reason)


def _pem_identity(
    settings: Mapping[str, str], key_source: Source, key: str, chain_source: Source, chain: str
) -> Identity:
    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import load_der_private_key

    keys = [data for label, data in _pem_blocks(key_source, key) if label.endswith("PRIVATE KEY")]
    if not keys:
        raise key_source.error("has no private key in the form PKCS #8")
    name = "ssl.key.password"
    password = get_setting(settings, name)
    encrypted = "-----BEGIN ENCRYPTED PRIVATE KEY-----" in key
    try:
        private = load_der_private_key(keys[0], password.encode() if encrypted and password else None)
    except (UnsupportedAlgorithm, TypeError, ValueError):
        reason = "has a private key that can't be read"
        if encrypted:
            reason = f"has an encrypted private key, and {name} is {'wrong' if password else 'missing'}"
        raise key_source.error(reason) from None
    try:
        first, *others = map(x509.load_der_x509_certificate, _pem_certificates(chain_source, chain))
    except ValueError:
        raise chain_source.error("has a certificate that can't be read") from None
    return Identity(key_source, private, _in_order(first, others))


def _pem_certificates(source: Source, text: str) -> Sequence[bytes]:
    found = [data for label, data in _pem_blocks(source, text) if label == "CERTIFICATE"]
    if not found:
        raise source.error("has no certificate in the form PEM")
    return found


def _pem_blocks(source: Source, text: str) -> Sequence[tuple[str, bytes]]:
    """The label and data of each block. In a setting, spaces may replace line breaks."""
    try:
        return [
            (found[1], binascii.a2b_base64("".join(found[2].split()), strict_mode=True))
            for found in _PEM.finditer(text)
        ]
    except binascii.Error:
        raise source.error("has PEM whose base64 is broken") from None


def _in_order(first: Certificate, others: Sequence[Certificate]) -> Sequence[Certificate]:
    """The certificates in the order in which TLS sends them. Those that signed none of the others are left out."""
    chain, left = [first], list(others)
    while chain[-1].issuer != chain[-1].subject:
        signer = next((candidate for candidate in left if candidate.subject == chain[-1].issuer), None)
        if signer is None:
            break
        left.remove(signer)
        chain.append(signer)
    return chain
