"""TLS from Kafka's settings ``ssl.*``, for clients and for servers.

Settings that only tune Java's own implementation, such as ``ssl.provider``, have no effect.
"""

from __future__ import annotations

import os
import secrets
import ssl
import tempfile
from collections.abc import Mapping
from pathlib import Path

from kafkaproto.config.values import ConfigError
from kafkaproto.security.client_context import ClientContext
from kafkaproto.security.store_files import (
    Identity,
    TrustedCertificates,
    get_setting,
    ignore_warning,
    load_identities,
    load_identity,
    load_trusted,
)
from kafkaproto.security.tls_parameters import configure_negotiation

_CLIENT_AUTH: Mapping[str, ssl.VerifyMode] = {
    "none": ssl.CERT_NONE,
    "requested": ssl.CERT_OPTIONAL,
    "required": ssl.CERT_REQUIRED,
}


def ssl_context(settings: Mapping[str, str], *, server_side: bool) -> ssl.SSLContext:
    """The context that these settings describe. Names without the prefix ``ssl.`` are ignored.

    Without a trust store here or in ``KAFKA_OPTS``, the system's CAs are trusted. A client gets a `ClientContext`,
    which compares the server's name with its certificate unless ``ssl.endpoint.identification.algorithm`` is empty.
    Raises ``ConfigError``.
    """
    if get_setting(settings, "ssl.engine.factory.class"):
        raise ConfigError("ssl.engine.factory.class", "is a class for Java, and can't be used here")
    if server_side:
        return _build_server_context(settings)
    return _ClientContextBuilder(settings).build()


def _build_server_context(settings: Mapping[str, str]) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.verify_mode = _client_auth(settings)
    configure_negotiation(context, settings, ignore_warning)
    identity = load_identity(settings)
    if identity is None:
        raise ConfigError("ssl.keystore.location", "is missing; a server needs a key and its certificate")
    _use_identity(context, identity)
    if context.verify_mode != ssl.CERT_NONE:
        _use_trusted(context, load_trusted(settings), server_side=True)
    return context


class _ClientContextBuilder:
    """Reads the stores once, builds a context for each key, and collects one warning per setting."""

    def __init__(self, settings: Mapping[str, str]) -> None:
        self._settings = settings
        self._warnings: dict[str, str] = {}
        self._identities = load_identities(settings, self._warn)
        self._trusted = load_trusted(settings, self._warn)

    def build(self) -> ClientContext:
        context = self._build_with_keys() if self._identities else self._build_without_key()
        context.warnings = tuple(self._warnings.values())
        return context

    def _warn(self, setting: str, warning: str) -> None:
        self._warnings.setdefault(setting, f"{setting}: {warning}")

    def _build_without_key(self) -> ClientContext:
        context = ClientContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = _checks_names(self._settings)
        configure_negotiation(context, self._settings, self._warn)
        _use_trusted(context, self._trusted, server_side=False)
        return context

    def _build_with_keys(self) -> ClientContext:
        contexts, errors = [], []
        for identity in self._identities:
            context = self._build_without_key()
            try:
                _use_identity(context, identity)
            except ConfigError as error:
                errors.append(error)
            else:
                contexts.append(context)
        if not contexts:
            raise errors[0]
        first = contexts[0]
        first.other_keys = contexts[1:]
        first.certificates = [identity.chain[0] for identity in self._identities]
        if errors:
            # Java might authenticate with the skipped key, so an anonymous connection is no substitute.
            self._warn(errors[0].config, "has a key that OpenSSL rejects, such as RSA-1024; only the others are used")
        else:
            first.without_key = self._build_without_key()
        return first


def _client_auth(settings: Mapping[str, str]) -> ssl.VerifyMode:
    name = "ssl.client.auth"
    found = _CLIENT_AUTH.get(get_setting(settings, name).lower() or "none")
    if found is None:
        raise ConfigError(name, f"must be one of {', '.join(_CLIENT_AUTH)}")
    return found


def _checks_names(settings: Mapping[str, str]) -> bool:
    name = "ssl.endpoint.identification.algorithm"
    if name not in settings:
        return True
    algorithm = get_setting(settings, name).lower()
    if algorithm not in ("", "https"):
        raise ConfigError(name, "must be https, or empty for no check of the server's name")
    return bool(algorithm)


def _use_identity(context: ssl.SSLContext, own: Identity) -> None:
    """Python takes keys only from files. So there is one for this moment, which only its owner can read.

    The key in it is encrypted with a random password, in case the process is killed meanwhile.
    """
    from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, Encoding, PrivateFormat

    password = secrets.token_hex()
    encryption = BestAvailableEncryption(password.encode())
    parts = [own.key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, encryption)]
    parts += [certificate.public_bytes(Encoding.PEM) for certificate in own.chain]
    descriptor, name = tempfile.mkstemp(suffix=".pem")
    try:
        with os.fdopen(descriptor, "wb") as file:
            file.write(b"".join(parts))
        context.load_cert_chain(name, password=password)
    except ssl.SSLError as error:
        raise own.source.error(f"has a key or certificate that OpenSSL rejects: {_reason(error)}") from None
    finally:
        Path(name).unlink()


def _use_trusted(context: ssl.SSLContext, store: TrustedCertificates | None, *, server_side: bool) -> None:
    if store is None:
        context.load_default_certs(ssl.Purpose.CLIENT_AUTH if server_side else ssl.Purpose.SERVER_AUTH)
        return
    # As in Java, whatever is in the trust store is trusted, and not only authorities at the end of a chain.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    try:
        context.load_verify_locations(cadata=b"".join(store.certificates))
    except ssl.SSLError:
        raise store.source.error("has a certificate that can't be read") from None


def _reason(error: ssl.SSLError) -> str:
    """OpenSSL's reason, such as ``ee key too small``."""
    return (error.reason or "unknown reason").replace("_", " ").lower()
