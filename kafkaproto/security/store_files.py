"""Loads the key stores and trust stores that Kafka's settings name.

The format is detected from the content, since Java also accepts a PKCS12 file under the default type JKS. PEM may also
be given inline in the settings.
"""

from __future__ import annotations

import binascii
import os
import re
import shlex
import warnings
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.common.text_files import decode_bytes, read_small_file
from kafkaproto.config.values import TRIMMED, ConfigError
from kafkaproto.security import jks
from kafkaproto.security.system_properties import read_system_properties

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes
    from cryptography.x509 import Certificate

    from kafkaproto.security.pkcs12 import Pkcs12Store

Warn = Callable[[str, str], None]
"""A function that receives a setting's name and a warning about it.

The warning never quotes a value, since values may come from config providers.
"""

_KEY_PASSWORD = "ssl.key.password"
_TRUST_STORE_PROPERTY = "javax.net.ssl.trustStore"
_PEM_BLOCK = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----([^-]*+)-----END \1-----")
_JCEKS_MAGIC = b"\xce\xce\xce\xce"
_DER_SEQUENCE_TAG = b"\x30"
"""The first byte of a PKCS12 file."""


def ignore_warning(setting: str, warning: str) -> None:
    """Discard a warning. This is the `Warn` function for callers that report no warnings."""


def get_setting(settings: Mapping[str, str], name: str) -> str:
    """Return the trimmed value of a setting, or an empty string if it is unset. As in Kafka, empty counts as unset."""
    return settings.get(name, "").strip(TRIMMED)


class Source(NamedTuple):
    """The origin of a key or certificate: a setting, or the file that it names."""

    setting: str
    file: str = ""

    def error(self, reason: str) -> ConfigError:
        """Build an error about this source. ``reason`` completes a sentence that begins with the setting or file."""
        if self.file:
            return ConfigError(self.setting, f"{self.file} {reason}")
        return ConfigError(self.setting, reason)


@dataclass(frozen=True, slots=True, repr=False)
class Identity:
    """A private key and its chain, which begins with the key's own certificate and continues with its issuers."""

    source: Source
    key: PrivateKeyTypes
    chain: Sequence[Certificate]


@dataclass(frozen=True, slots=True)
class TrustedCertificates:
    """The certificates of a trust store, in DER."""

    source: Source
    certificates: Sequence[bytes]


@contextmanager
def _tolerate_old_encodings() -> Iterator[None]:
    """Suppress the warnings of ``cryptography`` about encodings that Java accepts and users can't change.

    An example is a public CA whose certificate has the serial number 0.
    """
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "Parsed a (negative )?serial number")
        warnings.filterwarnings("ignore", "PKCS#12 bundle could not be parsed as DER")
        yield


def load_identity(settings: Mapping[str, str]) -> Identity | None:
    """Return the first key that `load_identities` finds, or ``None`` without a key store."""
    return next(iter(load_identities(settings)), None)


@_tolerate_old_encodings()
def load_identities(settings: Mapping[str, str], warn: Warn = ignore_warning) -> Sequence[Identity]:
    """Load the keys from ``ssl.keystore.*`` and ``ssl.key.password``. The result is empty without a key store."""
    key_source = Source("ssl.keystore.key")
    key_pem = get_setting(settings, key_source.setting)
    if key_pem:
        chain_source = Source("ssl.keystore.certificate.chain")
        chain_pem = get_setting(settings, chain_source.setting)
        if not chain_pem:
            raise chain_source.error(f"is missing, though {key_source.setting} is set")
        key = _load_pem_key(settings, key_source, key_pem)
        return [Identity(key_source, key, _load_pem_chain(chain_source, chain_pem))]

    store = _Store.from_settings(settings, "ssl.keystore")
    if store is None:
        return []
    if store.pem is not None:
        key = _load_pem_key(settings, store.source, store.pem)
        return [Identity(store.source, key, _load_pem_chain(store.source, store.pem))]

    if store.data.startswith(jks.MAGIC):
        key_password = get_setting(settings, _KEY_PASSWORD)
        identities = _load_jks_identities(store, key_password, warn)
    else:
        entries = _open_pkcs12(store).read_key_entries()
        identities = [Identity(store.source, entry.key, entry.chain) for entry in entries]
    if not identities:
        raise store.source.error("has no private key with a certificate")
    return identities


