"""Tests TLS at a listener: which clients are accepted, their principals, and how rejections are reported.

`build_requests` builds an UnregisterController for each given correlation id. This covers L2 in
docs/dev/requirements.md.
"""

from __future__ import annotations

import datetime
import ssl

import pytest
import trio
import trio.testing
import trustme
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from kafkaproto.security.stores import ssl_context
from mockcontroller.listener.server import Server
from mockcontroller.security.listener_security import ListenerSecurity
from tests.mock.listener.clients import CONTROLLER, PEER_NAME, Client, open_client
from tests.mock.listener.frames import build_requests, build_responses
from tests.mock.listener.stand_ins import PrincipalRecorder
from tests.support.certificates import Certificates

pytestmark = pytest.mark.debian


# An alert record of TLS 1.2 with two bytes: fatal, internal_error.
INTERNAL_ERROR_ALERT = bytes.fromhex("15 03 03 00 02 02 50")


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return Certificates(tmp_path_factory.mktemp("certificates"), trustme.CA())


@pytest.fixture(scope="module")
def other_authority(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return Certificates(tmp_path_factory.mktemp("other_authority"), trustme.CA())


@pytest.fixture(params=[ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3], ids=["TLS 1.2", "TLS 1.3"])
def client_context(request: pytest.FixtureRequest, certificates: Certificates) -> ssl.SSLContext:
    """The context of a client that trusts the listener and has no certificate yet."""
    context = ssl_context(certificates.write_trust_store(), server_side=False)
    context.maximum_version = request.param
    return context


def build_server(controller: PrincipalRecorder, certificates: Certificates, **settings: str) -> Server:
    """Build a server that requires TLS. An underscore in a setting's name stands for a dot."""
    properties = certificates.write_key_store("localhost") | certificates.write_trust_store()
    properties |= {name.replace("_", "."): value for name, value in settings.items()}
    listener = CONTROLLER._replace(protocol="SSL", settings=properties)
    return Server(controller, access={"CONTROLLER": ListenerSecurity(listener)})


def wrap_in_tls(client: Client, settings: dict[str, str]) -> trio.SSLStream[trio.abc.Stream]:
    context = ssl_context(settings, server_side=False)
    return trio.SSLStream(client.stream, context, server_hostname="localhost", https_compatible=True)


async def connect_and_expect_alert(context: ssl.SSLContext, certificates: Certificates) -> str:
    """Check that a listener that requires certificates rejects the client, and return the name of its TLS alert.

    Without the alert, the client would retry for a minute.
    """
    controller = PrincipalRecorder()
    async with open_client(build_server(controller, certificates, ssl_client_auth="required")) as client:
        stream = trio.SSLStream(client.stream, context, server_hostname="localhost", https_compatible=True)
        with pytest.raises(trio.BrokenResourceError) as raised:  # noqa: PT012 - TLS 1.3 fails only on receiving
            await stream.send_all(build_requests(1))
            await stream.receive_some()
        assert isinstance(raised.value.__cause__, ssl.SSLError)
        await client.stream.send_eof()
        await client.ended.wait()
    assert controller.handled == []
    return str(raised.value.__cause__.reason)


async def test_client_without_a_certificate_is_anonymous(certificates: Certificates) -> None:
    controller = PrincipalRecorder()
    async with open_client(build_server(controller, certificates)) as client:
        async with wrap_in_tls(client, certificates.write_trust_store()) as stream:
            await stream.send_all(build_requests(1, 2))
            assert await stream.receive_some() == build_responses(1, 2)
        await client.ended.wait()
    assert controller.principals == ["User:ANONYMOUS"] * 2


async def test_principal_is_mapped_from_the_client_certificate(certificates: Certificates) -> None:
    """The subject of every certificate that trustme issues has the unit "Testing cert", with a random suffix."""
    controller = PrincipalRecorder()
    rules = {"ssl_client_auth": "required", "ssl_principal_mapping_rules": "RULE:^OU=Testing cert.*$/tester/"}
    settings = certificates.write_trust_store() | certificates.write_key_store("alice")
    async with (
        open_client(build_server(controller, certificates, **rules)) as client,
        wrap_in_tls(client, settings) as stream,
    ):
        await stream.send_all(build_requests(1))
        assert await stream.receive_some() == build_responses(1)
    assert controller.principals == ["User:tester"]


@pytest.mark.parametrize("data", [build_requests(1), b"GET / HTTP/1.1\r\n\r\n"], ids=["Kafka", "HTTP"])
async def test_plaintext_client_gets_the_alert_of_a_real_node(
    data: bytes, certificates: Certificates, caplog: pytest.LogCaptureFixture
) -> None:
    async with open_client(build_server(PrincipalRecorder(), certificates)) as client:
        await client.send(data)
        assert await client.receive_rest() == INTERNAL_ERROR_ALERT
        await client.stream.send_eof()
        await client.ended.wait()
    assert caplog.messages == [f"{PEER_NAME}: closed: it does not use TLS, which this listener requires"]


async def test_missing_certificate_is_rejected(client_context, certificates, caplog) -> None:
    await connect_and_expect_alert(client_context, certificates)
    reason = "it has no certificate, and this listener requires one (ssl.client.auth)"
    assert caplog.messages == [f"{PEER_NAME}: closed: {reason}"]


async def test_untrusted_certificate_is_rejected(client_context, certificates, other_authority, caplog) -> None:
    other_authority.authority.issue_cert("alice").configure_cert(client_context)
    assert "UNKNOWN_CA" in await connect_and_expect_alert(client_context, certificates)
    assert caplog.messages == [
        f"{PEER_NAME}: closed: its certificate is rejected: unable to get local issuer certificate"
    ]


async def test_expired_certificate_is_rejected(client_context, certificates, caplog) -> None:
    past = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
    certificates.authority.issue_cert("alice", not_after=past).configure_cert(client_context)
    assert "CERTIFICATE_EXPIRED" in await connect_and_expect_alert(client_context, certificates)
    (message,) = caplog.messages
    assert message.startswith(f"{PEER_NAME}: closed: its certificate is rejected: certificate has expired; renew it")


def issue_bare_certificate(certificates, client_context, *, subject=None, key_size=2048):
    """Give the client a certificate, by default with the subject of its CA, and return it as PEM.

    Like a version 1 certificate, it has no extensions, so only the name identifies its issuer.
    """
    authority = x509.load_pem_x509_certificate(certificates.authority.cert_pem.bytes())
    authority_key = serialization.load_pem_private_key(certificates.authority.private_key_pem.bytes(), password=None)
    key = rsa.generate_private_key(public_exponent=65537, key_size=key_size)
    builder = x509.CertificateBuilder(
        issuer_name=authority.subject,
        subject_name=authority.subject if subject is None else x509.Name.from_rfc4514_string(subject),
        public_key=key.public_key(),
        serial_number=x509.random_serial_number(),
        not_valid_before=authority.not_valid_before_utc,
        not_valid_after=authority.not_valid_after_utc,
    )
    pem = serialization.Encoding.PEM
    certificate = builder.sign(authority_key, hashes.SHA256()).public_bytes(pem)
    private_key = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    path = certificates.directory / "bare.pem"
    path.write_bytes(private_key + certificate)
    client_context.load_cert_chain(path)
    return certificate


@pytest.mark.extended
async def test_certificate_with_the_subject_of_its_ca_gets_a_remedy_that_works(tmp_path, caplog) -> None:
    certificates = Certificates(tmp_path, trustme.CA(key_type=trustme.KeyType.RSA))
    namesake = ssl_context(certificates.write_trust_store(), server_side=False)
    certificate = issue_bare_certificate(certificates, namesake)
    other_client = ssl_context(certificates.write_trust_store(), server_side=False)
    issue_bare_certificate(certificates, other_client, subject="CN=alice")

    await connect_and_expect_alert(namesake, certificates)
    (message,) = caplog.messages
    assert message.endswith("subject of its CA; add the client's certificate to the trust store, after the CA's")

    trust_store = tmp_path / "both.pem"
    trust_store.write_bytes(certificates.authority.cert_pem.bytes() + certificate)
    settings = {"ssl_client_auth": "required", "ssl_truststore_location": str(trust_store)}
    for context in (namesake, other_client):
        async with (
            open_client(build_server(PrincipalRecorder(), certificates, **settings)) as client,
            trio.SSLStream(client.stream, context, server_hostname="localhost", https_compatible=True) as stream,
        ):
            await stream.send_all(build_requests(1))
            assert await stream.receive_some() == build_responses(1)


async def test_certificate_with_a_short_key_gets_a_remedy(client_context, certificates, caplog) -> None:
    client_context.set_ciphers("DEFAULT:@SECLEVEL=0")
    issue_bare_certificate(certificates, client_context, subject="CN=alice", key_size=1024)
    await connect_and_expect_alert(client_context, certificates)
    (message,) = caplog.messages
    assert message.endswith("needs an RSA key of at least 2048 bits")


async def test_distrusting_client_that_sends_an_alert_is_logged(certificates, other_authority, caplog) -> None:
    async with open_client(build_server(PrincipalRecorder(), certificates)) as client:
        stream = wrap_in_tls(client, other_authority.write_trust_store())
        with pytest.raises(trio.BrokenResourceError):
            await stream.do_handshake()
        # Trio leaves the alert of a failed handshake unsent in its buffer.
        await client.stream.send_all(stream._outgoing.read())
        await client.stream.aclose()
        await client.ended.wait()
    reason = "it doesn't trust the authority of this listener's certificate"
    assert caplog.messages == [f"{PEER_NAME}: closed: {reason}"]


async def test_distrusting_client_that_just_disconnects_is_logged(certificates, other_authority, caplog) -> None:
    async with open_client(build_server(PrincipalRecorder(), certificates)) as client:
        stream = wrap_in_tls(client, other_authority.write_trust_store())
        with pytest.raises(trio.BrokenResourceError):
            await stream.do_handshake()
        await client.stream.aclose()
        await client.ended.wait()
    reason = "it disconnected during the TLS handshake; it may not trust this listener's certificate"
    assert caplog.messages == [f"{PEER_NAME}: closed: {reason}"]


async def test_port_probe_is_not_logged(certificates: Certificates, caplog: pytest.LogCaptureFixture) -> None:
    async with open_client(build_server(PrincipalRecorder(), certificates)) as client:
        await client.stream.aclose()
        await client.ended.wait()
    assert caplog.records == []
