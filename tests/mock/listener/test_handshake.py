"""Tests SASL at a listener: no request reaches the controller before authentication.

`build_requests` builds an UnregisterController for each given correlation id. This covers L2 in
docs/dev/requirements.md.
"""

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
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import release_facts
from kafkaproto.schema.model import MessageKind
from mockcontroller.listener.server import Server
from mockcontroller.security.listener_security import ListenerSecurity
from tests.mock.listener.clients import CONTROLLER, PEER_NAME, Client, open_client
from tests.mock.listener.exchanges import API_VERSIONS_99, UNSUPPORTED_VERSION_RESPONSE
from tests.mock.listener.frames import build_frame, build_requests, build_responses
from tests.mock.listener.inputs import SCHEMA_SET
from tests.mock.listener.stand_ins import PrincipalRecorder

PASSWORD = "secret-of-alice-17d0"
VALID_TOKEN = b"\0alice\0" + PASSWORD.encode()
INVALID_TOKEN = b"\0alice\0wrong"
CORRELATION_ID = 7
MAX_UNAUTHENTICATED_FRAME = 524_288
"""The default of sasl.server.max.receive.size."""
DEFAULT_ADMISSION_TIMEOUT_S = 10
TIMEOUT_REASON = f"the TLS handshake or authentication took more than {DEFAULT_ADMISSION_TIMEOUT_S} s"
SESSION_LIFETIME_MS = 3000
SESSION_LIFETIME_S = SESSION_LIFETIME_MS / 1000

API_VERSIONS = SCHEMA_SET.encode_request(
    ApiVersionsRequest(client_software_name="x", client_software_version="1"),
    version=3,
    correlation_id=CORRELATION_ID,
    client_id="x",
)
HANDSHAKE_RESPONSE = SCHEMA_SET.encode_response(
    SaslHandshakeResponse(mechanisms=["PLAIN"]), version=1, correlation_id=CORRELATION_ID
)


def build_server(controller: PrincipalRecorder, **settings: str) -> Server:
    """Build a server that requires SASL PLAIN. An underscore in a setting's name stands for a dot."""
    properties = {"sasl.enabled.mechanisms": "PLAIN"}
    properties |= {name.replace("_", "."): value for name, value in settings.items()}
    listener = CONTROLLER._replace(protocol="SASL_PLAINTEXT", settings=properties)
    return Server(controller, access={"CONTROLLER": ListenerSecurity(listener, {"alice": PASSWORD})})


def encode_request(body: Message, version: int) -> bytes:
    return SCHEMA_SET.encode_request(body, version, correlation_id=CORRELATION_ID, client_id="x")


def encode_handshake(version: int = 1) -> bytes:
    return encode_request(SaslHandshakeRequest(mechanism="PLAIN"), version)


def encode_authenticate(data: bytes) -> bytes:
    return encode_request(SaslAuthenticateRequest(auth_bytes=data), version=2)


def encode_auth_response(**fields: object) -> bytes:
    return SCHEMA_SET.encode_response(SaslAuthenticateResponse(**fields), version=2, correlation_id=CORRELATION_ID)


def encode_auth_failure() -> bytes:
    return encode_auth_response(
        error_code=ErrorCode.SASL_AUTHENTICATION_FAILED, error_message="the user name or password is invalid"
    )


def build_unauthenticated_inputs() -> list[bytes]:
    """Build each version of each request, alone and after incomplete or failed authentications."""
    common_prefixes = [b"", encode_handshake()]
    # To save time, only the latest version of each API gets all prefixes.
    all_prefixes = [
        *common_prefixes,
        API_VERSIONS,
        encode_handshake() + encode_authenticate(INVALID_TOKEN),
        encode_handshake(version=0) + build_frame(INVALID_TOKEN),
    ]
    inputs = []
    for key, api in release_facts("4.4").apis.items():
        schema = SCHEMA_SET.definitions.by_key(MessageKind.REQUEST, key)
        for version in range(max(api.max, 0) + 1):
            # A version that Kafka has removed cannot be encoded, which leaves just the prefix.
            request = encode_request(class_of(schema)(), version) if version in schema.valid_versions else b""
            prefixes = all_prefixes if version == api.max else common_prefixes
            inputs += [prefix + request for prefix in prefixes]
    return inputs


