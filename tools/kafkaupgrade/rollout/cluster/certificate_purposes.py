"""Finds the TLS libraries that reject a certificate for a server, whatever their trust stores hold.

They differ from each other and from RFC 5280, so each has its own rules.
``tests/upgrade/interop/test_certificate_purposes.py`` compares those with real clients.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from asn1crypto.x509 import NetscapeCertificateType
from cryptography import x509
from cryptography.x509.oid import ExtendedKeyUsageOID

from kafkaupgrade.rollout.cluster.certificate_chains import find_extension

_SERVER = ExtendedKeyUsageOID.SERVER_AUTH
_ANY = ExtendedKeyUsageOID.ANY_EXTENDED_KEY_USAGE
_GATED_SERVER = (x509.ObjectIdentifier("1.3.6.1.4.1.311.10.3.3"), x509.ObjectIdentifier("2.16.840.1.113730.4.1"))
"""Microsoft's and Netscape's usages for Server Gated Cryptography."""
_NETSCAPE_TYPE = x509.ObjectIdentifier("2.16.840.1.113730.1.1")
_TLS_KEY_USAGES = {
    "digitalSignature": "digital_signature",
    "keyEncipherment": "key_encipherment",
    "keyAgreement": "key_agreement",
}
"""The attribute of ``x509.KeyUsage`` for each."""


class _Library(NamedTuple):
    """What a library demands of each extension. A certificate without that extension is not restricted by it."""

    name: str
    extended_usages: Sequence[x509.ObjectIdentifier]
    """One of these is needed."""
    key_usages: Sequence[str]
    """One of these is needed, unless it is empty."""
    checks_issuer: bool
    """Whether the issuer needs such an extended usage too."""
    checks_netscape_type: bool


def find_rejections(
    certificate: x509.Certificate, intermediates: Sequence[x509.Certificate], *, is_signing: bool
) -> dict[str, str]:
    """Return why each library would reject the certificate, by the library's name.

    ``intermediates`` are the certificates of its issuer. ``is_signing`` says whether the server signs its handshake,
    which it does unless it has chosen the RSA key exchange of TLS 1.2.
    """
    handshake_usage = "digitalSignature" if is_signing else "keyEncipherment"
    libraries = [
        _Library(
            "Java", [_SERVER, _ANY, *_GATED_SERVER], [handshake_usage], checks_issuer=False, checks_netscape_type=True
        ),
        _Library(
            "OpenSSL", [_SERVER, *_GATED_SERVER], list(_TLS_KEY_USAGES), checks_issuer=True, checks_netscape_type=True
        ),
        _Library("Go", [_SERVER, _ANY], [], checks_issuer=True, checks_netscape_type=False),
    ]
    reasons = {library.name: _find_rejection(library, certificate, intermediates) for library in libraries}
    return {name: reason for name, reason in reasons.items() if reason is not None}


def _find_rejection(
    library: _Library, certificate: x509.Certificate, intermediates: Sequence[x509.Certificate]
) -> str | None:
    if _lacks_extended_usage(library, certificate):
        return "its extended key usage lacks serverAuth"
    if _lacks_key_usage(library, certificate):
        return f"its key usage lacks {library.key_usages[0]}"
    if library.checks_netscape_type and _lacks_netscape_type(certificate):
        return "its Netscape certificate type lacks SSL Server"
    has_unfit_issuer = bool(intermediates) and all(_lacks_extended_usage(library, issuer) for issuer in intermediates)
    if library.checks_issuer and has_unfit_issuer:
        return "the extended key usage of its issuer lacks serverAuth"
    return None


def _lacks_extended_usage(library: _Library, certificate: x509.Certificate) -> bool:
    usages = find_extension(certificate, x509.ExtendedKeyUsage)
    return usages is not None and set(usages).isdisjoint(library.extended_usages)


def _lacks_key_usage(library: _Library, certificate: x509.Certificate) -> bool:
    usage = find_extension(certificate, x509.KeyUsage)
    if usage is None or not library.key_usages:
        return False
    return not any(getattr(usage, _TLS_KEY_USAGES[name]) for name in library.key_usages)


def _lacks_netscape_type(certificate: x509.Certificate) -> bool:
    """Read the extension with which OpenSSL's older templates mark a client certificate."""
    try:
        extension = certificate.extensions.get_extension_for_oid(_NETSCAPE_TYPE)
        return "ssl_server" not in NetscapeCertificateType.load(extension.value.public_bytes()).native
    except (x509.ExtensionNotFound, ValueError):
        return False
