"""Reads and judges what a TLS listener shows before a client presents anything: its chain, and the CAs it trusts.

This uses pyOpenSSL. Python's ``ssl`` shows no CAs, nor the certificate of a TLS 1.2 server that rejects the client.
"""

from __future__ import annotations

import warnings
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime
from fnmatch import fnmatchcase
from typing import NamedTuple, TypedDict

import trio
from cryptography import x509
from OpenSSL import SSL, crypto

from kafkaproto.protocol.address_spelling import normalize_host
from kafkaupgrade.facts.endpoints import is_address
from kafkaupgrade.rollout.cluster.certificate_chains import is_root, list_anchors, list_issuers
from kafkaupgrade.rollout.cluster.certificate_purposes import find_rejections

CIPHERS = "DEFAULT:@SECLEVEL=1"
"""OpenSSL's defaults are stricter than Java's."""
_CHUNK_BYTES = 65_536
_SIGNING_CIPHERS = ("TLS_", "ECDHE-", "DHE-")
"""How OpenSSL's names begin for the cipher suites of TLS 1.3, and for the earlier ones in which the server signs."""
_PARSING_ERRORS = (ValueError, x509.DuplicateExtension, x509.InvalidVersion, x509.UnsupportedGeneralNameType)


class TlsOffer(NamedTuple):
    """What a server has shown in its handshake."""

    certificate: x509.Certificate
    names: list[str]
    """The hosts of that certificate."""
    issuer: str
    authorities: list[str]
    """The CAs whose client certificates it asks for. A server need not list any."""
    chain: Sequence[x509.Certificate] = ()
    """The certificates that it has sent after its own."""
    is_signing: bool = True
    """Whether it signs the handshake with its key, as opposed to decrypting a secret with it."""


class CertificateTraits(TypedDict):
    """What decides, besides names and dates, which clients can verify a server. State files store this as it is."""

    rejections: dict[str, str]
    """Why each TLS library rejects the certificate's purpose, by the library's name."""
    sends_issuer: bool
    has_intermediate: bool
    """Whether it sends its issuer, and nothing shows that to be a root."""
    anchors: list[str]
    """The CAs to which its chain leads."""


async def read_offer(stream: trio.abc.Stream, host: str) -> TlsOffer:
    """Begin a handshake, after which the stream is of no use. Raises ``OSError``."""
    context = SSL.Context(SSL.TLS_CLIENT_METHOD)
    context.set_cipher_list(CIPHERS.encode())
    session = SSL.Connection(context)
    session.set_connect_state()
    if not is_address(host):
        # A router may choose the listener by this name.
        session.set_tlsext_host_name(host.encode())
    # A server that rejects this client has made its offer by then.
    with suppress(SSL.Error, trio.BrokenResourceError):
        await _shake_hands(session, stream)
    try:
        certificate = session.get_peer_certificate(as_cryptography=True)
        if certificate is None:
            raise OSError("it has shown no TLS certificate")
        offer = describe_offer(certificate, _list_authorities(session))
        cipher = session.get_cipher_name()
        is_signing = cipher is None or cipher.startswith(_SIGNING_CIPHERS)
        return offer._replace(chain=_read_chain(session), is_signing=is_signing)
    except _PARSING_ERRORS:
        raise OSError("its certificate cannot be parsed") from None


async def _shake_hands(session: SSL.Connection, stream: trio.abc.Stream) -> None:
    while True:
        with suppress(SSL.WantReadError):
            session.do_handshake()
            return
        with suppress(SSL.WantReadError):
            await stream.send_all(session.bio_read(_CHUNK_BYTES))
        data = await stream.receive_some(_CHUNK_BYTES)
        if not data:
            return
        session.bio_write(bytes(data))


def _read_chain(session: SSL.Connection) -> list[x509.Certificate]:
    """Leave out a certificate that cannot be parsed, since clients may not need it."""
    sent = session.get_peer_cert_chain() or []
    chain = []
    for other in sent[1:]:
        # Some public roots have the serial number 0, of which the library warns.
        with suppress(*_PARSING_ERRORS), warnings.catch_warnings(action="ignore"):
            certificate = other.to_cryptography()
            # These are parsed at their first use.
            _ = certificate.subject, certificate.issuer, certificate.extensions
            chain.append(certificate)
    return chain


def _list_authorities(session: SSL.Connection) -> list[str]:
    try:
        return [name.rfc4514_string() for name in session.get_client_ca_list(as_cryptography=True)]
    except (TypeError, ValueError):
        # An older pyOpenSSL lacks that argument, and one invalid name must not hide the others.
        return list(map(_format_name, session.get_client_ca_list()))


def _format_name(name: crypto.X509Name) -> str:
    """Spell a valid name as in a list without an invalid one, since two lists are compared."""
    # An older cryptography lacks this method.
    with suppress(AttributeError, ValueError):
        return x509.Name.from_bytes(name.der()).rfc4514_string()
    parts = map(b"=".join, reversed(name.get_components()))
    return b",".join(parts).decode(errors="backslashreplace")


def describe_offer(certificate: x509.Certificate, authorities: list[str]) -> TlsOffer:
    """Return the offer of a server with this certificate."""
    return TlsOffer(certificate, _list_names(certificate), certificate.issuer.rfc4514_string(), sorted(authorities))


def describe_traits(offer: TlsOffer, now: datetime) -> CertificateTraits:
    """Return the traits of the server's certificate at this time."""
    issuers = list_issuers(offer.certificate, offer.chain, now)
    intermediates = [] if any(map(is_root, issuers)) else issuers
    return CertificateTraits(
        rejections=find_rejections(offer.certificate, intermediates, is_signing=offer.is_signing),
        sends_issuer=bool(issuers),
        has_intermediate=bool(intermediates),
        anchors=list_anchors(offer.certificate, offer.chain, now),
    )


def find_name_defect(offer: TlsOffer, host: str) -> str | None:
    """Return why Kafka's Java client would not take the certificate for this host."""
    if any(_matches(name, normalize_host(host)) for name in offer.names):
        return None
    return f"its certificate is for {', '.join(offer.names[:5]) or 'no host'}, not for {host}"


def find_date_defect(offer: TlsOffer, now: datetime) -> str | None:
    """Return why the certificate is not valid at this time."""
    certificate = offer.certificate
    if now > certificate.not_valid_after_utc:
        return f"its certificate expired at {certificate.not_valid_after_utc:%F %R} UTC"
    if now < certificate.not_valid_before_utc:
        return f"its certificate is not valid before {certificate.not_valid_before_utc:%F %R} UTC"
    return None


def _list_names(certificate: x509.Certificate) -> list[str]:
    """Return the hosts of a certificate. Its common name counts only if it has no DNS name, and never as an address."""
    try:
        alternatives = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        alternatives = x509.SubjectAlternativeName([])
    common_names = [str(name.value) for name in certificate.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)]
    host_names = alternatives.get_values_for_type(x509.DNSName) or common_names
    addresses = map(str, alternatives.get_values_for_type(x509.IPAddress))
    return [*(name for name in host_names if not is_address(name)), *addresses]


def _matches(name: str, host: str) -> bool:
    """Match label by label, since a wildcard stands for no dot."""
    if is_address(host):
        return normalize_host(name) == host
    patterns, labels = normalize_host(name).split("."), host.split(".")
    return len(patterns) == len(labels) and all(map(fnmatchcase, labels, patterns))