async def authenticate_for_one_lifetime(client: Client) -> None:
    await client.send(encode_handshake() + encode_authenticate(VALID_TOKEN))
    await client.expect(HANDSHAKE_RESPONSE + encode_auth_response(session_lifetime_ms=SESSION_LIFETIME_MS))


async def check_request_is_served(client: Client, *, correlation_id: int) -> None:
    await client.send(build_requests(correlation_id))
    await client.expect(build_responses(correlation_id))


@pytest.mark.extended
async def test_no_unauthenticated_request_reaches_the_controller(autojump_clock: trio.testing.MockClock) -> None:
    controller = PrincipalRecorder()
    server = build_server(controller)
    inputs = build_unauthenticated_inputs()
    assert len(inputs) > 800, "the APIs of 4.4 have hundreds of versions, each with at least two prefixes"

    for data in inputs:
        async with open_client(server) as client:
            await client.send(data + build_requests(1))
            await client.receive_rest()

    assert controller.handled == []


async def test_requests_pipelined_after_authentication_have_its_principal() -> None:
    controller = PrincipalRecorder()
    async with open_client(build_server(controller)) as client:
        for data, response in (
            (API_VERSIONS_99, UNSUPPORTED_VERSION_RESPONSE),
            (API_VERSIONS, SCHEMA_SET.encode_response(ApiVersionsResponse(), version=3, correlation_id=CORRELATION_ID)),
            (encode_handshake(), HANDSHAKE_RESPONSE),
            (encode_authenticate(VALID_TOKEN) + build_requests(1, 2), encode_auth_response() + build_responses(1, 2)),
            (build_requests(3), build_responses(3)),
        ):
            await client.send(data)
            await client.expect(response)
    # The anonymous request is the unsupported ApiVersions.
    assert controller.principals == ["User:ANONYMOUS", *["User:alice"] * 3]


@pytest.mark.parametrize("size", [None, 1], ids=["whole", "byte by byte"])
async def test_version_0_handshake_authenticates_in_any_pieces(size: int | None) -> None:
    """After a version 0 handshake, SASL tokens travel in bare frames. An empty frame reports success."""
    controller = PrincipalRecorder()
    async with open_client(build_server(controller)) as client:
        await client.send(encode_handshake(version=0) + build_frame(VALID_TOKEN) + build_requests(1), size=size)
        expected = HANDSHAKE_RESPONSE + build_frame(b"") + build_responses(1)
        await client.expect(expected)
    assert controller.principals == ["User:alice"]


async def test_concurrent_failed_authentications_have_the_same_delay(autojump_clock: trio.testing.MockClock) -> None:
    server = build_server(PrincipalRecorder(), connection_failed_authentication_delay_ms="250")
    delays = []

    async def fail() -> None:
        async with open_client(server) as client:
            start = trio.current_time()
            await client.send(encode_handshake() + encode_authenticate(INVALID_TOKEN))
            await client.expect(HANDSHAKE_RESPONSE + encode_auth_failure())
            delays.append(trio.current_time() - start)
            assert await client.receive_rest() == b""

    async with trio.open_nursery() as nursery:
        for _ in range(50):
            nursery.start_soon(fail)
    assert delays == [pytest.approx(0.25)] * 50


