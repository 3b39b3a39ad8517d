"""Tests which frames a connection accepts, and which ones close it.

A request in hex starts with its API key, version, correlation id and client id ("0003 726177" is "raw"). In flexible
versions the header's tags follow, and then comes the body. The keys are 0012 for ApiVersions, 003c for DescribeCluster
and 005e for UnregisterController. By default, a connection serves the APIs of a 4.4 controller. See
docs/dev/kafka-behaviour.md, section 3.
"""

from __future__ import annotations

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.exchange.requests import RequestCheck
from mockcontroller.listener.connection import NEED_DATA, Connection, ConnectionState
from tests.mock.listener.exchanges import DESCRIBE_CLUSTER, OVERSIZED_LENGTH, UNKNOWN_API_REQUEST, ZERO_LENGTH
from tests.mock.listener.frames import build_frame, build_unregister
from tests.mock.listener.inputs import (
    MAX_FRAME,
    SCHEMA_SET,
    CloseEvent,
    RequestEvent,
    build_connection,
    drive,
    feed_whole_and_split,
    get_close_reason,
    take_request,
)

UNDECODABLE_UNREGISTER = "UNREGISTER_CONTROLLER (94) version 0: "
MAX_LENGTH_PREFIX = MAX_FRAME.to_bytes(LENGTH_BYTES, "big")


@pytest.mark.parametrize(
    ("invalid", "message"),
    [
        pytest.param(
            build_frame("00c8 0000 00000007 0003 726177 00 00"), "API key 200 is not served", id="unknown API key"
        ),
        pytest.param(
            build_frame("ffff 0000 00000007 0003 726177 00 00"), "API key -1 is not served", id="negative API key"
        ),
        pytest.param(
            build_frame("0000 000d 00000007 0003 726177 00"), "PRODUCE (0) is not served", id="Produce is for brokers"
        ),
        pytest.param(
            build_frame("0003 000c 00000007 0003 726177 00"), "METADATA (3) is not served", id="Metadata is for brokers"
        ),
        pytest.param(
            build_frame("003c 0009 00000007 0003 726177 00 00 02 00 00"),
            "(60) version 9 is not supported (0 to 2 are)",
            id="version too high",
        ),
        pytest.param(
            build_frame("003c ffff 00000007 0003 726177"),
            "DESCRIBE_CLUSTER (60) version -1 is not supported",
            id="negative version",
        ),
        pytest.param(
            build_frame("005e 0001 00000007 0003 726177 00 00000000 00"),
            "(94) version 1 is not supported (0 to 0 are)",
            id="next version",
        ),
        pytest.param(bytes(4), "frame length 0 is not positive", id="zero length"),
        pytest.param(bytes.fromhex("ffffffff"), "frame length -1 is not positive", id="negative length"),
        pytest.param(bytes.fromhex("80000000"), "frame length -2147483648 is not positive", id="lowest length"),
        pytest.param(
            (MAX_FRAME + 1).to_bytes(LENGTH_BYTES, "big"),
            f"frame length {MAX_FRAME + 1} is over the limit of {MAX_FRAME} bytes",
            id="one byte over the limit",
        ),
        pytest.param(bytes.fromhex("7fffffff"), "frame length 2147483647 is over the limit", id="highest length"),
        pytest.param(build_frame("00"), "too short", id="truncated API key"),
        pytest.param(build_frame("005e 00"), "too short", id="truncated version"),
        pytest.param(build_frame("005e 0000"), UNDECODABLE_UNREGISTER, id="truncated header"),
        pytest.param(
            build_frame("005e 0000 00000007 0003 726177 00 0000 27"),
            UNDECODABLE_UNREGISTER,
            id="truncated controller id",
        ),
        pytest.param(
            build_frame("005e 0000 00000007 0003 726177 00 0000270f"), UNDECODABLE_UNREGISTER, id="body without tags"
        ),
        pytest.param(
            build_frame("005e 0000 00000007 0064 000000270f00"),
            UNDECODABLE_UNREGISTER,
            id="client id longer than the frame",
        ),
        pytest.param(
            build_frame("005e 0000 00000007 0003 726177 00 0000270f 01 00 7f 6162"),
            UNDECODABLE_UNREGISTER,
            id="body tag longer than the frame",
        ),
        pytest.param(
            build_frame("005e 0000 00000007 0003 726177 01 00 7f 61 0000270f 00"),
            UNDECODABLE_UNREGISTER,
            id="header tag longer than the frame",
        ),
        pytest.param(
            build_frame("005e 0000 00000007 0003 726177 80808080808000 0000270f 00"),
            UNDECODABLE_UNREGISTER,
            id="overlong varint as tag count",
        ),
        pytest.param(
            build_frame("deadbeef cafebabe 0102030405060708"), "API key -8531 is not served", id="arbitrary bytes"
        ),
        pytest.param(
            build_frame("0012 0063 00000007 0003 726177"), "API_VERSIONS (18) version 99: ", id="header without tags"
        ),
        pytest.param(
            bytes.fromhex("0000000e 0032 3030 30303030 0000 30303030"),
            "(50) version 12336 is not",
            id="ASCII digits as version",
        ),
        pytest.param(
            build_frame("0013 0007 00000007 ffff 00 7fffffff"),
            "CREATE_TOPICS (19) version 7: ",
            id="compact array longer than the frame",
        ),
        pytest.param(
            build_frame("0013 0002 00000007 ffff 7fffffff"),
            "CREATE_TOPICS (19) version 2: ",
            id="array longer than the frame",
        ),
    ],
)
def test_invalid_frame_closes_the_connection(invalid: bytes, message: str) -> None:
    assert message in get_close_reason(invalid)


