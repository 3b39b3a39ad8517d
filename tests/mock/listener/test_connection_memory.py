"""Tests that a connection's memory and copying stay proportional to the bytes that it receives.

This covers K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import tracemalloc

from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.listener.connection import NEED_DATA
from tests.mock.listener.frames import build_frame, build_unregister
from tests.mock.listener.inputs import MAX_FRAME, build_connection, get_close_reason, iter_pieces, respond, take_request

MAX_LENGTH_PREFIX = MAX_FRAME.to_bytes(LENGTH_BYTES, "big")
MAX_BUFFER_OVERHEAD = 3
"""The factor by which a buffer may exceed its unread bytes, which leaves room for growth and late compaction."""


def test_announced_frame_length_allocates_no_memory() -> None:
    """The largest allowed frame is announced, but only 1 MiB of it arrives."""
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
    # CreateTopics v2 with a null client id, which announces 2**31 - 1 topics and then ends.
    frame = build_frame("0013 0002 00000007 ffff 7fffffff")
    tracemalloc.start()
    try:
        assert "version 2" in get_close_reason(frame)
        _, peak = tracemalloc.get_traced_memory()
        assert peak < 1_000_000, "even one byte for each topic would take 2 GB"
    finally:
        tracemalloc.stop()


def test_thousands_of_frames_in_one_piece_are_cut_in_place() -> None:
    """Copying the remaining bytes after each frame would take quadratic time."""
    data = b"".join(build_unregister(controller_id=1, correlation_id=correlation_id) for correlation_id in range(5_000))
    connection = build_connection()
    connection.receive(data)
    for correlation_id in range(5_000):
        assert take_request(connection).correlation_id == correlation_id
        # White box, since copies can't be seen from outside: the piece given is still the buffer.
        assert connection._buffer is data
        respond(connection)


def test_big_frame_in_small_pieces_moves_each_byte_a_bounded_number_of_times() -> None:
    """The buffer grows in place. Replacing it for each piece would take quadratic time."""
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
    request = build_unregister(controller_id=1)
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
