"""L2: what a client has to do before its requests count. Nothing gets to the controller without it."""

from __future__ import annotations

import pytest
import trio
import trio.testing

from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    SaslAuthenticateRequest,
    SaslAuthenticateResponse,
    SaslHandshakeRequest,
    SaslHandshakeResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.classes import class_of
from kafkaproto.protocol.releases import release_facts
from kafkaproto.schema.model import MessageKind
from mockcontroller.listener.server import Server
from mockcontroller.security.listener_security import ListenerSecurity
from tests.unit.listener.inputs import SCHEMA_SET, frame
from tests.unit.listener.stand_ins import API_VERSIONS_99, CONTROLLER, answers, client_of, unregisters
from tests.unit.listener.witness import Witness

PASSWORD = "secret-of-alice-17d0"
GOOD = b"\0alice\0" + PASSWORD.encode()
BAD = b"\0alice\0wrong"


def server_of(controller: Witness, **settings: str) -> Server:
    """A server that wants a login."""
    given = {"sasl.enabled.mechanisms": "PLAIN", **{name.replace("_", "."): settings[name] for name in settings}}
    listener = CONTROLLER._replace(protocol="SASL_PLAINTEXT", settings=given)
    return Server(controller, access={"CONTROLLER": ListenerSecurity(listener, {"alice": PASSWORD})})


def asked(body: Message, version: int) -> bytes:
    return SCHEMA_SET.encode_request(body, version, correlation_id=7, client_id="x")


def handshake(version: int = 1) -> bytes:
    return asked(SaslHandshakeRequest(mechanism="PLAIN"), version)


def authenticate(data: bytes) -> bytes:
    return asked(SaslAuthenticateRequest(auth_bytes=data), 2)


VERSIONS = asked(ApiVersionsRequest(client_software_name="x", client_software_version="1"), 3)
HANDSHAKE_ANSWER = SCHEMA_SET.encode_response(SaslHandshakeResponse(mechanisms=["PLAIN"]), 1, correlation_id=7)


def authenticated(**fields: object) -> bytes:
    return SCHEMA_SET.encode_response(SaslAuthenticateResponse(**fields), 2, correlation_id=7)  # type: ignore[arg-type]


async def test_no_api_in_any_version_gets_to_the_controller(autojump_clock: trio.testing.MockClock) -> None:
    """Nor does a request that comes right behind one of the login."""
    del autojump_clock
    controller = Witness()
    server = server_of(controller)
    tried = 0
    for key, api in release_facts("4.4").apis.items():
        request = SCHEMA_SET.definitions.by_key(MessageKind.REQUEST, key)
        for version in range(max(api.max, 0) + 1):
            data = asked(class_of(request)(), version) if version in request.valid_versions else b""
            befores = [b"", handshake()]
            if version == api.max:
                befores += [VERSIONS, handshake() + authenticate(BAD), handshake(0) + frame(BAD)]
            for before in befores:
                async with client_of(server) as client:
                    await client.send(before + data + unregisters(1))
                    await client.receive_rest()
                tried += 1
    assert tried > 800
    assert controller.handled == []


async def test_a_login_and_what_comes_right_behind_it() -> None:
    controller = Witness()
    async with client_of(server_of(controller)) as client:
        for data, answer in (
            (API_VERSIONS_99, bytes.fromhex("0000001000000009002300000001001200000005")),
            (VERSIONS, SCHEMA_SET.encode_response(ApiVersionsResponse(), 3, correlation_id=7)),
            (handshake(), HANDSHAKE_ANSWER),
            (authenticate(GOOD) + unregisters(1, 2), authenticated() + answers(1, 2)),
            (unregisters(3), answers(3)),
        ):
            await client.send(data)
            assert await client.receive_exactly(len(answer)) == answer
    assert controller.principals == ["User:ANONYMOUS", *["User:alice"] * 3]


@pytest.mark.parametrize("size", [None, 1])
async def test_a_login_of_version_0_in_any_pieces(size: int | None) -> None:
    controller = Witness()
    async with client_of(server_of(controller)) as client:
        await client.send(handshake(0) + frame(GOOD) + unregisters(1), size=size)
        expected = HANDSHAKE_ANSWER + frame(b"") + answers(1)
        assert await client.receive_exactly(len(expected)) == expected
    assert controller.principals == ["User:alice"]


