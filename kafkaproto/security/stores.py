"""TLS from Kafka's settings ``ssl.*``, for clients and for servers.

Settings that only tune Java's own implementation, such as ``ssl.provider``, have no effect. The same is true of
``ssl.protocol``: in Kafka too, ``ssl.enabled.protocols`` decides.
"""

from __future__ import annotations

import os
import re
import secrets
import ssl
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from kafkaproto.config.values import ConfigError
from kafkaproto.security.store_files import Identity, TrustedCertificates, get_setting, load_identity, load_trusted

_VERSIONS: Mapping[str, ssl.TLSVersion] = {"TLSv1.2": ssl.TLSVersion.TLSv1_2, "TLSv1.3": ssl.TLSVersion.TLSv1_3}
_SWITCHED_OFF = frozenset({"SSLv2Hello", "SSLv3", "TLSv1", "TLSv1.1"})
"""Java knows these versions too, but no longer uses them, even if they are enabled here."""

_CLIENT_AUTH: Mapping[str, ssl.VerifyMode] = {
    "none": ssl.CERT_NONE,
    "requested": ssl.CERT_OPTIONAL,
    "required": ssl.CERT_REQUIRED,
}

_SUITES_OF_1_3: Final = frozenset({"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"})


def ssl_context(settings: Mapping[str, str], *, server_side: bool) -> ssl.SSLContext:
    """The context that these settings describe. Names without the prefix ``ssl.`` are ignored.

    Without a trust store, the system's authorities are trusted. A client compares the server's name with its
    certificate, unless ``ssl.endpoint.identification.algorithm`` is empty. Raises ``ConfigError``.
    """
    if get_setting(settings, "ssl.engine.factory.class"):
        raise ConfigError("ssl.engine.factory.class", "is a class for Java, and can't be used here")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if server_side else ssl.PROTOCOL_TLS_CLIENT)
    if server_side:
        context.verify_mode = _client_auth(settings)
    else:
        context.check_hostname = _checks_names(settings)
    _set_versions(context, settings)
    _set_ciphers(context, settings)
    own = load_identity(settings)
    if own is not None:
        _use_identity(context, own)
    elif server_side:
        raise ConfigError("ssl.keystore.location", "is missing; a server needs a key and its certificate")
    if context.verify_mode != ssl.CERT_NONE:
        _use_trusted(context, load_trusted(settings), server_side=server_side)
    return context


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


def _names(settings: Mapping[str, str], name: str) -> Sequence[str]:
    return [entry.strip() for entry in get_setting(settings, name).split(",") if entry.strip()]


def _set_versions(context: ssl.SSLContext, settings: Mapping[str, str]) -> None:
    name = "ssl.enabled.protocols"
    names = _names(settings, name) or list(_VERSIONS)
    versions = [_VERSIONS[name] for name in names if name in _VERSIONS]
    if not versions or not {*names} <= _VERSIONS.keys() | _SWITCHED_OFF:
        raise ConfigError(name, f"must have {' or '.join(_VERSIONS)}, or both")
    context.minimum_version, context.maximum_version = min(versions), max(versions)


def _set_ciphers(context: ssl.SSLContext, settings: Mapping[str, str]) -> None:
    """Allow only these suites. Of those for TLS 1.3, Python can only allow all or none."""
    name = "ssl.cipher.suites"
    suites = _names(settings, name)
    if not suites:
        return
    older = [_openssl_name(suite) for suite in suites if suite not in _SUITES_OF_1_3]
    for suite in older:
        try:
            context.set_ciphers(suite)
        except ssl.SSLError:
            raise ConfigError(name, "has a suite that OpenSSL doesn't have") from None
    if older:
        context.set_ciphers(":".join(older))
    else:
        context.minimum_version = ssl.TLSVersion.TLSv1_3
    if len(older) == len(suites):
        context.maximum_version = ssl.TLSVersion.TLSv1_2
    if context.minimum_version > context.maximum_version:
        raise ConfigError(name, "has no suite for the versions in ssl.enabled.protocols")


def _openssl_name(suite: str) -> str:
    """OpenSSL's name of a suite for TLS 1.2, from the standard one that Java uses.

    ``TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`` is ``ECDHE-RSA-AES128-GCM-SHA256``.
    """
    name = suite.removeprefix("TLS_").removeprefix("RSA_WITH_").replace("_WITH_", "_").replace("_CBC", "")
    name = re.sub(r"AES_(\d+)", r"AES\1", name).replace("POLY1305_SHA256", "POLY1305")
    return name.replace("_", "-")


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
