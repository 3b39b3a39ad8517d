"""Tests a connection's states and the inputs that close it, whole and byte by byte (kafka-behaviour § 3)."""

from __future__ import annotations

import tracemalloc

import pytest

from kafkaproto.messages import ApiVersionsResponse
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES, Request
from mockcontroller.exchange.requests import RequestCheck
from mockcontroller.listener.connection import NEED_DATA, Closed, Connection, ConnectionState, LocalProtocolError
from tests.unit.listener.exchanges import OVERSIZED_LENGTH, UNKNOWN_API_REQUEST, ZERO_LENGTH
from tests.unit.listener.inputs import (
    MAX_FRAME,
    SCHEMA_SET,
    CloseEvent,
    RequestEvent,
    build_connection,
    build_frame,
    build_unregister,
    drive,
    feed_whole_and_split,
    iter_pieces,
    respond,
)
from tests.unit.listener.stand_ins import build_response

# A request in hex starts with its API key, version, correlation id and client id ("0003 726177" is "raw").
# In flexible versions the header's tags follow, and then comes the body.
DESCRIBE_CLUSTER = build_frame("003c 0002 00000008 0003 726177 00  00 02 00 00")
UNDECODABLE_UNREGISTER = "UNREGISTER_CONTROLLER (94) version 0: "
MAX_LENGTH_PREFIX = MAX_FRAME.to_bytes(LENGTH_BYTES, "big")
MAX_BUFFER_OVERHEAD = 3
"""The factor by which a buffer may exceed its unread bytes, which leaves room for growth and late compaction."""


def take_request(connection: Connection) -> Request:
    event = connection.next_request()
    assert isinstance(event, Request)
    return event


def get_close_reason(data: bytes, *, end: bool = False, max_frame: int = MAX_FRAME) -> str:
    """Return why an input closes the connection, and check that it yields no request."""
    (event,) = feed_whole_and_split(data, end=end, max_frame=max_frame)
    assert isinstance(event, CloseEvent)
    return event.reason


def test_next_request_is_available_only_after_the_response() -> None:
    connection = build_connection()
    connection.receive(
        build_unregister(9990, correlation_id=1) + DESCRIBE_CLUSTER + build_unregister(9990, correlation_id=2)
    )
    assert connection.state is ConnectionState.READING
    first = take_request(connection)
    assert first.api_key == ApiKey.UNREGISTER_CONTROLLER
    assert first.correlation_id == 1
    assert connection.state.name == "MUTED"
    with pytest.raises(LocalProtocolError):
        connection.next_request()
    assert respond(connection) == build_response(correlation_id=1)
    assert take_request(connection).api_key == ApiKey.DESCRIBE_CLUSTER
    respond(connection)
    assert take_request(connection).correlation_id == 2
    respond(connection)
    assert connection.next_request() is NEED_DATA
    assert connection.buffered == 0


def test_bytes_are_buffered_while_a_request_is_pending() -> None:
    connection = build_connection()
    connection.receive(build_unregister(1, correlation_id=1))
    take_request(connection)
    connection.receive(build_unregister(2, correlation_id=2))
    respond(connection)
    assert take_request(connection).correlation_id == 2


def test_response_without_a_request_is_a_local_error() -> None:
    with pytest.raises(LocalProtocolError):
        respond(build_connection())


def test_bytes_after_eof_are_a_local_error() -> None:
    connection = build_connection()
    connection.receive(b"")
    with pytest.raises(LocalProtocolError):
        connection.receive(b"x")


@pytest.mark.parametrize("correlation_id", [0, -1, -(2**31), 2**31 - 1])
def test_any_correlation_id_is_echoed(correlation_id: int) -> None:
    connection = build_connection()
    connection.receive(build_unregister(controller_id=1, correlation_id=correlation_id))
    take_request(connection)
    response = respond(connection)
    assert response[4:8] == correlation_id.to_bytes(4, "big", signed=True)


