"""Certificates with any purpose and chain, which trustme does not make, and a TLS server that sends them."""

from __future__ import annotations

import socket
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import cache
from ipaddress import ip_address

import trio
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID
from OpenSSL import SSL

from kafkaupgrade.facts.endpoints import is_address
from kafkaupgrade.rollout.cluster.tls_offers import TlsOffer, read_offer

HOST = "localhost"
Key = rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey

FOR_SERVERS = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])
FOR_CLIENTS = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH])
FOR_BOTH = x509.ExtendedKeyUsage([*FOR_SERVERS, *FOR_CLIENTS])
FOR_ANYTHING = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.ANY_EXTENDED_KEY_USAGE])
_KEY_USAGES = (
    "digital_signature content_commitment key_encipherment data_encipherment key_agreement key_cert_sign crl_sign "
    "encipher_only decipher_only"
)


def build_key_usage(*names: str) -> x509.KeyUsage:
    return x509.KeyUsage(**{name: name in names for name in _KEY_USAGES.split()})


@cache
def get_server_key() -> Key:
    """Return an RSA key, since only that suits each key exchange."""
    return rsa.generate_private_key(public_exponent=65537, key_size=2048)


@dataclass(frozen=True)
class Identity:
    """A key and its certificate."""

    key: Key
    certificate: x509.Certificate


def issue_authority(
    name: str,
    issuer: Identity | None = None,
    *extensions: x509.ExtensionType,
    key: Key | None = None,
    days_left: int = 30,
) -> Identity:
    """Return a CA, which is a root unless it has an issuer."""
    own_extensions = [x509.BasicConstraints(ca=True, path_length=None), build_key_usage("key_cert_sign")]
    key = key or ec.generate_private_key(ec.SECP256R1())
    return _issue(name, key, issuer, [*own_extensions, *extensions], days_left)


def issue_server(issuer: Identity | None, *extensions: x509.ExtensionType, hosts: Iterable[str] = (HOST,)) -> Identity:
    """Return a server's certificate, with no further extension that restricts it."""
    names = x509.SubjectAlternativeName(
        x509.IPAddress(ip_address(host)) if is_address(host) else x509.DNSName(host) for host in hosts
    )
    return _issue(HOST, get_server_key(), issuer, [names, *extensions], days_left=30)


def _issue(
    name: str, key: Key, issuer: Identity | None, extensions: Sequence[x509.ExtensionType], days_left: int
) -> Identity:
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    signing_key = key if issuer is None else issuer.key
    now = datetime.now(UTC)
    builder = x509.CertificateBuilder(
        issuer_name=subject if issuer is None else issuer.certificate.subject,
        subject_name=subject,
        public_key=key.public_key(),
        serial_number=x509.random_serial_number(),
        not_valid_before=now - timedelta(days=30),
        not_valid_after=now + timedelta(days=days_left),
    )
    identifiers = [
        x509.SubjectKeyIdentifier.from_public_key(key.public_key()),
        x509.AuthorityKeyIdentifier.from_issuer_public_key(signing_key.public_key()),
    ]
    for extension in (*extensions, *identifiers):
        builder = builder.add_extension(extension, critical=isinstance(extension, x509.BasicConstraints))
    return Identity(key, builder.sign(signing_key, SHA256()))


def build_context(chain: Sequence[Identity], version: int = SSL.TLS1_3_VERSION) -> SSL.Context:
    """Return the context of a server that sends exactly this chain, whose first certificate is its own."""
    own, *others = chain
    context = SSL.Context(SSL.TLS_SERVER_METHOD)
    context.set_max_proto_version(version)
    context.use_certificate(own.certificate)
    context.use_privatekey(own.key)
    for other in others:
        context.add_extra_chain_cert(other.certificate)
    return context


def accept_handshake(context: SSL.Context, connection: socket.socket) -> None:
    """Take the server's part in one handshake, whatever its result, and close the connection."""
    with connection, suppress(SSL.Error):
        session = SSL.Connection(context, connection)
        session.set_accept_state()
        session.do_handshake()


async def read_offer_of(context: SSL.Context, host: str = HOST) -> TlsOffer:
    """Return what a probe sees of a server with this context."""
    client, server = socket.socketpair()
    async with trio.open_nursery() as nursery, trio.SocketStream(trio.socket.from_stdlib_socket(client)) as stream:
        nursery.start_soon(trio.to_thread.run_sync, accept_handshake, context, server)
        return await read_offer(stream, host)
