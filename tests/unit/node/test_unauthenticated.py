"""L2: there is no way to write without a login. Every api in every version is tried, at both kinds of listeners."""

from __future__ import annotations

import pytest
import trio

from kafkaproto import SchemaSet
from kafkaproto.messages import (
    CreateTopicsRequest,
    SaslAuthenticateRequest,
    SaslHandshakeRequest,
    UnregisterControllerRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.classes import class_of
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.protocol.releases import release_facts
from kafkaproto.schema.model import MessageKind
from mockcontroller import arunning

SCHEMA_SET = SchemaSet.bundled()
AT_ONCE = 20


def asked(body: Message, version: int) -> bytes:
    return SCHEMA_SET.encode_request(body, version, correlation_id=1, client_id="x")


BEFORE = (b"", asked(SaslHandshakeRequest(mechanism="PLAIN"), 0), asked(SaslHandshakeRequest(mechanism="PLAIN"), 1))
LOGIN = BEFORE[-1] + asked(SaslAuthenticateRequest(auth_bytes=b"\0alice\0secret"), 2)
WRITES = asked(UnregisterControllerRequest(controller_id=9990), 0) + asked(
    CreateTopicsRequest(topics=[CreatableTopic(name="t", num_partitions=1, replication_factor=1)]), 7
)


def every_request() -> list[bytes]:
    """An empty request of each api in each version that any listener of the newest release knows."""
    found = []
    for key, api in release_facts("4.4").apis.items():
        schema = SCHEMA_SET.definitions.by_key(MessageKind.REQUEST, key)
        versions = [one for one in range(max(api.max, 0) + 1) if one in schema.valid_versions]
        found += [asked(class_of(schema)(), version) for version in versions]
    return found


@pytest.mark.parametrize("kind", ["controller", "broker"])
async def test_nothing_is_written_without_a_login(kind: str) -> None:
    requests = every_request()
    assert len(requests) > 300
    async with arunning(
        sasl_user="alice=secret", broker_listen="127.0.0.1:0", register="9990=4.0", max_connections=AT_ONCE + 1
    ) as mock:
        port = int((mock.bootstrap if kind == "controller" else mock.bootstrap_server).rpartition(":")[2])
        before = len(mock.records)
        limiter = trio.CapacityLimiter(AT_ONCE)

        async def attempt(data: bytes) -> None:
            async with limiter, await trio.open_tcp_stream("127.0.0.1", port) as stream:
                await stream.send_all(data + WRITES)
                await stream.send_eof()
                try:
                    while await stream.receive_some():
                        pass
                except trio.BrokenResourceError:
                    pass

        async with trio.open_nursery() as nursery:
            for request in requests:
                for first in BEFORE:
                    nursery.start_soon(attempt, first + request)
        assert mock.records[before:] == []
        assert mock.received == []
        await attempt(LOGIN)
        assert mock.records[before:] != [], "with a login the same requests do write"
