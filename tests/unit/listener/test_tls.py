"""Tests TLS at a listener: which clients are accepted, their principals, and how rejections are reported (L2)."""

from __future__ import annotations

import datetime
import ssl
from types import SimpleNamespace
from typing import Any, cast

import pytest
import trio
import trio.testing
import trustme

from kafkaproto.security.stores import ssl_context
from mockcontroller.listener.server import Server
from mockcontroller.listener.tls import with_tls
from mockcontroller.security.listener_security import ListenerSecurity
from tests.certificates import Certificates
from tests.soak.handshakes import HELLO
from tests.unit.listener.stand_ins import CONTROLLER, Client, build_requests, build_responses, open_client
from tests.unit.listener.witness import PrincipalRecorder

# An alert record of TLS 1.2 with two bytes: fatal, internal_error.
INTERNAL_ERROR_ALERT = bytes.fromhex("15 03 03 00 02 02 50")


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return Certificates(tmp_path_factory.mktemp("certificates"), trustme.CA())


@pytest.fixture(scope="module")
def other_authority(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return Certificates(tmp_path_factory.mktemp("other_authority"), trustme.CA())


def build_server(controller: PrincipalRecorder, certificates: Certificates, **settings: str) -> Server:
    properties = certificates.write_key_store("localhost") | certificates.write_trust_store()
    properties |= {name.replace("_", "."): value for name, value in settings.items()}
    listener = CONTROLLER._replace(protocol="SSL", settings=properties)
    return Server(controller, access={"CONTROLLER": ListenerSecurity(listener)})


def wrap_in_tls(client: Client, settings: dict[str, str]) -> trio.SSLStream[trio.abc.Stream]:
    context = ssl_context(settings, server_side=False)
    return trio.SSLStream(client.stream, context, server_hostname="localhost", https_compatible=True)


async def test_client_without_a_certificate_is_anonymous(certificates: Certificates) -> None:
    controller = PrincipalRecorder()
    async with open_client(build_server(controller, certificates)) as client:
        async with wrap_in_tls(client, certificates.write_trust_store()) as stream:
            await stream.send_all(build_requests(1, 2))
            assert await stream.receive_some() == build_responses(1, 2)
        await client.ended.wait()
    assert controller.principals == ["User:ANONYMOUS"] * 2


async def test_principal_is_mapped_from_the_client_certificate(certificates: Certificates) -> None:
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
    assert caplog.messages == ["client:1: closed: it does not use TLS, which this listener requires"]


@pytest.fixture(params=[ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3], ids=["TLS 1.2", "TLS 1.3"])
def client_context(request: pytest.FixtureRequest, certificates: Certificates) -> ssl.SSLContext:
    """The context of a client that trusts the listener and has no certificate yet."""
    context = ssl_context(certificates.write_trust_store(), server_side=False)
    context.maximum_version = request.param
    return context


async def check_rejected(context: ssl.SSLContext, certificates: Certificates, *, alert: str = "") -> None:
    """Check that a listener that requires certificates rejects the client with an alert, by default of any kind.

    Without the alert, the client would retry for a minute.
    """
    controller = PrincipalRecorder()
    async with open_client(build_server(controller, certificates, ssl_client_auth="required")) as client:
        stream = trio.SSLStream(client.stream, context, server_hostname="localhost", https_compatible=True)
        with pytest.raises(trio.BrokenResourceError) as raised:  # noqa: PT012 - TLS 1.3 fails only on receiving
            await stream.send_all(build_requests(1))
            await stream.receive_some()
        assert isinstance(raised.value.__cause__, ssl.SSLError)
        assert alert in str(raised.value.__cause__.reason)
        await client.stream.send_eof()
        await client.ended.wait()
    assert controller.handled == []


async def test_missing_certificate_is_rejected(client_context, certificates, caplog) -> None:
    await check_rejected(client_context, certificates)
    reason = "it has no certificate, and this listener requires one (ssl.client.auth)"
    assert caplog.messages == [f"client:1: closed: {reason}"]


async def test_untrusted_certificate_is_rejected(client_context, certificates, other_authority, caplog) -> None:
    other_authority.authority.issue_cert("alice").configure_cert(client_context)
    await check_rejected(client_context, certificates, alert="UNKNOWN_CA")
    assert caplog.messages == ["client:1: closed: its certificate is rejected: unable to get local issuer certificate"]


async def test_expired_certificate_is_rejected(client_context, certificates, caplog) -> None:
    past = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
    certificates.authority.issue_cert("alice", not_after=past).configure_cert(client_context)
    await check_rejected(client_context, certificates, alert="CERTIFICATE_EXPIRED")
    assert caplog.messages == ["client:1: closed: its certificate is rejected: certificate has expired"]


@pytest.mark.parametrize(
    ("sends_alert", "line"),
    [
        (True, "it doesn't trust the authority of this listener's certificate"),
        (False, "it disconnected during the TLS handshake; it may not trust this listener's certificate"),
    ],
)
async def test_client_that_distrusts_the_listener_is_logged(
    sends_alert: bool,
    line: str,
    certificates: Certificates,
    other_authority: Certificates,
    caplog: pytest.LogCaptureFixture,
) -> None:
    async with open_client(build_server(PrincipalRecorder(), certificates)) as client:
        stream = wrap_in_tls(client, other_authority.write_trust_store())
        with pytest.raises(trio.BrokenResourceError):
            await stream.do_handshake()
        if sends_alert:
            # Trio leaves the alert of a failed handshake unsent in its buffer.
            await client.stream.send_all(stream._outgoing.read())
        await client.stream.aclose()
        await client.ended.wait()
    assert caplog.messages == [f"client:1: closed: {line}"]


async def test_port_probe_is_not_logged(certificates: Certificates, caplog: pytest.LogCaptureFixture) -> None:
    async with open_client(build_server(PrincipalRecorder(), certificates)) as client:
        await client.stream.aclose()
        await client.ended.wait()
    assert caplog.records == []


async def test_only_one_handshake_runs_per_turn_of_the_event_loop(certificates: Certificates) -> None:
    """Otherwise connected clients would wait for all pending handshakes."""
    context = ssl_context(certificates.write_key_store("localhost"), server_side=True)
    turns = list[int]()
    turn = 0

    class Spy:
        """An SSL object that records the turn in which it processes a ClientHello."""

        def __init__(self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO, **options: Any) -> None:
            self._incoming = incoming
            self._ssl_object = context.wrap_bio(incoming, outgoing, **options)

        def do_handshake(self) -> None:
            if self._incoming.pending:
                turns.append(turn)
            self._ssl_object.do_handshake()

        def __getattr__(self, name: str) -> Any:
            return getattr(self._ssl_object, name)

    async def start_handshake(nursery: trio.Nursery) -> None:
        client, server = trio.testing.memory_stream_pair()
        await client.send_all(HELLO)
        nursery.start_soon(with_tls, server, cast("ssl.SSLContext", SimpleNamespace(wrap_bio=Spy)))

    async with trio.open_nursery() as nursery:
        for _ in range(5):
            await start_handshake(nursery)
        while len(turns) < 5:
            await trio.lowlevel.checkpoint()
            turn += 1
        nursery.cancel_scope.cancel()
    # This task has its turn before or after the others, so the handshakes of two turns may have the same number.
    assert max(map(turns.count, turns)) <= 2, turns
