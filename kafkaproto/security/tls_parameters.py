"""Sets TLS versions and cipher suites from ``ssl.enabled.protocols``, ``ssl.cipher.suites`` and ``ssl.protocol``."""

from __future__ import annotations

import re
import ssl
from collections.abc import Mapping, Sequence
from typing import Final

from kafkaproto.config.values import ConfigError
from kafkaproto.security.store_files import Warn, get_setting

_VERSIONS: Mapping[str, ssl.TLSVersion] = {"TLSv1.2": ssl.TLSVersion.TLSv1_2, "TLSv1.3": ssl.TLSVersion.TLSv1_3}
_DISABLED_VERSIONS = frozenset({"SSLv2Hello", "SSLv3", "TLSv1", "TLSv1.1"})
"""Versions that ``ssl.enabled.protocols`` may list without effect. Java knows them too, but no longer uses them."""

_SUITES_SETTING = "ssl.cipher.suites"
_TLS_1_3_SUITES: Final = frozenset({"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"})

_STANDARD_NAME = re.compile(r"(TLS|SSL)_\w+")
_JAVA_SUITE = re.compile(
    r"""
    TLS_EMPTY_RENEGOTIATION_INFO_SCSV
    | (TLS|SSL) _ (RSA | (EC)?DHE? _ (RSA|DSS|ECDSA|anon)) (_EXPORT)?
      _WITH_ (AES_(128|256)_(CBC|GCM) | CHACHA20_POLY1305 | (3DES_EDE|DES|DES40)_CBC | RC4_(40|128) | NULL)
      _ (MD5|SHA|SHA256|SHA384)
    """,
    re.VERBOSE,
)
"""The form of Java's suite names up to TLS 1.2. It distinguishes a suite that OpenSSL has dropped from a typo."""


def configure_negotiation(context: ssl.SSLContext, settings: Mapping[str, str], warn: Warn) -> None:
    """Limit the context to the configured versions and suites. Raises ``ConfigError``."""
    _set_versions(context, settings)
    _set_ciphers(context, settings, warn)
    _check_protocol(context, settings, warn)


def _read_list(settings: Mapping[str, str], name: str) -> Sequence[str]:
    """Return the non-empty entries of a comma-separated setting."""
    return [entry.strip() for entry in get_setting(settings, name).split(",") if entry.strip()]


def _set_versions(context: ssl.SSLContext, settings: Mapping[str, str]) -> None:
    setting = "ssl.enabled.protocols"
    names = _read_list(settings, setting) or list(_VERSIONS)
    versions = [_VERSIONS[name] for name in names if name in _VERSIONS]
    has_unknown_name = any(name not in _VERSIONS and name not in _DISABLED_VERSIONS for name in names)
    if not versions or has_unknown_name:
        raise ConfigError(setting, f"must have {' or '.join(_VERSIONS)}, or both")

    context.minimum_version = min(versions)
    context.maximum_version = max(versions)


def _check_protocol(context: ssl.SSLContext, settings: Mapping[str, str], warn: Warn) -> None:
    """Warn if ``ssl.protocol``, which has no effect here, restricts a Java client."""
    name = "ssl.protocol"
    protocol = get_setting(settings, name).upper()
    if protocol in ("", "SSL", "TLS", "TLSV1.3"):
        return
    if protocol != "TLSV1.2":
        warn(name, "has no effect here, but Java may reject this value; use TLSv1.2 or TLSv1.3")
        return
    # In Java the protocol selects only the default suites, so an explicit list overrides it.
    if context.maximum_version == ssl.TLSVersion.TLSv1_3 and not _read_list(settings, _SUITES_SETTING):
        warn(
            name,
            "limits Java to TLS 1.2, but this client also uses TLS 1.3; "
            "remove it, or set ssl.enabled.protocols=TLSv1.2",
        )


def _set_ciphers(context: ssl.SSLContext, settings: Mapping[str, str], warn: Warn) -> None:
    """Allow only the listed cipher suites that OpenSSL has.

    Python can't select among the suites of TLS 1.3, so listing any one of them allows them all.
    """
    suites = _read_list(settings, _SUITES_SETTING)
    if not suites:
        return

    # A TLS version for which no suite is listed is disabled.
    has_1_3_suite = not _TLS_1_3_SUITES.isdisjoint(suites)
    available, skipped = _split_by_availability(suites, warn)
    if available:
        context.set_ciphers(":".join(map(_to_openssl_name, available)))
    else:
        context.minimum_version = ssl.TLSVersion.TLSv1_3
    if not has_1_3_suite:
        context.maximum_version = ssl.TLSVersion.TLSv1_2

    if context.minimum_version > context.maximum_version:
        reason = "has no suite for the versions in ssl.enabled.protocols"
        if skipped:
            reason += f"; OpenSSL doesn't have {', '.join(skipped)}"
        raise ConfigError(_SUITES_SETTING, reason)


def _split_by_availability(suites: Sequence[str], warn: Warn) -> tuple[list[str], list[str]]:
    """Return the suites up to TLS 1.2 in two lists: the suites that OpenSSL has, and the suites that only Java has.

    Any other name raises ``ConfigError``.
    """
    available = []
    skipped = []
    for position, suite in enumerate(suites, start=1):
        if suite in _TLS_1_3_SUITES:
            continue
        is_java_suite = _JAVA_SUITE.fullmatch(suite) is not None
        if _is_available(suite):
            available.append(suite)
            if not is_java_suite:
                warn(_SUITES_SETTING, "has a name that OpenSSL accepts and Java rejects; use Java's TLS_… names")
        elif is_java_suite:
            skipped.append(suite)
        elif _STANDARD_NAME.fullmatch(suite):
            raise ConfigError(_SUITES_SETTING, f"has a suite that OpenSSL doesn't have: {suite}")
        else:
            # A stray line continuation can join a password to this value, so other text is not quoted.
            raise ConfigError(_SUITES_SETTING, f"has a suite that OpenSSL doesn't have: entry {position}")
    return available, skipped


def _is_available(suite: str) -> bool:
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers(_to_openssl_name(suite))
    except (ssl.SSLError, ValueError):
        return False
    return True


def _to_openssl_name(suite: str) -> str:
    """Convert the standard name of a TLS 1.2 suite, which Java uses, to OpenSSL's name.

    For example, ``TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`` becomes ``ECDHE-RSA-AES128-GCM-SHA256``.
    """
    # OpenSSL's names omit the plain RSA key exchange, the CBC mode, and the hash of ChaCha20 suites.
    name = suite.removeprefix("TLS_").removeprefix("RSA_WITH_")
    name = name.replace("_WITH_", "_").replace("_CBC", "")
    name = re.sub(r"AES_(\d+)", r"AES\1", name)
    name = name.replace("POLY1305_SHA256", "POLY1305")
    return name.replace("_", "-")
