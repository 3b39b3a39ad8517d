"""Tests how the proxy learns the principal of a client that authenticates through it.

A test acts as both the client and the broker, at the two ends of a ``link`` through the proxy.
"""

import pytest

from kafkaproto import messages
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import with_length
from tests.mock.proxy.harness import CODEC, run_proxy

AUTHENTICATIONS = [
    # The authorization id, the user and the password.
    ("PLAIN", [b"\0alice\0secret"], "User:alice"),
    ("PLAIN", ["zoë\0zoë\0secret".encode()], "User:zoë"),
    # The client's first and final messages. In a name, "=2C" escapes a comma and "=3D" an equals sign.
    ("SCRAM-SHA-256", [b"n,,n=alice,r=nonce", b"c=biws,r=nonce,p=proof"], "User:alice"),
    ("SCRAM-SHA-512", [b"n,a=a=2Cb=3D2C,n=a=2Cb=3D2C,r=nonce", b"c=biws,r=nonce,p=proof"], "User:a,b=2C"),
]


async def exchange(link, request, response, version):
    await link.exchange(
        CODEC.encode_request(request, version), CODEC.encode_response(response, version, correlation_id=0)
    )


async def send_handshake(link, mechanism, version):
    await exchange(link, messages.SaslHandshakeRequest(mechanism=mechanism), messages.SaslHandshakeResponse(), version)


async def send_token(link, token, error_code=ErrorCode.NONE):
    response = messages.SaslAuthenticateResponse(error_code=error_code)
    await exchange(link, messages.SaslAuthenticateRequest(auth_bytes=token), response, version=2)


async def send_heartbeat(link):
    await exchange(link, messages.HeartbeatRequest(), messages.HeartbeatResponse(), version=4)


async def probe_principal(proxy, link):
    """Send an ordinary request, and return the principal that the proxy records for it."""
    await send_heartbeat(link)
    return proxy.received[-1].principal


@pytest.mark.parametrize(("mechanism", "tokens", "principal"), AUTHENTICATIONS)
async def test_principal_is_read_from_sasl_authenticate(mechanism, tokens, principal):
    async with run_proxy() as proxy, proxy.connect() as link:
        await send_handshake(link, mechanism, version=1)
        for token in tokens:
            await send_token(link, token)
        assert {request.principal for request in proxy.received} == {"User:ANONYMOUS"}
        assert await probe_principal(proxy, link) == principal


@pytest.mark.parametrize(("mechanism", "tokens", "principal"), AUTHENTICATIONS)
async def test_principal_is_read_from_raw_tokens(mechanism, tokens, principal, caplog):
    """After SaslHandshake version 0, tokens are sent as bare frames instead of SaslAuthenticate requests."""
    async with run_proxy() as proxy, proxy.connect() as link:
        await send_handshake(link, mechanism, version=0)
        for token in tokens:
            await link.exchange(with_length(token), with_length(b""))
        assert await probe_principal(proxy, link) == principal
    assert caplog.text == ""


async def test_rejected_proof_gives_no_principal():
    async with run_proxy() as proxy, proxy.connect() as link:
        await send_handshake(link, "SCRAM-SHA-256", version=1)
        await send_token(link, b"n,,n=alice,r=nonce")
        await send_token(link, b"c=biws,r=nonce,p=wrong", error_code=ErrorCode.SASL_AUTHENTICATION_FAILED)
        assert await probe_principal(proxy, link) == "User:ANONYMOUS"


async def test_client_triggers_a_fault_only_after_it_has_authenticated():
    async with run_proxy("SASL_PLAINTEXT") as proxy, proxy.connect() as link:
        fault = proxy.mock.fault("Heartbeat error=NOT_COORDINATOR")
        await send_heartbeat(link)
        assert fault.hits == 0

        await send_handshake(link, "PLAIN", version=1)
        await send_token(link, b"\0alice\0secret")
        await link.client.send(CODEC.encode_request(messages.HeartbeatRequest(), version=4))
        await fault.wait()
        assert fault.hits == 1


async def test_injected_authentication_failure_closes_the_connection():
    async with run_proxy("SASL_PLAINTEXT") as proxy, proxy.connect() as link:
        proxy.mock.fault("SaslAuthenticate error=SASL_AUTHENTICATION_FAILED")
        await send_handshake(link, "PLAIN", version=1)
        await link.client.send(CODEC.encode_request(messages.SaslAuthenticateRequest(), version=2))
        response = CODEC.decode_response(await link.client.read(), ApiKey.SASL_AUTHENTICATE, version=2)
        assert response.body.error_code == ErrorCode.SASL_AUTHENTICATION_FAILED
        assert await link.client.read() is None