def load_trusted(settings: Mapping[str, str], warn: Warn = ignore_warning) -> TrustedCertificates | None:
    """Load the trusted certificates from ``ssl.truststore.*``, or else from the trust store in ``KAFKA_OPTS``.

    Returns ``None`` without a trust store.
    """
    inline_source = Source("ssl.truststore.certificates")
    inline_pem = get_setting(settings, inline_source.setting)
    if inline_pem:
        return TrustedCertificates(inline_source, _read_pem_certificates(inline_source, inline_pem))

    store = _Store.from_settings(settings, "ssl.truststore") or _read_jvm_trust_store(warn)
    if store is None:
        return None

    if store.pem is not None:
        certificates = _read_pem_certificates(store.source, store.pem)
    elif store.data.startswith(jks.MAGIC):
        # Of a key's chain, Java trusts only the leaf.
        certificates = [entry.chain[0] for entry in _open_jks(store)]
    else:
        certificates = _load_pkcs12_certificates(store, warn)
    if not certificates:
        raise store.source.error("has no certificate")
    return TrustedCertificates(store.source, certificates)


def _read_jvm_trust_store(warn: Warn) -> _Store | None:
    """Read the store that ``-Djavax.net.ssl.trustStore`` names. Returns ``None`` if the system's CAs apply."""
    properties = read_system_properties()
    source = Source(f"{_TRUST_STORE_PROPERTY} in KAFKA_OPTS", properties.get(_TRUST_STORE_PROPERTY, ""))
    if not source.file:
        return None
    if not os.access(source.file, os.R_OK):
        # Java falls back to its default CAs too, so an error would reject a working configuration.
        warn(source.setting, "is not a readable file; the system's CAs are trusted instead")
        return None

    password_property = f"{_TRUST_STORE_PROPERTY}Password"
    store = _Store.read(source, password_property, properties.get(password_property, ""))
    store_type = properties.get(f"{_TRUST_STORE_PROPERTY}Type", "PKCS12")
    if store.pem is not None:
        warn(source.setting, "Java rejects a PEM file here; use ssl.truststore.location and ssl.truststore.type=PEM")
    elif store_type.upper() not in ("JKS", "PKCS12"):
        warn(f"{_TRUST_STORE_PROPERTY}Type in KAFKA_OPTS", "Java may reject this type; the file is JKS or PKCS12")
    return store


@_tolerate_old_encodings()
def _load_pkcs12_certificates(store: _Store, warn: Warn) -> Sequence[bytes]:
    """Return all certificates of a PKCS12 trust store in DER, and warn if Java would not trust one of them."""
    from cryptography.hazmat.primitives.serialization import Encoding

    contents = _open_pkcs12(store)
    if contents.find_untrusted_in_java():
        warn(
            store.source.setting,
            "has a certificate that is not a trusted entry, so this client trusts it and Java does not; "
            "add it with keytool -importcert",
        )
    return [certificate.public_bytes(Encoding.DER) for certificate in contents.certificates]


@dataclass(frozen=True, slots=True, repr=False)
class _Store:
    """The content of a key store or trust store file, with its password.

    ``pem`` is the decoded text of a PEM file, and ``None`` for JKS and PKCS12. ``password_setting`` is the name by
    which errors refer to the password.
    """

    source: Source
    data: bytes
    pem: str | None
    password_setting: str
    password: str

    @classmethod
    def from_settings(cls, settings: Mapping[str, str], prefix: str) -> _Store | None:
        """Read the store that ``<prefix>.location`` names. Returns ``None`` if that setting is unset."""
        source = Source(f"{prefix}.location", get_setting(settings, f"{prefix}.location"))
        if not source.file:
            return None
        password_setting = f"{prefix}.password"
        return cls.read(source, password_setting, get_setting(settings, password_setting))

    @classmethod
    def read(cls, source: Source, password_setting: str, password: str) -> _Store:
        """Read the file of ``source``. Raises ``ConfigError`` if it is unreadable or a JCEKS store."""
        try:
            data = read_small_file(source.file, kind="a key store or trust store")
            text, _ = decode_bytes(data, "ISO-8859-1")
        except OSError as error:
            raise source.error(f"can't be read: {error.strerror or error}") from None
        except ValueError as error:
            raise source.error(f"can't be read: {error}") from None

        if data.startswith(_JCEKS_MAGIC):
            file = shlex.quote(source.file)
            target = shlex.quote(f"{source.file.removesuffix('.jks')}.p12")
            raise source.error(
                "is a JCEKS key store, which only Java reads; convert it: keytool -importkeystore "
                f"-srckeystore {file} -srcstoretype JCEKS -destkeystore {target} -deststoretype PKCS12"
            )

        pem = text if "-----BEGIN " in text else None
        return cls(source=source, data=data, pem=pem, password_setting=password_setting, password=password)


def _open_jks(store: _Store) -> list[jks.Entry]:
    """Return the entries of a JKS store that have a certificate."""
    try:
        return [entry for entry in jks.read_entries(store.data, store.password) if entry.chain]
    except jks.JksError as error:
        reason = f"can't be opened: {store.password_setting} is wrong, or the file is damaged ({error})"
    # Raised outside the handler, so that the original error is not kept as its context.
    raise store.source.error(reason)


