"""L3: logins on a connection, when they are repeated, and what is said where they fail."""

from __future__ import annotations

import hashlib
import hmac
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
    Login,
    PasswordCredentials,
    TokenCredentials,
)
from kafkaproto.messages import (
    SaslAuthenticateRequest,
    SaslAuthenticateResponse,
    SaslHandshakeResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.protocol.frames import Request
from tests.unit.client.scripted import CLOSE, CONTROLLER_APIS, Answer, Network, ScriptedNode, cluster, retired

A = Address("a", 1)
APIS: Mapping[int, tuple[int, int]] = {**CONTROLLER_APIS, 17: (0, 1), 36: (0, 2)}
SECRET = "canary-51ab"


def proved(request: Request) -> bytes:
    """What the client said in a step of its login."""
    assert isinstance(request.body, SaslAuthenticateRequest)
    return request.body.auth_bytes


def node(*steps: SaslAuthenticateResponse, **more: Answer) -> ScriptedNode:
    """One that gives these answers to the steps of a login, and begins anew after the last one."""
    left: list[SaslAuthenticateResponse] = []

    def step(_: Request) -> Answer:
        if not left:
            left.extend(steps)
        return left.pop(0)

    handshake = SaslHandshakeResponse(mechanisms=["PLAIN", "SCRAM-SHA-256"])
    return ScriptedNode(apis=APIS, handlers={17: handshake, 36: step, 94: retired()})


async def connect(nursery: trio.Nursery, to: ScriptedNode, login: Login) -> Connection:
    ours, theirs = trio.testing.memory_stream_pair()
    nursery.start_soon(to.serve, theirs)
    connection = Connection(ours, A, ClientConfig(login=login))
    await connection.handshake()
    return connection


async def test_it_comes_before_everything_but_the_versions(nursery: trio.Nursery) -> None:
    one = node(SaslAuthenticateResponse())
    connection = await connect(nursery, one, PasswordCredentials("älice", SECRET, "PLAIN"))
    await connection.handshake()
    assert [request.api_key for request in one.received] == [18, 17, 36, 18]
    assert one.received[1].api_version == 1
    assert one.received[2].api_version == 2
    assert proved(one.received[2]) == f"\0älice\0{SECRET}".encode()


async def test_it_is_repeated_before_it_ends(nursery: trio.Nursery, autojump_clock: trio.testing.MockClock) -> None:
    """KIP-368. Tasks that ask at once don't disturb it."""
    one = node(SaslAuthenticateResponse(session_lifetime_ms=10_000))
    connection = await connect(nursery, one, PasswordCredentials("alice", SECRET, "PLAIN"))
    request = UnregisterControllerRequest(controller_id=1)
    await trio.sleep(8)
    await connection.request(request, UnregisterControllerResponse)
    await trio.sleep(1)
    async with trio.open_nursery() as tasks:
        for _ in range(3):
            tasks.start_soon(connection.request, request, UnregisterControllerResponse)
    assert one.keys() == [17, 36, 94, 17, 36, 94, 94, 94]
    assert one.connections == 1


@pytest.mark.parametrize("knows_it", [True, False])
async def test_scram_proves_both_sides(nursery: trio.Nursery, knows_it: bool) -> None:
    """Kafka takes passwords as they are: those that SASL's own rules would change work too."""
    password = "½"
    salt = b"a salt for this"
    rounds = 4096
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, rounds)
    stored_key = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    server_key = hmac.digest(salted, b"Server Key" if knows_it else b"?", "sha256")
    server = scramp.ScramMechanism("SCRAM-SHA-256").make_server(lambda _: (salt, stored_key, server_key, rounds))

    def step(request: Request) -> Answer:
        data = proved(request).decode()
        if server.stage is None:
            server.set_client_first(data)
            return SaslAuthenticateResponse(auth_bytes=server.get_server_first().encode())
        server.set_client_final(data)
        return SaslAuthenticateResponse(auth_bytes=server.get_server_final().encode())

    one = ScriptedNode(apis=APIS, handlers={17: SaslHandshakeResponse(), 36: step})
    login = PasswordCredentials("carol", password, "SCRAM-SHA-256")
    if knows_it:
        await connect(nursery, one, login)
    else:
        with pytest.raises(AuthenticationError, match="its SCRAM-SHA-256 message is invalid"):
            await connect(nursery, one, login)


REFUSED = SaslAuthenticateResponse(error_code=58, error_message="no such user")


@pytest.mark.parametrize(
    ("handshake", "steps", "text"),
    [
        (SaslHandshakeResponse(error_code=33, mechanisms=["GSSAPI"]), [], "does not enable PLAIN, only GSSAPI"),
        (SaslHandshakeResponse(error_code=34), [], "does not use SASL; security.protocol must be PLAINTEXT or SSL"),
        (SaslHandshakeResponse(error_code=-1), [], r"rejected the SASL handshake \(UNKNOWN_SERVER_ERROR\)"),
        (SaslHandshakeResponse(), [REFUSED], "rejected authentication with PLAIN: no such user"),
    ],
)
async def test_a_refusal_is_final(
    nursery: trio.Nursery, handshake: SaslHandshakeResponse, steps: list[Answer], text: str
) -> None:
    one = ScriptedNode(apis=APIS, handlers={17: handshake, 36: steps})
    config = ClientConfig(login=PasswordCredentials("alice", SECRET, "PLAIN"))
    network = Network(nursery, {A: one})
    async with AdminClient(bootstrap_controllers=str(A), config=config, connect=network.connect) as admin:
        with pytest.raises(AuthenticationError, match=text) as caught:
            await admin.describe_cluster()
    assert one.connections == 1
    assert SECRET not in f"{caught.value!r} {config!r}"


async def test_a_token_with_extensions(nursery: trio.Nursery) -> None:
    one = node(SaslAuthenticateResponse())
    await connect(nursery, one, TokenCredentials(lambda: SECRET, {"traceId": "7"}))
    assert proved(one.received[-1]) == f"n,,\1auth=Bearer {SECRET}\1traceId=7\1\1".encode()


async def test_a_refused_token(nursery: trio.Nursery) -> None:
    """The server says why only after another byte from the client."""
    one = node(SaslAuthenticateResponse(auth_bytes=b'{"status":"invalid_token"}'), REFUSED)
    with pytest.raises(AuthenticationError, match="rejected authentication with OAUTHBEARER: no such user"):
        await connect(nursery, one, TokenCredentials(lambda: SECRET))
    assert proved(one.received[-1]) == b"\1"


async def test_a_node_that_wants_a_login_is_found_out(nursery: trio.Nursery) -> None:
    """It closes the connection, as one that is restarted does. Only the second of these is worth another try."""
    wants = ScriptedNode(
        apis=APIS, handlers={17: SaslHandshakeResponse(error_code=33, mechanisms=["PLAIN"]), 60: CLOSE}
    )
    restarted = ScriptedNode(
        apis=APIS, handlers={17: SaslHandshakeResponse(error_code=34), 60: [CLOSE, cluster(1, (1, A))]}
    )
    async with AdminClient(bootstrap_controllers=str(A), connect=Network(nursery, {A: wants}).connect) as admin:
        with pytest.raises(
            AuthenticationError, match=r"requires SASL authentication \(PLAIN\); security.protocol must be SASL_PLAIN"
        ):
            await admin.describe_cluster()
    async with AdminClient(bootstrap_controllers=str(A), connect=Network(nursery, {A: restarted}).connect) as admin:
        assert (await admin.describe_cluster()).controller_id == 1
