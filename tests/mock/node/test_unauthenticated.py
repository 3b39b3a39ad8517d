"""Tests that no API in any version can write without authentication, at either kind of listener.

Covers L2 of docs/dev/requirements.md.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from itertools import product

import pytest
import trio

from kafkaproto import SchemaSet
from kafkaproto.messages import (
    CreateTopicsRequest,
    SaslAuthenticateRequest,
    SaslHandshakeRequest,
    UnregisterControllerRequest,
)
from kafkaproto.messages.classes import class_of
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import release_facts
from kafkaproto.schema.model import MessageKind
from mockcontroller import arunning

SCHEMA_SET = SchemaSet.bundled()
CONCURRENT_CLIENTS = 20
STALE_ID = 9990

encode_request = partial(SCHEMA_SET.encode_request, correlation_id=1, client_id="x")

HANDSHAKE_V0 = encode_request(SaslHandshakeRequest(mechanism="PLAIN"), version=0)
HANDSHAKE_V1 = encode_request(SaslHandshakeRequest(mechanism="PLAIN"), version=1)
INCOMPLETE_AUTHENTICATIONS = (b"", HANDSHAKE_V0, HANDSHAKE_V1)
AUTHENTICATION = HANDSHAKE_V1 + encode_request(SaslAuthenticateRequest(auth_bytes=b"\0alice\0secret"), version=2)

TOPIC = CreatableTopic(name="t", num_partitions=1, replication_factor=1)
CREATE_TOPIC = encode_request(CreateTopicsRequest(topics=[TOPIC]), version=7)
UNREGISTER = encode_request(UnregisterControllerRequest(controller_id=STALE_ID), version=0)
WRITES = UNREGISTER + CREATE_TOPIC


def encode_every_request() -> list[bytes]:
    """Encode an empty request for each API and version of the newest release."""
    frames = []
    for key, api in release_facts("4.4").apis.items():
        schema = SCHEMA_SET.definitions.by_key(MessageKind.REQUEST, key)
        request = class_of(schema)()
        candidate_versions = sorted({0, *range(api.max + 1)})
        frames += [
            encode_request(request, version) for version in candidate_versions if version in schema.valid_versions
        ]
    return frames


async def attempt_writes(port: int, prefix: bytes, limiter: trio.CapacityLimiter) -> None:
    """Send ``prefix`` and then the writes, and wait until the server closes or resets the connection."""
    async with limiter, await trio.open_tcp_stream("127.0.0.1", port) as stream:
        await stream.send_all(prefix + WRITES)
        await stream.send_eof()
        with suppress(trio.BrokenResourceError):
            while await stream.receive_some():
                pass


@pytest.mark.extended
@pytest.mark.parametrize("kind", ["controller", "broker"])
async def test_nothing_is_written_without_authentication(kind: str) -> None:
    """Each connection sends an incomplete authentication, then one of the requests, and then two valid writes."""
    requests = encode_every_request()
    assert len(requests) > 300, "Kafka 4.4 has more than 300 combinations of API and version"
    async with arunning(
        sasl_user="alice=secret",
        broker_listen="127.0.0.1:0",
        register=f"{STALE_ID}=4.0",
        max_connections=CONCURRENT_CLIENTS + 1,
    ) as mock:
        address = mock.bootstrap if kind == "controller" else mock.bootstrap_server
        port = Address.parse(address).port
        record_count = len(mock.records)
        limiter = trio.CapacityLimiter(CONCURRENT_CLIENTS)

        async with trio.open_nursery() as nursery:
            for request, prefix in product(requests, INCOMPLETE_AUTHENTICATIONS):
                nursery.start_soon(attempt_writes, port, prefix + request, limiter)
        assert mock.records[record_count:] == []
        assert mock.received == []

        await attempt_writes(port, AUTHENTICATION, limiter)
        assert mock.records[record_count:] != [], "after authentication the same requests do write"
