"""Tests the client's SASL authentication, re-authentication and authentication errors.

See L3 in docs/dev/requirements.md.
"""

from __future__ import annotations

import hashlib
import hmac
import itertools
from collections.abc import Mapping

import pytest
import scramp
import trio
import trio.testing

from kafkaproto.client import (
    Address,
    AdminClient,
    AuthenticationError,
    ClientConfig,
    Connection,
    PasswordCredentials,
    SaslCredentials,
    TokenCredentials,
)
from kafkaproto.messages import (
    SaslAuthenticateRequest,
    SaslAuthenticateResponse,
    SaslHandshakeResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from tests.support.client.scripted import (
    CLOSE,
    CONTROLLER_APIS,
    Network,
    ScriptedNode,
    ScriptedResponse,
    build_cluster_response,
    build_unregister_controller_response,
)

NODE_ID = 1
ADDRESS = Address("a", 1)
APIS: Mapping[int, tuple[int, int]] = {
    **CONTROLLER_APIS,
    ApiKey.SASL_HANDSHAKE: (0, 1),
    ApiKey.SASL_AUTHENTICATE: (0, 2),
}
SECRET = "canary-51ab"
SCRAM_PASSWORD = "½"
"""SASLprep would change this password, but Kafka does not apply SASLprep."""
SCRAM_CREDENTIALS = PasswordCredentials("carol", SCRAM_PASSWORD, "SCRAM-SHA-256")
REJECTION = SaslAuthenticateResponse(error_code=ErrorCode.SASL_AUTHENTICATION_FAILED, error_message="no such user")


def get_auth_bytes(request: Request) -> bytes:
    assert isinstance(request.body, SaslAuthenticateRequest)
    return request.body.auth_bytes


def make_sasl_node(*steps: SaslAuthenticateResponse) -> ScriptedNode:
    """Build a node that returns these SaslAuthenticate responses in a cycle."""
    responses = itertools.cycle(steps)

    def authenticate(_: Request) -> ScriptedResponse:
        return next(responses)

    handshake = SaslHandshakeResponse(mechanisms=["PLAIN", "SCRAM-SHA-256"])
    return ScriptedNode(
        apis=APIS,
        handlers={
            ApiKey.SASL_HANDSHAKE: handshake,
            ApiKey.SASL_AUTHENTICATE: authenticate,
            ApiKey.UNREGISTER_CONTROLLER: build_unregister_controller_response(),
        },
    )


async def connect(nursery: trio.Nursery, node: ScriptedNode, credentials: SaslCredentials) -> Connection:
    client_stream, node_stream = trio.testing.memory_stream_pair()
    nursery.start_soon(node.serve, node_stream)
    connection = Connection(client_stream, ADDRESS, ClientConfig(login=credentials))
    await connection.handshake()
    return connection


async def test_authentication_follows_the_first_api_versions_request(nursery: trio.Nursery) -> None:
    """``connect`` performs the first handshake. A second one must not authenticate again."""
    node = make_sasl_node(SaslAuthenticateResponse())
    connection = await connect(nursery, node, PasswordCredentials("älice", SECRET, "PLAIN"))
    await connection.handshake()
    assert [request.api_key for request in node.received] == [
        ApiKey.API_VERSIONS,
        ApiKey.SASL_HANDSHAKE,
        ApiKey.SASL_AUTHENTICATE,
        ApiKey.API_VERSIONS,
    ]
    _, handshake, authentication, _ = node.received
    assert handshake.api_version == max(APIS[ApiKey.SASL_HANDSHAKE])
    assert authentication.api_version == max(APIS[ApiKey.SASL_AUTHENTICATE])
    assert get_auth_bytes(authentication) == f"\0älice\0{SECRET}".encode()


async def test_client_reauthenticates_before_the_session_expires(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    """The session is renewed at 85% of its lifetime, here 8.5 s (KIP-368). Concurrent requests share one renewal."""
    node = make_sasl_node(SaslAuthenticateResponse(session_lifetime_ms=10_000))
    connection = await connect(nursery, node, PasswordCredentials("alice", SECRET, "PLAIN"))
    request = UnregisterControllerRequest(controller_id=1)
    await trio.sleep(8)
    await connection.request(request, UnregisterControllerResponse)
    await trio.sleep(1)
    async with trio.open_nursery() as tasks:
        for _ in range(3):
            tasks.start_soon(connection.request, request, UnregisterControllerResponse)
    assert node.keys() == [
        ApiKey.SASL_HANDSHAKE,
        ApiKey.SASL_AUTHENTICATE,
        ApiKey.UNREGISTER_CONTROLLER,
        ApiKey.SASL_HANDSHAKE,
        ApiKey.SASL_AUTHENTICATE,
        ApiKey.UNREGISTER_CONTROLLER,
        ApiKey.UNREGISTER_CONTROLLER,
        ApiKey.UNREGISTER_CONTROLLER,
    ]
    assert node.connections == 1


def make_scram_node(server_key_label: bytes = b"Server Key") -> ScriptedNode:
    """Build a node that accepts `SCRAM_CREDENTIALS`. Its own signature is valid only with the default label."""
    salt = b"a salt for this"
    rounds = 4096
    salted = hashlib.pbkdf2_hmac("sha256", SCRAM_PASSWORD.encode(), salt, rounds)
    stored_key = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    server_key = hmac.digest(salted, server_key_label, "sha256")
    server = scramp.ScramMechanism("SCRAM-SHA-256").make_server(lambda _: (salt, stored_key, server_key, rounds))

    def authenticate(request: Request) -> ScriptedResponse:
        data = get_auth_bytes(request).decode()
        if server.stage is None:
            server.set_client_first(data)
            return SaslAuthenticateResponse(auth_bytes=server.get_server_first().encode())
        server.set_client_final(data)
        return SaslAuthenticateResponse(auth_bytes=server.get_server_final().encode())

    return ScriptedNode(
        apis=APIS, handlers={ApiKey.SASL_HANDSHAKE: SaslHandshakeResponse(), ApiKey.SASL_AUTHENTICATE: authenticate}
    )


async def test_scram_accepts_a_valid_server_signature(nursery: trio.Nursery) -> None:
    connection = await connect(nursery, make_scram_node(), SCRAM_CREDENTIALS)
    assert not connection.closed


async def test_scram_rejects_an_invalid_server_signature(nursery: trio.Nursery) -> None:
    with pytest.raises(AuthenticationError, match="its SCRAM-SHA-256 message is invalid"):
        await connect(nursery, make_scram_node(server_key_label=b"?"), SCRAM_CREDENTIALS)


@pytest.mark.parametrize(
    ("handshake", "steps", "text"),
    [
        (
            SaslHandshakeResponse(error_code=ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms=["GSSAPI"]),
            [],
            "does not enable PLAIN, only GSSAPI",
        ),
        (
            SaslHandshakeResponse(error_code=ErrorCode.ILLEGAL_SASL_STATE),
            [],
            "does not use SASL; security.protocol must be PLAINTEXT or SSL",
        ),
        (
            SaslHandshakeResponse(error_code=ErrorCode.UNKNOWN_SERVER_ERROR),
            [],
            r"rejected the SASL handshake \(UNKNOWN_SERVER_ERROR\)",
        ),
        (SaslHandshakeResponse(), [REJECTION], "rejected authentication with PLAIN: no such user"),
    ],
)
async def test_rejected_authentication_is_not_retried(
    nursery: trio.Nursery, handshake: SaslHandshakeResponse, steps: list[ScriptedResponse], text: str
) -> None:
    node = ScriptedNode(apis=APIS, handlers={ApiKey.SASL_HANDSHAKE: handshake, ApiKey.SASL_AUTHENTICATE: steps})
    config = ClientConfig(login=PasswordCredentials("alice", SECRET, "PLAIN"))
    network = Network(nursery, {ADDRESS: node})
    async with AdminClient(bootstrap_controllers=str(ADDRESS), config=config, connect=network.connect) as admin:
        with pytest.raises(AuthenticationError, match=text) as caught:
            await admin.describe_cluster()
    assert node.connections == 1
    assert SECRET not in f"{caught.value!r} {config!r}"


async def test_token_is_sent_with_its_extensions(nursery: trio.Nursery) -> None:
    node = make_sasl_node(SaslAuthenticateResponse())
    await connect(nursery, node, TokenCredentials(lambda: SECRET, {"traceId": "7"}))
    assert get_auth_bytes(node.received[-1]) == f"n,,\1auth=Bearer {SECRET}\1traceId=7\1\1".encode()


async def test_rejected_token_reports_the_reason(nursery: trio.Nursery) -> None:
    """The server sends the reason only after the client has acknowledged the failure."""
    node = make_sasl_node(SaslAuthenticateResponse(auth_bytes=b'{"status":"invalid_token"}'), REJECTION)
    with pytest.raises(AuthenticationError, match="rejected authentication with OAUTHBEARER: no such user"):
        await connect(nursery, node, TokenCredentials(lambda: SECRET))
    assert get_auth_bytes(node.received[-1]) == b"\1"


async def test_closed_connection_is_an_authentication_error_if_the_node_requires_sasl(nursery: trio.Nursery) -> None:
    sasl_node = ScriptedNode(
        apis=APIS,
        handlers={
            ApiKey.SASL_HANDSHAKE: SaslHandshakeResponse(
                error_code=ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms=["PLAIN"]
            ),
            ApiKey.DESCRIBE_CLUSTER: CLOSE,
        },
    )
    network = Network(nursery, {ADDRESS: sasl_node})
    reason = r"requires SASL authentication \(PLAIN\); security.protocol must be SASL_PLAIN"
    async with AdminClient(bootstrap_controllers=str(ADDRESS), connect=network.connect) as admin:
        with pytest.raises(AuthenticationError, match=reason):
            await admin.describe_cluster()


async def test_closed_connection_is_retried_if_the_node_does_not_use_sasl(nursery: trio.Nursery) -> None:
    restarted = ScriptedNode(
        apis=APIS,
        handlers={
            ApiKey.SASL_HANDSHAKE: SaslHandshakeResponse(error_code=ErrorCode.ILLEGAL_SASL_STATE),
            ApiKey.DESCRIBE_CLUSTER: [CLOSE, build_cluster_response(NODE_ID, (NODE_ID, ADDRESS))],
        },
    )
    network = Network(nursery, {ADDRESS: restarted})
    async with AdminClient(bootstrap_controllers=str(ADDRESS), connect=network.connect) as admin:
        assert (await admin.describe_cluster()).controller_id == NODE_ID