@pytest.mark.parametrize(
    ("invalid", "message"),
    [
        (build_frame("00c8 0000 00000007 0003 726177 00 00"), "API key 200 is not served"),
        (build_frame("ffff 0000 00000007 0003 726177 00 00"), "API key -1 is not served"),
        (build_frame("0000 000d 00000007 0003 726177 00"), "PRODUCE (0) is not served"),
        (build_frame("0003 000c 00000007 0003 726177 00"), "METADATA (3) is not served"),
        (build_frame("003c 0009 00000007 0003 726177 00 00 02 00 00"), "(60) version 9 is not supported (0 to 2 are)"),
        (build_frame("003c ffff 00000007 0003 726177"), "DESCRIBE_CLUSTER (60) version -1 is not supported"),
        (build_frame("005e 0001 00000007 0003 726177 00 00000000 00"), "(94) version 1 is not supported (0 to 0 are)"),
        (bytes(4), "frame length 0 is not positive"),
        (bytes.fromhex("ffffffff"), "frame length -1 is not positive"),
        (bytes.fromhex("80000000"), "frame length -2147483648 is not positive"),
        (bytes.fromhex("06400001"), "frame length 104857601 is over the limit of 104857600 bytes"),
        (bytes.fromhex("7fffffff"), "frame length 2147483647 is over the limit"),
        (build_frame("00"), "too short"),
        (build_frame("005e 00"), "too short"),
        # Truncated in the header, in the controller id, and before the body's tags.
        (build_frame("005e 0000"), UNDECODABLE_UNREGISTER),
        (build_frame("005e 0000 00000007 0003 726177 00 0000 27"), UNDECODABLE_UNREGISTER),
        (build_frame("005e 0000 00000007 0003 726177 00 0000270f"), UNDECODABLE_UNREGISTER),
        # The client id, a tag of the body, and a tag of the header are longer than the frame.
        (build_frame("005e 0000 00000007 0064 000000270f00"), UNDECODABLE_UNREGISTER),
        (build_frame("005e 0000 00000007 0003 726177 00 0000270f 01 00 7f 6162"), UNDECODABLE_UNREGISTER),
        (build_frame("005e 0000 00000007 0003 726177 01 00 7f 61 0000270f 00"), UNDECODABLE_UNREGISTER),
        # The tag count is an overlong varint.
        (build_frame("005e 0000 00000007 0003 726177 80808080808000 0000270f 00"), UNDECODABLE_UNREGISTER),
        (build_frame("deadbeef cafebabe 0102030405060708"), "API key -8531 is not served"),
        # The header lacks its tags.
        (build_frame("0012 0063 00000007 0003 726177"), "API_VERSIONS (18) version 99: "),
        (bytes.fromhex("0000000e 0032 3030 30303030 0000 30303030"), "(50) version 12336 is not"),
        # The array of topics is longer than the frame.
        (build_frame("0013 0007 00000007 ffff 00 7fffffff"), "CREATE_TOPICS (19) version 7: "),
        (build_frame("0013 0002 00000007 ffff 7fffffff"), "CREATE_TOPICS (19) version 2: "),
    ],
)  # fmt: skip
def test_invalid_frame_closes_the_connection(invalid: bytes, message: str) -> None:
    assert message in get_close_reason(invalid)


