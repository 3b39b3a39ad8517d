"""L2: TLS at a listener: who is let in, as whom, and what the others and the log are told."""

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
from tests.unit.listener.stand_ins import CONTROLLER, Client, answers, client_of, unregisters
from tests.unit.listener.witness import Witness

ALERT = bytes.fromhex("15 03 03 00 02 02 50")


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return Certificates(tmp_path_factory.mktemp("certificates"), trustme.CA())


@pytest.fixture(scope="module")
def strangers(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return Certificates(tmp_path_factory.mktemp("strangers"), trustme.CA())


def server_of(controller: Witness, certificates: Certificates, **settings: str) -> Server:
    given = certificates.key("localhost") | certificates.trust()
    given |= {name.replace("_", "."): value for name, value in settings.items()}
    return Server(
        controller, access={"CONTROLLER": ListenerSecurity(CONTROLLER._replace(protocol="SSL", settings=given))}
    )


def secured(client: Client, settings: dict[str, str]) -> trio.SSLStream[trio.abc.Stream]:
    context = ssl_context(settings, server_side=False)
    return trio.SSLStream(client.stream, context, server_hostname="localhost", https_compatible=True)


async def test_requests_in_tls(certificates: Certificates) -> None:
    controller = Witness()
    async with client_of(server_of(controller, certificates)) as client:
        async with secured(client, certificates.trust()) as stream:
            await stream.send_all(unregisters(1, 2))
            assert await stream.receive_some() == answers(1, 2)
        await client.ended.wait()
    assert controller.principals == ["User:ANONYMOUS"] * 2


async def test_a_client_is_who_its_certificate_names(certificates: Certificates) -> None:
    controller = Witness()
    rules = {"ssl_client_auth": "required", "ssl_principal_mapping_rules": "RULE:^OU=Testing cert.*$/tester/"}
    settings = certificates.trust() | certificates.key("alice")
    async with (
        client_of(server_of(controller, certificates, **rules)) as client,
        secured(client, settings) as stream,
    ):
        await stream.send_all(unregisters(1))
        assert await stream.receive_some() == answers(1)
    assert controller.principals == ["User:tester"]


async def test_a_client_without_tls_is_told_so_as_by_a_real_node(
    certificates: Certificates, caplog: pytest.LogCaptureFixture
) -> None:
    for data in (unregisters(1), b"GET / HTTP/1.1\r\n\r\n"):
        caplog.clear()
        async with client_of(server_of(Witness(), certificates)) as client:
            await client.send(data)
            assert await client.receive_rest() == ALERT
            await client.stream.send_eof()
            await client.ended.wait()
        lines = ["client:1: closed: it does not use TLS, which this listener requires"]
        assert [one.getMessage() for one in caplog.records] == lines


def expired(certificates: Certificates) -> trustme.LeafCert:
    past = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
    return certificates.authority.issue_cert("alice", not_after=past)


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
@pytest.mark.parametrize(
    ("who", "told", "line"),
    [
        ("nobody", "", "it has no certificate, and this listener requires one (ssl.client.auth)"),
        ("stranger", "UNKNOWN_CA", "its certificate is rejected: unable to get local issuer certificate"),
        ("expired", "CERTIFICATE_EXPIRED", "its certificate is rejected: certificate has expired"),
    ],
)
async def test_a_refused_certificate(
    who: str,
    told: str,
    line: str,
    version: ssl.TLSVersion,
    certificates: Certificates,
    strangers: Certificates,
    caplog: pytest.LogCaptureFixture,
) -> None:
    """The client hears of it, so that it doesn't try again for a minute."""
    controller = Witness()
    context = ssl_context(certificates.trust(), server_side=False)
    context.maximum_version = version
    if who == "stranger":
        strangers.authority.issue_cert("alice").configure_cert(context)
    if who == "expired":
        expired(certificates).configure_cert(context)
    async with client_of(server_of(controller, certificates, ssl_client_auth="required")) as client:
        stream = trio.SSLStream(client.stream, context, server_hostname="localhost", https_compatible=True)
        with pytest.raises(trio.BrokenResourceError) as refused:  # noqa: PT012 - with TLS 1.3 it is the second one
            await stream.send_all(unregisters(1))
            await stream.receive_some()
        assert isinstance(refused.value.__cause__, ssl.SSLError)
        assert told in str(refused.value.__cause__.reason)
        await client.stream.send_eof()
        await client.ended.wait()
    assert [one.getMessage() for one in caplog.records] == [f"client:1: closed: {line}"]
    assert controller.handled == []


@pytest.mark.parametrize(
    ("says_why", "line"),
    [
        (True, "it doesn't trust the authority of this listener's certificate"),
        (False, "it disconnected during the TLS handshake; it may not trust this listener's certificate"),
    ],
)
async def test_a_client_that_does_not_trust_the_listener(
    says_why: bool, line: str, certificates: Certificates, strangers: Certificates, caplog: pytest.LogCaptureFixture
) -> None:
    async with client_of(server_of(Witness(), certificates)) as client:
        stream = secured(client, strangers.trust())
        with pytest.raises(trio.BrokenResourceError):
            await stream.do_handshake()
        if says_why:
            await client.stream.send_all(stream._outgoing.read())
        await client.stream.aclose()
        await client.ended.wait()
    assert [one.getMessage() for one in caplog.records] == [f"client:1: closed: {line}"]


async def test_whoever_only_tries_the_port_is_not_worth_a_line(
    certificates: Certificates, caplog: pytest.LogCaptureFixture
) -> None:
    async with client_of(server_of(Witness(), certificates)) as client:
        await client.stream.aclose()
        await client.ended.wait()
    assert caplog.records == []


async def test_one_handshake_at_each_turn_of_the_event_loop(certificates: Certificates) -> None:
    """So that clients that are connected don't wait until the handshakes of all others are over."""
    context = ssl_context(certificates.key("localhost"), server_side=True)
    turns = list[int]()
    turn = 0

    class Spy:
        def __init__(self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO, **options: Any) -> None:
            self._incoming = incoming
            self._made = context.wrap_bio(incoming, outgoing, **options)

        def do_handshake(self) -> None:
            if self._incoming.pending:
                turns.append(turn)
            self._made.do_handshake()

        def __getattr__(self, name: str) -> Any:
            return getattr(self._made, name)

    async def begin(nursery: trio.Nursery) -> None:
        client, server = trio.testing.memory_stream_pair()
        await client.send_all(HELLO)
        nursery.start_soon(with_tls, server, cast("ssl.SSLContext", SimpleNamespace(wrap_bio=Spy)))

    async with trio.open_nursery() as nursery:
        for _ in range(5):
            await begin(nursery)
        while len(turns) < 5:
            await trio.lowlevel.checkpoint()
            turn += 1
        nursery.cancel_scope.cancel()
    # This task has its turn before or after the others, so the handshakes of two turns may have the same number.
    assert max(map(turns.count, turns)) <= 2, turns