@pytest.mark.parametrize("invalid", [ZERO_LENGTH, OVERSIZED_LENGTH, UNKNOWN_API_REQUEST])
def test_only_requests_before_an_invalid_frame_are_handled(invalid: bytes) -> None:
    events = feed_whole_and_split(
        build_unregister(controller_id=1, correlation_id=1)
        + build_unregister(controller_id=2, correlation_id=2)
        + invalid
        + build_unregister(controller_id=3, correlation_id=3)
    )
    assert [type(event) for event in events] == [RequestEvent, RequestEvent, CloseEvent]
    assert [event.correlation_id for event in events[:2]] == [1, 2]


def test_large_frame_within_the_limit_is_waited_for_whatever_its_key() -> None:
    """Like Kafka, the connection inspects a request only once it is complete."""
    connection = build_connection()
    connection.receive(MAX_LENGTH_PREFIX + bytes(16))
    assert connection.next_request() is NEED_DATA
    assert connection.state is ConnectionState.READING


def test_frame_limit_counts_the_bytes_after_the_length() -> None:
    data = build_unregister(controller_id=1)
    size = len(data) - LENGTH_BYTES
    assert [type(event) for event in feed_whole_and_split(data, max_frame=size)] == [RequestEvent]
    assert f"frame length {size} is over the limit of {size - 1} bytes" in get_close_reason(data, max_frame=size - 1)


@pytest.mark.parametrize(
    ("start", "protocol"),
    [
        (b"GET / HTTP/1.1\r\n\r\n", "HTTP"),
        (b"POST /v1 HTTP/1.1\r\n\r\n", "HTTP"),
        (b"HEAD / HTTP/1.0\r\n\r\n", "HTTP"),
        (b"OPTIONS * HTTP/1.1\r\n\r\n", "HTTP"),
        (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "HTTP/2"),
        (bytes.fromhex("16030100c8010000c40303"), "TLS"),
        (b"SSH-2.0-OpenSSH_9.6\r\n", "SSH"),
        (b"PROXY TCP4 10.0.0.1 10.0.0.2 1 2\r\n", "the PROXY protocol"),
        (b"ruok", "a ZooKeeper command"),
    ],
)
def test_other_protocols_are_named(start: bytes, protocol: str) -> None:
    assert f"it looks like {protocol}" in get_close_reason(start)


def test_tls_start_shorter_than_a_frame_length_keeps_the_connection_open() -> None:
    assert feed_whole_and_split(bytes.fromhex("160303")) == []


def test_request_check_is_looked_up_once_per_api_and_closes_the_connection_if_it_fails() -> None:
    lookups = []

    def reject_id_0(request):
        return "invalid id" if request.controller_id == 0 else None

    def find_check(key: int) -> RequestCheck | None:
        lookups.append(key)
        return reject_id_0 if key == ApiKey.UNREGISTER_CONTROLLER else None

    connection = Connection(
        SCHEMA_SET, {ApiKey.DESCRIBE_CLUSTER: (2, 2), ApiKey.UNREGISTER_CONTROLLER: (0, 0)}, check_of=find_check
    )
    valid = build_unregister(controller_id=1)
    invalid = build_unregister(controller_id=0)
    events = drive([DESCRIBE_CLUSTER + valid + valid + invalid + valid], connection=connection)
    assert [type(event) for event in events] == [RequestEvent] * 3 + [CloseEvent]
    assert events[-1].reason == "UNREGISTER_CONTROLLER (94) version 0: invalid id"
    assert lookups == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]


@pytest.mark.parametrize(
    ("payload", "client_id"),
    [
        pytest.param("005e 0000 00000007 0003 726177 00 0000270f 00 616263", "raw", id="trailing bytes"),
        pytest.param(
            "005e 0000 00000007 0003 726177 00 0000270f 02 00 01 61 00 01 62", "raw", id="duplicate body tags"
        ),
        pytest.param(
            "005e 0000 00000007 0003 726177 00 0000270f 02 09 01 61 03 01 62", "raw", id="descending body tags"
        ),
        pytest.param("005e 0000 00000007 0003 726177 01 07 02 6162 0000270f 00", "raw", id="unknown header tag"),
        pytest.param("005e 0000 00000007 ffff 00 0000270f 00", None, id="client id of length -1"),
        pytest.param("005e 0000 00000007 fffe 00 0000270f 00", None, id="client id of length -2"),
        pytest.param("005e 0000 00000007 0000 00 0000270f 00", "", id="empty client id"),
        pytest.param("005e 0000 00000007 0002 fffe 00 0000270f 00", "\ufffd\ufffd", id="client id of invalid UTF-8"),
    ],
)
def test_irregular_frames_that_kafka_accepts_are_accepted(payload: str, client_id: str | None) -> None:
    (event,) = feed_whole_and_split(build_frame(payload))
    assert event.api_key == ApiKey.UNREGISTER_CONTROLLER
    assert event.api_version == 0
    assert event.correlation_id == 7

    connection = build_connection()
    connection.receive(build_frame(payload))
    assert take_request(connection).client_id == client_id