@pytest.mark.parametrize("invalid", [ZERO_LENGTH, OVERSIZED_LENGTH, UNKNOWN_API_REQUEST])
def test_only_requests_before_an_invalid_frame_are_handled(invalid: bytes) -> None:
    events = feed_whole_and_split(
        build_unregister(1, correlation_id=1)
        + build_unregister(2, correlation_id=2)
        + invalid
        + build_unregister(3, correlation_id=3)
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
    data = build_unregister(1)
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


@pytest.mark.parametrize(
    ("version", "rest"),
    [
        pytest.param("0063", "00 02 78 02 31 00", id="version 99"),
        pytest.param("0006", "00 02 78 02 31 00 ffffffff 00", id="next version"),
        pytest.param("ffff", "", id="version -1 without header tags"),
        pytest.param("8000", "", id="lowest version"),
        pytest.param("7fff", "00", id="highest version without a body"),
    ],
)
def test_unsupported_api_versions_request_is_returned_undecoded(version: str, rest: str) -> None:
    data = build_frame(f"0012 {version} 00000007 0003 726177 {rest}")
    events = feed_whole_and_split(data + build_unregister(1))
    assert [event.api_key for event in events] == [ApiKey.API_VERSIONS, ApiKey.UNREGISTER_CONTROLLER]
    assert events[0].unsupported_version is True
    assert events[1].unsupported_version is False


def test_response_to_unsupported_api_versions_has_version_0() -> None:
    connection = build_connection()
    connection.receive(build_frame("0012 0063 00000007 0003 726177 00 02 78 02 31 00"))
    event = take_request(connection)
    assert event.client_id == "raw"
    assert event.header_version == 2
    assert event.trailing == 5
    body = ApiVersionsResponse(
        error_code=ErrorCode.UNSUPPORTED_VERSION,
        api_keys=[ApiVersion(api_key=ApiKey.API_VERSIONS, min_version=0, max_version=5)],
    )
    # The correlation id, the error code, and one range, without any tags.
    assert connection.send_response(body, version=0) == build_frame("00000007 0023 00000001 0012 0000 0005")


def test_unsupported_api_versions_closes_a_listener_without_that_api() -> None:
    connection = Connection(SCHEMA_SET, {ApiKey.UNREGISTER_CONTROLLER: (0, 0)})
    connection.receive(build_frame("0012 0063 00000007 0003 726177 00"))
    assert isinstance(connection.next_request(), Closed)


def test_accepted_version_does_not_admit_other_versions_of_its_api() -> None:
    connection = Connection(SCHEMA_SET, {ApiKey.DESCRIBE_CLUSTER: (1, 1), ApiKey.UNREGISTER_CONTROLLER: (0, 0)})
    at_version_1 = build_frame("003c 0001 00000008 0003 726177 00  00 01 00")
    connection.receive(at_version_1 * 2 + DESCRIBE_CLUSTER)
    for _ in range(2):
        assert take_request(connection).api_version == 1
        respond(connection)
    assert isinstance(connection.next_request(), Closed)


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
    events = drive(
        [DESCRIBE_CLUSTER + build_unregister(1) * 2 + build_unregister(0) + build_unregister(1)], connection=connection
    )
    assert [type(event) for event in events] == [RequestEvent] * 3 + [CloseEvent]
    assert events[-1].reason == "UNREGISTER_CONTROLLER (94) version 0: invalid id"
    assert lookups == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]


