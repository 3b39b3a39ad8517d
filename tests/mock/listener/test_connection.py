"""Tests a connection's states: reading, muted until it has responded, and closed.

Receiving empty bytes means EOF. See docs/dev/kafka-behaviour.md, section 3.
"""

from __future__ import annotations

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.listener.connection import NEED_DATA, Closed, ConnectionState, LocalProtocolError
from tests.mock.listener.exchanges import DESCRIBE_CLUSTER, ZERO_LENGTH
from tests.mock.listener.frames import build_response, build_unregister
from tests.mock.listener.inputs import (
    CloseEvent,
    RequestEvent,
    build_connection,
    drive,
    feed_whole_and_split,
    get_close_reason,
    respond,
    take_request,
)

FRAME_SIZE = len(build_unregister(controller_id=1))


def test_next_request_is_available_only_after_the_response() -> None:
    connection = build_connection()
    connection.receive(
        build_unregister(controller_id=9990, correlation_id=1)
        + DESCRIBE_CLUSTER
        + build_unregister(controller_id=9990, correlation_id=2)
    )
    assert connection.state is ConnectionState.READING
    first = take_request(connection)
    assert first.api_key == ApiKey.UNREGISTER_CONTROLLER
    assert first.correlation_id == 1
    assert connection.state is ConnectionState.MUTED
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
    connection.receive(build_unregister(controller_id=1, correlation_id=1))
    take_request(connection)
    connection.receive(build_unregister(controller_id=2, correlation_id=2))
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
    assert respond(connection) == build_response(correlation_id)


def test_requests_before_eof_are_handled_before_closing() -> None:
    events = feed_whole_and_split(
        build_unregister(controller_id=1, correlation_id=1) + build_unregister(controller_id=2, correlation_id=2),
        end=True,
    )
    assert [type(event) for event in events] == [RequestEvent, RequestEvent, CloseEvent]
    assert events[-1] == CloseEvent("the peer closed the connection", by_peer=True)


@pytest.mark.parametrize(
    ("length", "message"),
    [
        pytest.param(2, "after 2 bytes", id="within the length"),
        pytest.param(LENGTH_BYTES, f"after {LENGTH_BYTES} of {FRAME_SIZE} bytes", id="after the length"),
        pytest.param(FRAME_SIZE - 1, f"after {FRAME_SIZE - 1} of {FRAME_SIZE} bytes", id="before the last byte"),
    ],
)
def test_eof_within_a_frame_reports_the_bytes_received(length: int, message: str) -> None:
    data = build_unregister(controller_id=1)
    assert message in get_close_reason(data[:length], end=True)


def test_eof_may_arrive_while_a_request_is_pending() -> None:
    connection = build_connection()
    connection.receive(build_unregister(controller_id=1))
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


def test_each_cut_of_a_pipeline_gives_the_same_events() -> None:
    data = (
        build_unregister(controller_id=1, correlation_id=1)
        + DESCRIBE_CLUSTER
        + build_unregister(controller_id=2, correlation_id=2)
    )
    whole = drive([data])
    assert len(whole) == 3
    for cut in range(1, len(data)):
        assert drive([data[:cut], data[cut:]]) == whole
