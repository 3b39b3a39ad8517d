"""Builds TLS contexts for clients and servers from Kafka's ``ssl.*`` settings.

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
    """Build the TLS context that these settings describe. Raises ``ConfigError``.

    Names without the prefix ``ssl.`` are ignored. Without a trust store in the settings or in ``KAFKA_OPTS``, the
    system's CAs are trusted. A client gets a `ClientContext`, which compares the server's name with its certificate
    unless ``ssl.endpoint.identification.algorithm`` is empty.
    """
    if get_setting(settings, "ssl.engine.factory.class"):
        raise ConfigError("ssl.engine.factory.class", "is a class for Java, and can't be used here")
    if server_side:
        return _build_server_context(settings)
    return _ClientContextBuilder(settings).build()


def _build_server_context(settings: Mapping[str, str]) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.verify_mode = _read_verify_mode(settings)
    configure_negotiation(context, settings, ignore_warning)

    identity = load_identity(settings)
    if identity is None:
        raise ConfigError("ssl.keystore.location", "is missing; a server needs a key and its certificate")
    _install_identity(context, identity)

    if context.verify_mode != ssl.CERT_NONE:
        _install_trusted(context, load_trusted(settings), server_side=True)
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
        context.rebuild = self.build
        return context

    def _warn(self, setting: str, warning: str) -> None:
        self._warnings.setdefault(setting, f"{setting}: {warning}")

    def _build_without_key(self) -> ClientContext:
        context = ClientContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = _should_check_hostname(self._settings)
        configure_negotiation(context, self._settings, self._warn)
        _install_trusted(context, self._trusted, server_side=False)
        return context

    def _build_with_keys(self) -> ClientContext:
        """Return the context of the first usable key, with the contexts of the other keys as its alternatives."""
        contexts = []
        errors = []
        for identity in self._identities:
            context = self._build_without_key()
            try:
                _install_identity(context, identity)
            except ConfigError as error:
                errors.append(error)
            else:
                context.certificate = identity.chain[0]
                contexts.append(context)
        if not contexts:
            raise errors[0]

        primary = contexts[0]
        primary.other_keys = contexts[1:]
        primary.certificates = [identity.chain[0] for identity in self._identities]
        if errors:
            # Java might authenticate with the skipped key, so an anonymous connection is not a valid fallback.
            self._warn(errors[0].config, "has a key that OpenSSL rejects, such as RSA-1024; only the others are used")
        else:
            primary.without_key = self._build_without_key()
        return primary


def _read_verify_mode(settings: Mapping[str, str]) -> ssl.VerifyMode:
    name = "ssl.client.auth"
    verify_mode = _CLIENT_AUTH.get(get_setting(settings, name).lower() or "none")
    if verify_mode is None:
        raise ConfigError(name, f"must be one of {', '.join(_CLIENT_AUTH)}")
    return verify_mode


def _should_check_hostname(settings: Mapping[str, str]) -> bool:
    name = "ssl.endpoint.identification.algorithm"
    # For this setting, an empty value differs from an unset one: it disables the check.
    if name not in settings:
        return True
    algorithm = get_setting(settings, name).lower()
    if algorithm not in ("", "https"):
        raise ConfigError(name, "must be https, or empty for no check of the server's name")
    return bool(algorithm)


def _install_identity(context: ssl.SSLContext, identity: Identity) -> None:
    """Make the context present this key and its certificate chain.

    Python's ``ssl`` loads keys only from files, so the key is written to a temporary file that only its owner can read.
    The key is encrypted with a random password, in case the process is killed before it deletes the file.
    """
    from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, Encoding, PrivateFormat

    password = secrets.token_hex()
    encryption = BestAvailableEncryption(password.encode())
    parts = [identity.key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, encryption)]
    parts += [certificate.public_bytes(Encoding.PEM) for certificate in identity.chain]

    descriptor, path = tempfile.mkstemp(suffix=".pem")
    try:
        with os.fdopen(descriptor, "wb") as file:
            file.write(b"".join(parts))
        context.load_cert_chain(path, password=password)
    except ssl.SSLError as error:
        raise identity.source.error(f"has a key or certificate that OpenSSL rejects: {_format_reason(error)}") from None
    finally:
        Path(path).unlink()


def _install_trusted(context: ssl.SSLContext, store: TrustedCertificates | None, *, server_side: bool) -> None:
    """Make the context trust the store's certificates, or the system's CAs if there is no store."""
    if store is None:
        purpose = ssl.Purpose.CLIENT_AUTH if server_side else ssl.Purpose.SERVER_AUTH
        context.load_default_certs(purpose)
        return

    # As in Java, every certificate in the trust store is trusted, even if it is not a root CA.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    try:
        context.load_verify_locations(cadata=b"".join(store.certificates))
    except ssl.SSLError:
        raise store.source.error("has a certificate that can't be read") from None


def _format_reason(error: ssl.SSLError) -> str:
    """Return OpenSSL's reason in lowercase words, such as ``ee key too small``."""
    return (error.reason or "unknown reason").replace("_", " ").lower()