@pytest.mark.parametrize(
    ("payload", "client_id"),
    [
        # Trailing bytes.
        ("005e 0000 00000007 0003 726177 00 0000270f 00 616263", "raw"),
        # Duplicate tags, and descending tags, in the body.
        ("005e 0000 00000007 0003 726177 00 0000270f 02 00 01 61 00 01 62", "raw"),
        ("005e 0000 00000007 0003 726177 00 0000270f 02 09 01 61 03 01 62", "raw"),
        # An unknown tag in the header.
        ("005e 0000 00000007 0003 726177 01 07 02 6162 0000270f 00", "raw"),
        # Client ids of the lengths -1, -2 and 0, and one that is invalid UTF-8.
        ("005e 0000 00000007 ffff 00 0000270f 00", None),
        ("005e 0000 00000007 fffe 00 0000270f 00", None),
        ("005e 0000 00000007 0000 00 0000270f 00", ""),
        ("005e 0000 00000007 0002 fffe 00 0000270f 00", "\ufffd\ufffd"),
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


def test_requests_before_eof_are_handled_before_closing() -> None:
    events = feed_whole_and_split(
        build_unregister(1, correlation_id=1) + build_unregister(2, correlation_id=2), end=True
    )
    assert [type(event) for event in events] == [RequestEvent, RequestEvent, CloseEvent]
    assert events[-1] == CloseEvent("the peer closed the connection", by_peer=True)


@pytest.mark.parametrize(
    ("length", "message"), [(2, "after 2 bytes"), (4, "after 4 of 23 bytes"), (22, "after 22 of 23 bytes")]
)
def test_eof_within_a_frame_reports_the_bytes_received(length: int, message: str) -> None:
    data = build_unregister(1)
    assert message in get_close_reason(data[:length], end=True)
    assert len(data) == 23


def test_eof_may_arrive_while_a_request_is_pending() -> None:
    connection = build_connection()
    connection.receive(build_unregister(1))
    take_request(connection)
    connection.receive(b"")
    respond(connection)
    event = connection.next_request()
    assert isinstance(event, Closed)
    assert event.by_peer


def test_closed_is_final_and_keeps_nothing() -> None:
    connection = build_connection()
    connection.receive(ZERO_LENGTH)
    first = connection.next_request()
    connection.receive(b"x" * 100_000)
    assert connection.next_request() is first
    assert connection.buffered == 0
    assert connection.state is ConnectionState.CLOSED


def test_announced_frame_length_allocates_no_memory() -> None:
    """K5: a frame of 100 MB is announced, then little of it comes."""
    connection = build_connection()
    tracemalloc.start()
    try:
        connection.receive(MAX_LENGTH_PREFIX)
        received_bytes = 2**20
        for _ in range(16):
            connection.receive(bytes(received_bytes // 16))
            assert connection.next_request() is NEED_DATA
        _, peak = tracemalloc.get_traced_memory()
        assert peak < MAX_BUFFER_OVERHEAD * received_bytes
    finally:
        tracemalloc.stop()


def test_claimed_array_length_takes_no_memory() -> None:
    tracemalloc.start()
    try:
        assert "version 2" in get_close_reason(build_frame("0013 0002 00000007 ffff 7fffffff"))
        _, peak = tracemalloc.get_traced_memory()
        assert peak < 1_000_000
    finally:
        tracemalloc.stop()


def test_thousands_of_frames_in_one_piece_are_cut_in_place() -> None:
    """K5: the rest is not copied for each frame; the piece itself stays, and each frame is one small slice of it."""
    data = b"".join(build_unregister(controller_id=1, correlation_id=correlation_id) for correlation_id in range(5_000))
    connection = build_connection()
    connection.receive(data)
    for correlation_id in range(5_000):
        assert take_request(connection).correlation_id == correlation_id
        # White box, since copies can't be seen from outside: the piece given is still the buffer.
        assert connection._buffer is data
        respond(connection)


def test_big_frame_in_small_pieces_moves_each_byte_a_bounded_number_of_times() -> None:
    """K5: the buffer grows in place, so its address changes seldom, not with each of thousands of pieces."""
    connection = build_connection()
    connection.receive((8_000_000).to_bytes(4, "big"))
    buffers = set()
    for piece in iter_pieces(bytes(4_000_000), size=1_000):
        connection.receive(piece)
        assert connection.next_request() is NEED_DATA
        buffers.add(id(connection._buffer))
    # The first piece as it came, then one bytearray for all the others.
    assert len(buffers) <= 2


def test_backlog_that_is_fed_and_drained_in_turns_stays_small() -> None:
    connection = build_connection()
    request = build_unregister(1)
    backlog = 100
    # Every piece ends within a request, so the buffer is never empty.
    head, tail = request[:5], request[5:]
    connection.receive(request * backlog + head)
    for _ in range(2_000):
        take_request(connection)
        respond(connection)
        connection.receive(tail + head)
        assert len(connection._buffer) <= MAX_BUFFER_OVERHEAD * (backlog + 1) * len(request)
    assert connection.buffered == backlog * len(request) + len(head)


def test_each_cut_of_a_pipeline_gives_the_same_events() -> None:
    data = build_unregister(1, correlation_id=1) + DESCRIBE_CLUSTER + build_unregister(2, correlation_id=2)
    whole = drive([data])
    assert len(whole) == 3
    for cut in range(1, len(data)):
        assert drive([data[:cut], data[cut:]]) == whole