async def test_each_wrong_password_is_answered_after_the_same_time(autojump_clock: trio.testing.MockClock) -> None:
    del autojump_clock
    server = server_of(Witness(), connection_failed_authentication_delay_ms="250")
    times = []

    async def fail() -> None:
        async with client_of(server) as client:
            start = trio.current_time()
            await client.send(handshake() + authenticate(BAD))
            told = authenticated(error_code=58, error_message="the user name or password is invalid")
            assert await client.receive_exactly(len(HANDSHAKE_ANSWER + told)) == HANDSHAKE_ANSWER + told
            times.append(trio.current_time() - start)
            assert await client.receive_rest() == b""

    async with trio.open_nursery() as nursery:
        for _ in range(50):
            nursery.start_soon(fail)
    assert times == [pytest.approx(0.25)] * 50


@pytest.mark.parametrize(
    ("data", "line"),
    [
        (unregisters(1), "it sent UNREGISTER_CONTROLLER (94) before authenticating"),
        (VERSIONS + VERSIONS, "it sent ApiVersions twice before authenticating"),
        (handshake() + authenticate(BAD), "its PLAIN authentication failed: 'alice' sent an invalid password"),
        (handshake() + VERSIONS, "API_VERSIONS (18) arrived during authentication"),
        (bytes.fromhex("1603010200010001fc0303"), "it looks like TLS (a ClientHello), and this listener is plaintext"),
        ((524_289).to_bytes(4, "big"), "frame length 524289 is over the limit of 524288 bytes"),
        (b"\0", "the TLS handshake or authentication took more than 10 s"),
        (handshake()[:-1], "the TLS handshake or authentication took more than 10 s"),
    ],
)
async def test_one_line_says_why_a_client_may_not_come_in(
    data: bytes, line: str, caplog: pytest.LogCaptureFixture, autojump_clock: trio.testing.MockClock
) -> None:
    del autojump_clock
    async with client_of(server_of(Witness())) as client:
        await client.send(data)
        await client.receive_rest()
        await client.stream.send_eof()
        await client.ended.wait()
    (found,) = (record.getMessage() for record in caplog.records)
    assert found.startswith("client:1: closed: ")
    assert found.endswith(line)
    assert PASSWORD not in caplog.text


async def test_a_session_that_ends(autojump_clock: trio.testing.MockClock, caplog: pytest.LogCaptureFixture) -> None:
    controller = Witness()
    async with client_of(server_of(controller, connections_max_reauth_ms="3000")) as client:

        async def ask(data: bytes, answer: bytes) -> None:
            await client.send(data)
            assert await client.receive_exactly(len(answer)) == answer

        await ask(handshake() + authenticate(GOOD), HANDSHAKE_ANSWER + authenticated(session_lifetime_ms=3000))
        await trio.sleep(2.9)
        await ask(unregisters(1), answers(1))
        # Late, but still in time to log in again.
        await trio.sleep(0.2)
        await ask(handshake() + authenticate(GOOD), HANDSHAKE_ANSWER + authenticated(session_lifetime_ms=3000))
        await ask(unregisters(2), answers(2))
        await trio.sleep(3.1)
        await client.send(unregisters(3))
        assert await client.receive_rest() == b""
    assert controller.handled == [1, 2]
    assert [one.getMessage() for one in caplog.records] == [
        "client:1: closed: the session of User:alice expired without re-authentication"
    ]


async def test_who_fails_to_log_in_again_is_out(autojump_clock: trio.testing.MockClock) -> None:
    del autojump_clock
    controller = Witness()
    async with client_of(server_of(controller, connections_max_reauth_ms="3000")) as client:
        await client.send(handshake() + authenticate(GOOD) + handshake() + authenticate(BAD) + unregisters(1))
        answer = await client.receive_rest()
    refusal = authenticated(error_code=58, error_message="the user name or password is invalid")
    assert answer == HANDSHAKE_ANSWER + authenticated(session_lifetime_ms=3000) + HANDSHAKE_ANSWER + refusal
    assert controller.handled == []
