"""Follows a server's certificate through the others that it sends, in any order and without a trust store.

An intermediate CA and a cross-signed root look alike: each has a certificate from another CA. Only a self-issued
certificate shows that a CA is a root.

So dropping a root that was sent only in its cross-signed form stops a run, if that root issued the server's certificate
itself.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import TypeVar

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm

_Extension = TypeVar("_Extension", bound=x509.ExtensionType)


def find_extension(certificate: x509.Certificate, kind: type[_Extension]) -> _Extension | None:
    """Return the value of an extension, if the certificate has it."""
    return next((extension.value for extension in certificate.extensions if isinstance(extension.value, kind)), None)


def is_root(certificate: x509.Certificate) -> bool:
    """Return whether a certificate is self-issued. A client uses its own copy of such a one."""
    return _normalize(certificate.subject) == _normalize(certificate.issuer)


def list_issuers(
    certificate: x509.Certificate, chain: Sequence[x509.Certificate], now: datetime
) -> list[x509.Certificate]:
    """Return the certificates of its issuer that a client can use. A cross-signed issuer may have several."""
    current = [other for other in chain if other.not_valid_before_utc <= now <= other.not_valid_after_utc]
    return [other for other in current if _has_issued(other, certificate)]


def list_anchors(certificate: x509.Certificate, chain: Sequence[x509.Certificate], now: datetime) -> list[str]:
    """Return the names of the CAs to which the chain leads. A client must trust one of them."""
    reached = [certificate]
    # The list grows while it is read. Two CAs may have signed each other, so none is added twice.
    for link in reached:
        reached += [issuer for issuer in list_issuers(link, chain, now) if issuer not in reached]
    return sorted({link.issuer.rfc4514_string() for link in reached})


def _has_issued(issuer: x509.Certificate, certificate: x509.Certificate) -> bool:
    """Check the key too, since a renewed CA usually keeps its name."""
    if _normalize(issuer.subject) != _normalize(certificate.issuer):
        return False
    try:
        certificate.verify_directly_issued_by(issuer)
    except InvalidSignature:
        return False
    except (ValueError, TypeError, UnsupportedAlgorithm):
        # The library verifies no outdated algorithm, no key of another type, and no name in another encoding.
        return _may_have_key(issuer, certificate)
    return True


def _may_have_key(issuer: x509.Certificate, certificate: x509.Certificate) -> bool:
    offered = find_extension(issuer, x509.SubjectKeyIdentifier)
    wanted = find_extension(certificate, x509.AuthorityKeyIdentifier)
    return offered is None or wanted is None or wanted.key_identifier in (None, offered.key_identifier)


def _normalize(name: x509.Name) -> list[str]:
    """Ignore case and repeated spaces, as clients do (RFC 5280, 7.1)."""
    return name.rfc4514_string().casefold().split()
