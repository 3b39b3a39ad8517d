"""L2: the login of one connection, request by request.

``tests/interop/test_logins.py`` sends the same to a real controller.
"""

from __future__ import annotations

from collections.abc import Callable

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
ALICE = b"\0alice\0" + PASSWORD.encode()
BOB = b"\0bob\0b"
NOW = 1_700_000_000.0


def scram(mechanism: str) -> Callable[[], ScramExchange]:
    keys = ScramKeys.of_password(PASSWORD, MECHANISMS[mechanism])
    return lambda: ScramExchange(mechanism, {"alice": keys}.get)


def verify(token: str) -> Authenticated:
    if token != "good":
        raise InvalidCredentialsError("it is bad")
    return Authenticated("alice", NOW + 100)


def login(*, session_ms: int = 0, before: Session | None = None) -> SaslServer:
    starts: dict[str, Callable[[], object]] = {
        "PLAIN": lambda: PlainExchange({"alice": PASSWORD, "bob": "b"}),
        "SCRAM-SHA-256": scram("SCRAM-SHA-256"),
        "SCRAM-SHA-512": scram("SCRAM-SHA-512"),
        "OAUTHBEARER": lambda: BearerExchange(verify),
    }
    mechanisms = {name: Mechanism(start, session_ms) for name, start in starts.items()}  # type: ignore[arg-type]
    return SaslServer(mechanisms, SCHEMA_SET, lambda: NOW, before=before)


def request(body: Message, version: int) -> Request:
    key = body.schema().api_key
    assert key is not None
    return Request(RequestHeader(request_api_key=key, request_api_version=version, correlation_id=7), 1, body)


def handshake(mechanism: str = "PLAIN", version: int = 1) -> Request:
    return request(SaslHandshakeRequest(mechanism=mechanism), version)


def authenticate(data: bytes) -> Request:
    return request(SaslAuthenticateRequest(auth_bytes=data), 2)


def begun(
    mechanism: str = "PLAIN", version: int = 1, *, session_ms: int = 0, before: Session | None = None
) -> SaslServer:
    made = login(session_ms=session_ms, before=before)
    answer = made.answer(handshake(mechanism, version))
    assert answer == SaslHandshakeResponse(mechanisms=["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"])
    return made


def refusal_of(made: SaslServer, data: bytes) -> tuple[str, SaslAuthenticateResponse]:
    """What the log says about these bytes, and what the client hears."""
    with pytest.raises(AuthenticationFailedError) as refused:
        made.answer(authenticate(data))
    assert made.session is None
    assert PASSWORD not in str(refused.value)
    answer = refused.value.answer
    assert isinstance(answer, SaslAuthenticateResponse)
    assert answer.error_code == ErrorCode.SASL_AUTHENTICATION_FAILED
    assert "alice" not in str(answer.error_message)
    return str(refused.value), answer


def test_nothing_but_three_apis_comes_before_a_login() -> None:
    made = login()
    made.check(18)
    made.versions_told()
    made.check(17)
    for key in (*range(-1, 17), 18, *range(19, 100)):
        with pytest.raises(NotAuthenticatedError, match="before authenticating"):
            made.check(key)


@pytest.mark.parametrize("body", [SaslHandshakeRequest(mechanism="PLAIN"), DescribeClusterRequest()])
def test_a_login_is_not_left_for_anything_else(body: Message) -> None:
    made = begun()
    with pytest.raises(AuthenticationFailedError, match="during authentication") as refused:
        made.answer(request(body, 1))
    answer = refused.value.answer
    assert isinstance(answer, SaslHandshakeResponse | DescribeClusterResponse)
    assert answer.error_code == ErrorCode.ILLEGAL_SASL_STATE


def test_an_unknown_mechanism_is_answered_with_those_there_are() -> None:
    with pytest.raises(AuthenticationFailedError, match="'GSSAPI'; enabled: PLAIN, SCRAM-SHA-256,") as refused:
        login().answer(handshake("GSSAPI"))
    answer = refused.value.answer
    assert isinstance(answer, SaslHandshakeResponse)
    assert answer.error_code == ErrorCode.UNSUPPORTED_SASL_MECHANISM
    assert len(answer.mechanisms) == 4


@pytest.mark.parametrize("data", [ALICE, b"alice" + ALICE])
def test_plain(data: bytes) -> None:
    made = begun()
    assert made.answer(authenticate(data)) == SaslAuthenticateResponse()
    assert made.session == Session("User:alice", "PLAIN")


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (b"\0alice\0x", "'alice' sent an invalid password"),
        (b"\0alice\0" + PASSWORD.encode() + b"x", "'alice' sent an invalid password"),
        (b"\0alice\0", "'alice' gave no password"),
        (b"\0nobody\0x", "there is no user 'nobody'"),
        (b"\0\0x", "there is no user ''"),
        (b"\0\xff\0x", "there is no user '\ufffd'"),
        (b"bob" + ALICE, "'alice' wants to act as another user"),
        (b"alice\0x", "malformed"),
        (ALICE + b"\0", "malformed"),
        (b"", "malformed"),
    ],
)
def test_plain_refused(data: bytes, reason: str) -> None:
    assert reason in refusal_of(begun(), data)[0]


