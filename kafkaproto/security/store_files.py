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

from kafkaproto.config.values import TRIMMED, ConfigError
from kafkaproto.security import jks
from kafkaproto.security.system_properties import read_system_properties
from kafkaproto.text_files import decode_text, read_small_file

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes
    from cryptography.x509 import Certificate

    from kafkaproto.security.pkcs12 import Pkcs12Store

Warn = Callable[[str, str], None]
"""Receives a setting's name and a warning about it. The warning has no values, which may come from config providers."""

_TRUST_STORE_PROPERTY = "javax.net.ssl.trustStore"
_PEM = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----([^-]*+)-----END \1-----")
_JCEKS_MAGIC = b"\xce\xce\xce\xce"


def ignore_warning(setting: str, warning: str) -> None:
    """The `Warn` of a caller that reports no warnings."""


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


@contextmanager
def _tolerate_old_encodings() -> Iterator[None]:
    """Silence ``cryptography`` about what Java accepts and users can't change, such as public CAs with serial 0."""
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "Parsed a (negative )?serial number")
        warnings.filterwarnings("ignore", "PKCS#12 bundle could not be parsed as DER")
        yield


def load_identity(settings: Mapping[str, str]) -> Identity | None:
    """The first of `load_identities`. ``None`` without a key store."""
    return next(iter(load_identities(settings)), None)


@_tolerate_old_encodings()
def load_identities(settings: Mapping[str, str], warn: Warn = ignore_warning) -> Sequence[Identity]:
    """The keys of this side, from ``ssl.keystore.*`` and ``ssl.key.password``. Empty without a key store."""
    key, chain = "ssl.keystore.key", "ssl.keystore.certificate.chain"
    if key_text := get_setting(settings, key):
        chain_text = get_setting(settings, chain)
        if not chain_text:
            raise ConfigError(chain, f"is missing, though {key} is set")
        return [_pem_identity(settings, Source(key), key_text, Source(chain), chain_text)]
    store = _Store.of(settings, "ssl.keystore")
    if store is None:
        return []
    if store.text is not None:
        return [_pem_identity(settings, store.source, store.text, store.source, store.text)]
    if store.data.startswith(jks.MAGIC):
        identities = _load_jks_identities(store, get_setting(settings, "ssl.key.password"), warn)
    else:
        entries = _open_pkcs12(store).read_key_entries()
        identities = [Identity(store.source, entry.key, entry.chain) for entry in entries]
    if not identities:
        raise store.source.error("has no private key with a certificate")
    return identities


def load_trusted(settings: Mapping[str, str], warn: Warn = ignore_warning) -> TrustedCertificates | None:
    """What this side trusts, from ``ssl.truststore.*`` or else ``KAFKA_OPTS``. ``None`` without a trust store."""
    name = "ssl.truststore.certificates"
    if get_setting(settings, name):
        return TrustedCertificates(Source(name), _pem_certificates(Source(name), get_setting(settings, name)))
    store = _Store.of(settings, "ssl.truststore") or _read_jvm_trust_store(warn)
    if store is None:
        return None
    if store.text is not None:
        certificates = _pem_certificates(store.source, store.text)
    elif store.data.startswith(jks.MAGIC):
        certificates = [entry.chain[0] for entry in _open_jks(store)]
    else:
        certificates = _load_pkcs12_certificates(store, warn)
    if not certificates:
        raise store.source.error("has no certificate")
    return TrustedCertificates(store.source, certificates)


def _read_jvm_trust_store(warn: Warn) -> _Store | None:
    """The store that ``-Djavax.net.ssl.trustStore`` names. ``None`` if the system's CAs apply."""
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
    if store.text is not None:
        warn(source.setting, "Java rejects a PEM file here; use ssl.truststore.location and ssl.truststore.type=PEM")
    elif store_type.upper() not in ("JKS", "PKCS12"):
        warn(f"{_TRUST_STORE_PROPERTY}Type in KAFKA_OPTS", "Java may reject this type; the file is JKS or PKCS12")
    return store


@_tolerate_old_encodings()
def _load_pkcs12_certificates(store: _Store, warn: Warn) -> Sequence[bytes]:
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
        password_setting = f"{prefix}.password"
        return cls.read(source, password_setting, get_setting(settings, password_setting))

    @classmethod
    def read(cls, source: Source, password_setting: str, password: str) -> _Store:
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
        return cls(source, data, text if "-----BEGIN " in text else None, password_setting, password)


def _open_jks(store: _Store) -> list[jks.Entry]:
    try:
        return [entry for entry in jks.read_entries(store.data, store.password) if entry.chain]
    except jks.JksError as error:
        reason = f"can't be opened: {store.password_setting} is wrong, or the file is damaged ({error})"
    raise store.source.error(reason)


def _load_jks_identities(store: _Store, key_password: str, warn: Warn) -> Sequence[Identity]:
    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import load_der_private_key

    identities = []
    problems = []
    for encrypted_key, chain in _open_jks(store):
        if encrypted_key is None:
            continue
        try:
            key = load_der_private_key(jks.decrypt_key(encrypted_key, key_password or store.password), None)
            identities.append(Identity(store.source, key, [*map(x509.load_der_x509_certificate, chain)]))
        except jks.JksError:
            missing = "ssl.key.password" if store.password else store.password_setting
            problem = "ssl.key.password is wrong" if key_password else f"{missing} is missing"
            problems.append(f"has an encrypted private key, and {problem}")
        except (UnsupportedAlgorithm, ValueError, x509.InvalidVersion):
            problems.append("has a private key or certificate that can't be read")
    if problems and not identities:
        raise store.source.error(problems[0])
    if problems:
        warn(store.source.setting, f"{problems[0]}; this client skips that key, but Java may reject the store")
    return identities


def _open_pkcs12(store: _Store) -> Pkcs12Store:
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.x509 import InvalidVersion

    from kafkaproto.security.pkcs12 import Pkcs12Store

    if not store.data.startswith(b"\x30"):
        raise store.source.error("is not PEM, PKCS12 or JKS")
    try:
        return Pkcs12Store(store.data, store.password)
    except UnsupportedAlgorithm:
        reason = "is encrypted in a way that is no longer supported; export it again with a current keytool or openssl"
    except InvalidVersion:
        reason = "has a certificate that can't be read"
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

    from kafkaproto.security.chains import build_chain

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
    except (ValueError, x509.InvalidVersion):
        raise chain_source.error("has a certificate that can't be read") from None
    return Identity(key_source, private, build_chain(first, others))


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