@pytest.mark.parametrize(
    ("data", "line"),
    [
        pytest.param(
            build_requests(1), "it sent UNREGISTER_CONTROLLER (94) before authenticating", id="no authentication"
        ),
        pytest.param(
            API_VERSIONS + API_VERSIONS, "it sent ApiVersions twice before authenticating", id="repeated ApiVersions"
        ),
        pytest.param(
            encode_handshake() + encode_authenticate(INVALID_TOKEN),
            "its PLAIN authentication failed: 'alice' sent an invalid password",
            id="invalid password",
        ),
        pytest.param(
            encode_handshake() + API_VERSIONS,
            "API_VERSIONS (18) arrived during authentication",
            id="ApiVersions after the handshake",
        ),
        pytest.param(
            bytes.fromhex("1603010200010001fc0303"),
            "it looks like TLS (a ClientHello), and this listener is plaintext",
            id="TLS",
        ),
        pytest.param(
            (MAX_UNAUTHENTICATED_FRAME + 1).to_bytes(4, "big"),
            f"frame length {MAX_UNAUTHENTICATED_FRAME + 1} is over the limit of {MAX_UNAUTHENTICATED_FRAME} bytes",
            id="oversized frame",
        ),
        pytest.param(b"\0", TIMEOUT_REASON, id="stalled in the length"),
        pytest.param(encode_handshake()[:-1], TIMEOUT_REASON, id="stalled in the handshake"),
    ],
)
async def test_rejected_client_is_logged_with_the_reason(
    data: bytes, line: str, caplog: pytest.LogCaptureFixture, autojump_clock: trio.testing.MockClock
) -> None:
    async with open_client(build_server(PrincipalRecorder())) as client:
        await client.send(data)
        await client.receive_rest()
        await client.stream.send_eof()
        await client.ended.wait()
    (message,) = (record.getMessage() for record in caplog.records)
    assert message.startswith(f"{PEER_NAME}: closed: ")
    assert message.endswith(line)
    assert PASSWORD not in caplog.text


async def test_expired_session_is_closed_unless_it_reauthenticates(
    autojump_clock: trio.testing.MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    controller = PrincipalRecorder()
    async with open_client(build_server(controller, connections_max_reauth_ms=str(SESSION_LIFETIME_MS))) as client:
        await authenticate_for_one_lifetime(client)
        await trio.sleep(SESSION_LIFETIME_S - 0.1)
        await check_request_is_served(client, correlation_id=1)

        await trio.sleep(0.2)  # The session has expired, but can still re-authenticate.
        await authenticate_for_one_lifetime(client)
        await check_request_is_served(client, correlation_id=2)

        await trio.sleep(SESSION_LIFETIME_S + 0.1)
        await client.send(build_requests(3))
        assert await client.receive_rest() == b""
    assert controller.handled == [1, 2]
    assert caplog.messages == [f"{PEER_NAME}: closed: the session of User:alice expired without re-authentication"]


async def test_second_reauthentication_within_a_second_does_not_renew_the_session(
    autojump_clock: trio.testing.MockClock,
) -> None:
    async with open_client(build_server(PrincipalRecorder(), connections_max_reauth_ms="500")) as client:
        accepted = HANDSHAKE_RESPONSE + encode_auth_response(session_lifetime_ms=500)
        for _ in range(2):
            await client.send(encode_handshake() + encode_authenticate(VALID_TOKEN))
            await client.expect(accepted)

        await trio.sleep(0.9)
        await client.send(encode_handshake())
        assert await client.receive_rest() == b""


async def test_failed_reauthentication_closes_the_connection(autojump_clock: trio.testing.MockClock) -> None:
    controller = PrincipalRecorder()
    async with open_client(build_server(controller, connections_max_reauth_ms=str(SESSION_LIFETIME_MS))) as client:
        await client.send(
            encode_handshake()
            + encode_authenticate(VALID_TOKEN)
            + encode_handshake()
            + encode_authenticate(INVALID_TOKEN)
            + build_requests(1)
        )
        response = await client.receive_rest()
    accepted = encode_auth_response(session_lifetime_ms=SESSION_LIFETIME_MS)
    assert response == HANDSHAKE_RESPONSE + accepted + HANDSHAKE_RESPONSE + encode_auth_failure()
    assert controller.handled == []
