"""Tests the SASL authentication of one connection, request by request (L2).

Ids such as L2 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

import pytest
import scramp

from kafkaproto import SchemaSet
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
    RequestHeader,
    SaslAuthenticateRequest,
    SaslAuthenticateResponse,
    SaslHandshakeRequest,
    SaslHandshakeResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.fetch_request import FetchPartition, FetchRequest, FetchTopic
from kafkaproto.messages.fetch_response import PartitionData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from kafkaproto.protocol.scram import MECHANISMS, ScramKeys
from mockcontroller.security.sasl_mechanisms import (
    Authenticated,
    BearerExchange,
    InvalidCredentialsError,
    PlainExchange,
    ScramExchange,
)
from mockcontroller.security.sasl_server import (
    AuthenticationFailedError,
    Mechanism,
    NotAuthenticatedError,
    SaslServer,
    Session,
)

SCHEMA_SET = SchemaSet.bundled()
PASSWORD = "secret-of-alice-9b1e"
# A PLAIN token is the authorization id, the user and the password, separated by NUL (RFC 4616).
ALICE_PLAIN_TOKEN = b"\0alice\0" + PASSWORD.encode()
BOB_PLAIN_TOKEN = b"\0bob\0b"
NOW = 1_700_000_000.0
TOKEN_LIFETIME_S = 100


class Rejection(NamedTuple):
    """The reason that is logged, and the response that the client gets."""

    reason: str
    response: SaslAuthenticateResponse


def build_scram_factory(mechanism: str) -> Callable[[], ScramExchange]:
    keys = ScramKeys.of_password(PASSWORD, MECHANISMS[mechanism])
    return lambda: ScramExchange(mechanism, {"alice": keys}.get)


def verify_bearer_token(token: str) -> Authenticated:
    if token != "good":
        raise InvalidCredentialsError("it is bad")
    return Authenticated("alice", NOW + TOKEN_LIFETIME_S)


def build_server(*, session_ms: int = 0, previous_session: Session | None = None) -> SaslServer:
    """Build a server with all mechanisms. Only a client that re-authenticates has a previous session."""
    factories: dict[str, Callable[[], object]] = {
        "PLAIN": lambda: PlainExchange({"alice": PASSWORD, "bob": "b"}),
        "SCRAM-SHA-256": build_scram_factory("SCRAM-SHA-256"),
        "SCRAM-SHA-512": build_scram_factory("SCRAM-SHA-512"),
        "OAUTHBEARER": lambda: BearerExchange(verify_bearer_token),
    }
    mechanisms = {name: Mechanism(factory, session_ms) for name, factory in factories.items()}  # type: ignore[arg-type]
    return SaslServer(mechanisms, SCHEMA_SET, lambda: NOW, before=previous_session)


def build_request(body: Message, version: int) -> Request:
    api_key = body.schema().api_key
    assert api_key is not None
    header = RequestHeader(request_api_key=api_key, request_api_version=version, correlation_id=7)
    return Request(header, header_version=1, body=body)


def build_handshake(mechanism: str = "PLAIN", version: int = 1) -> Request:
    return build_request(SaslHandshakeRequest(mechanism=mechanism), version)


def build_authenticate(data: bytes) -> Request:
    return build_request(SaslAuthenticateRequest(auth_bytes=data), version=2)


def begin_authentication(
    mechanism: str = "PLAIN", version: int = 1, *, session_ms: int = 0, previous_session: Session | None = None
) -> SaslServer:
    """Return a server that has accepted the handshake for a mechanism."""
    server = build_server(session_ms=session_ms, previous_session=previous_session)
    response = server.answer(build_handshake(mechanism, version))
    assert response == SaslHandshakeResponse(mechanisms=["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"])
    return server


def expect_rejection(server: SaslServer, data: bytes) -> Rejection:
    """Send authentication bytes that must be rejected, and check that no credential leaks."""
    with pytest.raises(AuthenticationFailedError) as raised:
        server.answer(build_authenticate(data))
    assert server.session is None
    assert PASSWORD not in str(raised.value)
    response = raised.value.answer
    assert isinstance(response, SaslAuthenticateResponse)
    assert response.error_code == ErrorCode.SASL_AUTHENTICATION_FAILED
    assert "alice" not in str(response.error_message)
    return Rejection(str(raised.value), response)


def test_only_one_api_versions_may_precede_the_handshake() -> None:
    server = build_server()
    server.check(ApiKey.API_VERSIONS)
    server.record_api_versions()
    server.check(ApiKey.SASL_HANDSHAKE)
    for api_key in sorted(set(range(-1, 100)) - {ApiKey.SASL_HANDSHAKE}):
        with pytest.raises(NotAuthenticatedError, match="before authenticating"):
            server.check(api_key)


@pytest.mark.parametrize("body", [SaslHandshakeRequest(mechanism="PLAIN"), DescribeClusterRequest()])
def test_other_request_during_authentication_is_rejected(body: Message) -> None:
    server = begin_authentication()
    with pytest.raises(AuthenticationFailedError, match="during authentication") as raised:
        server.answer(build_request(body, version=1))
    response = raised.value.answer
    assert isinstance(response, SaslHandshakeResponse | DescribeClusterResponse)
    assert response.error_code == ErrorCode.ILLEGAL_SASL_STATE


@pytest.mark.parametrize("version", [4, 6, 12])
def test_fetch_during_authentication_gets_the_error_in_each_partition(version: int) -> None:
    topic = FetchTopic(topic="t", partitions=[FetchPartition(partition=3)])
    with pytest.raises(AuthenticationFailedError) as raised:
        begin_authentication().answer(build_request(FetchRequest(topics=[topic]), version=version))

    (result,) = raised.value.answer.responses
    code = ErrorCode.ILLEGAL_SASL_STATE
    assert result.partitions == [PartitionData(partition_index=3, error_code=code, high_watermark=-1, records=b"")]


def test_unknown_mechanism_gets_the_list_of_enabled_ones() -> None:
    with pytest.raises(AuthenticationFailedError, match="'GSSAPI'; enabled: PLAIN, SCRAM-SHA-256,") as raised:
        build_server().answer(build_handshake("GSSAPI"))
    response = raised.value.answer
    assert isinstance(response, SaslHandshakeResponse)
    assert response.error_code == ErrorCode.UNSUPPORTED_SASL_MECHANISM
    assert len(response.mechanisms) == 4


@pytest.mark.parametrize("data", [ALICE_PLAIN_TOKEN, b"alice" + ALICE_PLAIN_TOKEN])
def test_plain_accepts_a_valid_password(data: bytes) -> None:
    server = begin_authentication()
    assert server.answer(build_authenticate(data)) == SaslAuthenticateResponse()
    assert server.session == Session("User:alice", "PLAIN")


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (b"\0alice\0x", "'alice' sent an invalid password"),
        (b"\0alice\0" + PASSWORD.encode() + b"x", "'alice' sent an invalid password"),
        (b"\0alice\0", "'alice' gave no password"),
        (b"\0nobody\0x", "there is no user 'nobody'"),
        (b"\0\0x", "there is no user ''"),
        (b"\0\xff\0x", "there is no user '\ufffd'"),
        (b"bob" + ALICE_PLAIN_TOKEN, "'alice' wants to act as another user"),
        (b"alice\0x", "malformed"),
        (ALICE_PLAIN_TOKEN + b"\0", "malformed"),
        (b"", "malformed"),
    ],
)
def test_plain_rejects_invalid_messages(data: bytes, reason: str) -> None:
    assert reason in expect_rejection(begin_authentication(), data).reason


def test_response_does_not_reveal_whether_a_user_exists() -> None:
    invalid_password = expect_rejection(begin_authentication(), b"\0alice\0x")
    unknown_user = expect_rejection(begin_authentication(), b"\0nobody\0x")
    assert invalid_password.response == unknown_user.response


def test_version_0_exchanges_raw_tokens() -> None:
    server = begin_authentication(version=0)
    assert server.expects_raw_token
    assert server.answer_token(ALICE_PLAIN_TOKEN) == b""
    assert server.session == Session("User:alice", "PLAIN")


def test_rejected_raw_token_gets_no_response() -> None:
    with pytest.raises(AuthenticationFailedError, match="invalid password") as raised:
        begin_authentication(version=0).answer_token(b"\0alice\0x")
    assert raised.value.answer is None


def exchange_text(server: SaslServer, text: str) -> str:
    response = server.answer(build_authenticate(text.encode()))
    assert isinstance(response, SaslAuthenticateResponse)
    return bytes(response.auth_bytes).decode()


@pytest.mark.parametrize("mechanism", ["SCRAM-SHA-256", "SCRAM-SHA-512"])
def test_scram_accepts_a_valid_password(mechanism: str) -> None:
    server = begin_authentication(mechanism)
    client = scramp.ScramClient([mechanism], "alice", PASSWORD)
    client.set_server_first(exchange_text(server, client.get_client_first()))
    assert server.session is None
    client.set_server_final(exchange_text(server, client.get_client_final()))
    assert server.session == Session("User:alice", mechanism)


def test_scram_rejects_an_invalid_password() -> None:
    server = begin_authentication("SCRAM-SHA-512")
    client = scramp.ScramClient(["SCRAM-SHA-512"], "alice", "wrong")
    client.set_server_first(exchange_text(server, client.get_client_first()))
    assert "'alice' sent an invalid password" in expect_rejection(server, client.get_client_final().encode()).reason


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        pytest.param(
            b"n,,n=nobody,r=abc", "there is no user 'nobody' with a password for this mechanism", id="unknown user"
        ),
        pytest.param(b"hello", "its SCRAM message is rejected", id="not SCRAM"),
        pytest.param(b"", "its SCRAM message is rejected", id="empty"),
        pytest.param(b"\xff", "malformed", id="invalid UTF-8"),
        pytest.param(b"p=tls-unique,,n=alice,r=abc", "its SCRAM message is rejected", id="channel binding"),
    ],
)
def test_scram_rejects_an_invalid_first_message(data: bytes, reason: str) -> None:
    assert reason in expect_rejection(begin_authentication("SCRAM-SHA-512"), data).reason


def test_second_scram_message_alone_proves_nothing() -> None:
    """The SCRAM library advances its state even after an error, which must not authenticate the client."""
    server = begin_authentication("SCRAM-SHA-512")
    for data in (b"c=biws,r=abc,p=AAAA", b"n,,n=nobody,r=abc", b"c=biws,r=abc,p=AAAA"):
        expect_rejection(server, data)


# An OAUTHBEARER message is a GS2 header and key=value pairs, separated by the byte 1 (RFC 7628).
@pytest.mark.parametrize("data", [b"n,,\1auth=Bearer good\1\1", b"n,a=alice,\1x=y\1auth=bearer good\1z=\1\1"])
def test_token_limits_the_session(data: bytes) -> None:
    server = begin_authentication("OAUTHBEARER")
    assert server.answer(build_authenticate(data)) == SaslAuthenticateResponse(
        session_lifetime_ms=TOKEN_LIFETIME_S * 1000
    )
    assert server.session == Session("User:alice", "OAUTHBEARER", seconds=TOKEN_LIFETIME_S)


def test_invalid_token_is_rejected_after_the_clients_acknowledgement() -> None:
    server = begin_authentication("OAUTHBEARER")
    assert exchange_text(server, "n,,\1auth=Bearer bad\1\1") == '{"status":"invalid_token"}'
    reason, response = expect_rejection(server, b"\1")
    assert "it is bad" in reason
    assert response.error_message == '{"status":"invalid_token"}'


def test_bearer_rejects_impersonation() -> None:
    rejection = expect_rejection(begin_authentication("OAUTHBEARER"), b"n,a=bob,\1auth=Bearer good\1\1")
    assert "another user" in rejection.reason


def test_bearer_rejects_a_malformed_message() -> None:
    assert "malformed" in expect_rejection(begin_authentication("OAUTHBEARER"), b"hello").reason


def test_session_is_limited_by_the_listener() -> None:
    server = begin_authentication(session_ms=3000)
    assert server.answer(build_authenticate(ALICE_PLAIN_TOKEN)) == SaslAuthenticateResponse(session_lifetime_ms=3000)


def test_listeners_limit_shortens_the_lifetime_of_a_token() -> None:
    server = begin_authentication("OAUTHBEARER", session_ms=3000)
    server.answer(build_authenticate(b"n,,\1auth=Bearer good\1\1"))
    assert server.session is not None
    assert server.session.seconds == 3


@pytest.fixture
def previous_session() -> Session:
    return Session("User:alice", "PLAIN", seconds=3)


def test_reauthentication_renews_the_session(previous_session: Session) -> None:
    server = begin_authentication(session_ms=3000, previous_session=previous_session)
    server.answer(build_authenticate(ALICE_PLAIN_TOKEN))
    assert server.session == previous_session


def test_reauthentication_cannot_change_the_principal(previous_session: Session) -> None:
    rejection = expect_rejection(begin_authentication(previous_session=previous_session), BOB_PLAIN_TOKEN)
    assert "cannot change the principal: it was User:alice" in rejection.reason


def test_reauthentication_cannot_change_the_mechanism(previous_session: Session) -> None:
    server = begin_authentication("SCRAM-SHA-512", previous_session=previous_session)
    with pytest.raises(AuthenticationFailedError, match="with another mechanism") as raised:
        server.answer(build_authenticate(b"n,,n=alice,r=abc"))
    assert raised.value.answer is None


def test_reauthentication_with_an_unknown_mechanism_gets_no_response(previous_session: Session) -> None:
    with pytest.raises(AuthenticationFailedError, match="'GSSAPI'") as raised:
        build_server(previous_session=previous_session).answer(build_handshake("GSSAPI"))
    assert raised.value.answer is None