def _load_jks_identities(store: _Store, key_password: str, warn: Warn) -> Sequence[Identity]:
    """Decrypt the keys of a JKS store. An unreadable key is an error only if no other key can be read."""
    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import load_der_private_key

    identities = []
    problems = []
    for encrypted_key, der_chain in _open_jks(store):
        if encrypted_key is None:
            continue
        try:
            der_key = jks.decrypt_key(encrypted_key, key_password or store.password)
            key = load_der_private_key(der_key, password=None)
            chain = [x509.load_der_x509_certificate(der_certificate) for der_certificate in der_chain]
            identities.append(Identity(store.source, key, chain))
        except jks.JksError:
            problems.append(f"has an encrypted private key, and {_describe_password_problem(store, key_password)}")
        except (UnsupportedAlgorithm, ValueError, x509.InvalidVersion):
            problems.append("has a private key or certificate that can't be read")

    if problems and not identities:
        raise store.source.error(problems[0])
    if problems:
        warn(store.source.setting, f"{problems[0]}; this client skips that key, but Java may reject the store")
    return identities


def _describe_password_problem(store: _Store, key_password: str) -> str:
    """Return which setting is the likely reason why a key of a JKS store can't be decrypted."""
    if key_password:
        return f"{_KEY_PASSWORD} is wrong"
    if store.password:
        # The store's password has passed the integrity check, so the key has a different one.
        return f"{_KEY_PASSWORD} is missing"
    return f"{store.password_setting} is missing"


def _open_pkcs12(store: _Store) -> Pkcs12Store:
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.x509 import InvalidVersion

    from kafkaproto.security.pkcs12 import Pkcs12Store

    if not store.data.startswith(_DER_SEQUENCE_TAG):
        raise store.source.error("is not PEM, PKCS12 or JKS")

    try:
        return Pkcs12Store(store.data, store.password)
    except UnsupportedAlgorithm:
        reason = "is encrypted in a way that is no longer supported; export it again with a current keytool or openssl"
    except InvalidVersion:
        reason = "has a certificate that can't be read"
    except ValueError:
        problem = "wrong" if store.password else "missing"
        reason = f"can't be opened: {store.password_setting} is {problem}, or the file is damaged"
    # Raised outside the handlers, so that the original error is not kept as its context.
    raise store.source.error(reason)


def _load_pem_key(settings: Mapping[str, str], source: Source, pem: str) -> PrivateKeyTypes:
    """Load the first private key in a PEM text. ``ssl.key.password`` is used only if the key is encrypted."""
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import load_der_private_key

    der_keys = [data for label, data in _read_pem_blocks(source, pem) if label.endswith("PRIVATE KEY")]
    if not der_keys:
        raise source.error("has no private key in the form PKCS #8")

    password = get_setting(settings, _KEY_PASSWORD)
    is_encrypted = "-----BEGIN ENCRYPTED PRIVATE KEY-----" in pem
    try:
        password_bytes = password.encode() if is_encrypted and password else None
        return load_der_private_key(der_keys[0], password_bytes)
    except (UnsupportedAlgorithm, TypeError, ValueError):
        if not is_encrypted:
            raise source.error("has a private key that can't be read") from None
        problem = "wrong" if password else "missing"
        raise source.error(f"has an encrypted private key, and {_KEY_PASSWORD} is {problem}") from None


def _load_pem_chain(source: Source, pem: str) -> Sequence[Certificate]:
    """Load the chain of the first certificate in a PEM text. Its issuers may follow in any order."""
    from cryptography import x509

    from kafkaproto.security.chains import build_chain

    certificates = _read_pem_certificates(source, pem)
    try:
        leaf, *issuers = map(x509.load_der_x509_certificate, certificates)
    except (ValueError, x509.InvalidVersion):
        raise source.error("has a certificate that can't be read") from None
    return build_chain(leaf, issuers)


def _read_pem_certificates(source: Source, pem: str) -> Sequence[bytes]:
    """Return the certificates of a PEM text in DER. Raises ``ConfigError`` if there are none."""
    certificates = [data for label, data in _read_pem_blocks(source, pem) if label == "CERTIFICATE"]
    if not certificates:
        raise source.error("has no certificate in the form PEM")
    return certificates


def _read_pem_blocks(source: Source, pem: str) -> Sequence[tuple[str, bytes]]:
    """Return the label and the decoded data of each block of a PEM text."""
    blocks = []
    for label, body in _PEM_BLOCK.findall(pem):
        # In the value of a setting, spaces may replace the line breaks.
        encoded = "".join(body.split())
        try:
            data = binascii.a2b_base64(encoded, strict_mode=True)
        except ValueError:
            # Non-ASCII text raises a plain ValueError, not a binascii.Error.
            raise source.error("has PEM whose base64 is broken") from None
        blocks.append((label, data))
    return blocks
