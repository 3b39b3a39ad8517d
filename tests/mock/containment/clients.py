"""Raw clients of a mock that runs in the test's trio run."""

import json
import ssl
from contextlib import asynccontextmanager, suppress

import jwt
import trio

from kafkaproto import SchemaSet, messages
from mockcontroller.security.oauth_tokens import HANDLER, UNSECURED
from tests.mock.faults.sample_requests import NODE_ID, Client

CODEC = SchemaSet.bundled()
TIMEOUT_S = 30
UNSECURED_TOKENS = {f"listener.name.controller.oauthbearer.{HANDLER}": UNSECURED}


def build_oauth_overrides(settings):
    """Return the ``override`` option for a controller listener that requires OAUTHBEARER."""
    listener = {"listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT", "sasl.enabled.mechanisms": "OAUTHBEARER"}
    return [f"{name}={value}" for name, value in (listener | settings).items()]


@asynccontextmanager
async def connect(mock, listener="controller", *, node_id=NODE_ID, tls=False):
    with trio.fail_after(TIMEOUT_S):
        async with await trio.open_tcp_stream(*mock.cluster.addresses(listener)[node_id]) as stream:
            if tls:
                context = ssl.create_default_context(cafile=mock.ca_file)
                yield Client(mock, trio.SSLStream(stream, context, server_hostname="localhost"), fault=None)
            else:
                yield Client(mock, stream, fault=None)


async def send(client, body, version):
    """Send a request, and return its response, or ``None`` if the mock closes the connection."""
    with suppress(trio.BrokenResourceError):
        await client.send(CODEC.encode_request(body, version))
        if frame := await client.receive():
            return CODEC.decode_response(frame, body.schema().api_key, version).body
    return None


async def is_served(client):
    response = await send(client, messages.DescribeClusterRequest(endpoint_type=2), version=1)
    return response is not None and response.error_code == 0


async def authenticate(client, claims, key=None):
    """Send a token with exactly these claims, and return the response to it."""
    token = jwt.api_jws.encode(json.dumps(claims).encode(), key, "none" if key is None else "HS256")
    return await send_token(client, token)


async def send_token(client, token):
    await send(client, messages.SaslHandshakeRequest(mechanism="OAUTHBEARER"), version=1)
    request = messages.SaslAuthenticateRequest(auth_bytes=f"n,,\x01auth=Bearer {token}\x01\x01".encode())
    return await send(client, request, version=2)


def list_logged_exceptions(caplog):
    assert "\ud800" not in caplog.text, "a log that UTF-8 cannot encode ends a run of pytest-xdist"
    return [record.exc_info[1] for record in caplog.records if record.exc_info]