def test_the_client_does_not_hear_whether_there_is_such_a_user() -> None:
    assert refusal_of(begun(), b"\0alice\0x")[1] == refusal_of(begun(), b"\0nobody\0x")[1]


def test_version_0_has_the_mechanisms_bytes_alone() -> None:
    made = begun(version=0)
    assert made.takes_token
    assert made.answer_token(ALICE) == b""
    assert made.session == Session("User:alice", "PLAIN")
    with pytest.raises(AuthenticationFailedError, match="invalid password") as refused:
        begun(version=0).answer_token(b"\0alice\0x")
    assert refused.value.answer is None


def say(made: SaslServer, text: str) -> str:
    answer = made.answer(authenticate(text.encode()))
    assert isinstance(answer, SaslAuthenticateResponse)
    return bytes(answer.auth_bytes).decode()


@pytest.mark.parametrize("mechanism", ["SCRAM-SHA-256", "SCRAM-SHA-512"])
def test_scram(mechanism: str) -> None:
    made = begun(mechanism)
    client = scramp.ScramClient([mechanism], "alice", PASSWORD)
    client.set_server_first(say(made, client.get_client_first()))
    assert made.session is None
    client.set_server_final(say(made, client.get_client_final()))
    assert made.session == Session("User:alice", mechanism)


def test_scram_refused() -> None:
    made = begun("SCRAM-SHA-512")
    client = scramp.ScramClient(["SCRAM-SHA-512"], "alice", "wrong")
    client.set_server_first(say(made, client.get_client_first()))
    assert "'alice' sent an invalid password" in refusal_of(made, client.get_client_final().encode())[0]
    for data, reason in {
        b"n,,n=nobody,r=abc": "there is no user 'nobody' with a password for this mechanism",
        b"hello": "its SCRAM message is rejected",
        b"": "its SCRAM message is rejected",
        b"\xff": "malformed",
        b"p=tls-unique,,n=alice,r=abc": "its SCRAM message is rejected",
    }.items():
        assert reason in refusal_of(begun("SCRAM-SHA-512"), data)[0]


def test_a_second_scram_message_alone_proves_nothing() -> None:
    """After an error the library goes on as if it had been asked; that must not be a login."""
    made = begun("SCRAM-SHA-512")
    for data in (b"c=biws,r=abc,p=AAAA", b"n,,n=nobody,r=abc", b"c=biws,r=abc,p=AAAA"):
        refusal_of(made, data)


@pytest.mark.parametrize("data", [b"n,,\1auth=Bearer good\1\1", b"n,a=alice,\1x=y\1auth=bearer good\1z=\1\1"])
def test_a_token_limits_the_session(data: bytes) -> None:
    made = begun("OAUTHBEARER")
    assert made.answer(authenticate(data)) == SaslAuthenticateResponse(session_lifetime_ms=100_000)
    assert made.session == Session("User:alice", "OAUTHBEARER", 100)


def test_a_client_acknowledges_that_its_token_is_refused() -> None:
    made = begun("OAUTHBEARER")
    assert say(made, "n,,\1auth=Bearer bad\1\1") == '{"status":"invalid_token"}'
    reason, answer = refusal_of(made, b"\1")
    assert "it is bad" in reason
    assert answer.error_message == '{"status":"invalid_token"}'
    assert "another user" in refusal_of(begun("OAUTHBEARER"), b"n,a=bob,\1auth=Bearer good\1\1")[0]
    assert "malformed" in refusal_of(begun("OAUTHBEARER"), b"hello")[0]


def test_a_session_is_limited_by_the_listener() -> None:
    made = begun(session_ms=3000)
    assert made.answer(authenticate(ALICE)) == SaslAuthenticateResponse(session_lifetime_ms=3000)
    made = begun("OAUTHBEARER", session_ms=3000)
    made.answer(authenticate(b"n,,\1auth=Bearer good\1\1"))
    assert made.session is not None
    assert made.session.seconds == 3


def test_who_logs_in_again_stays_who_it_is() -> None:
    before = Session("User:alice", "PLAIN", 3)
    made = begun(session_ms=3000, before=before)
    made.answer(authenticate(ALICE))
    assert made.session == before
    assert "cannot change the principal: it was User:alice" in refusal_of(begun(before=before), BOB)[0]
    with pytest.raises(AuthenticationFailedError, match="with another mechanism") as refused:
        begun("SCRAM-SHA-512", before=before).answer(authenticate(b"n,,n=alice,r=abc"))
    assert refused.value.answer is None
    with pytest.raises(AuthenticationFailedError, match="'GSSAPI'") as refused:
        login(before=before).answer(handshake("GSSAPI"))
    assert refused.value.answer is None
