"""Tests how responses are sent when they become ready during a send to a slow client."""

import trio
import trio.testing

from mockcontroller.listener.response_queue import ResponseQueue


async def block_first_send(nursery, next_response):
    """Queue ``next_response`` while the send of b"first" is blocked, and return the queue and the client's stream."""
    # A lockstep stream has no buffer, so a send blocks until the client reads.
    server_stream, client_stream = trio.testing.lockstep_stream_pair()
    queue = ResponseQueue(server_stream)
    for response in (b"first", next_response):
        queue.gathered.append(response)
        queue.send_if_next_is_late(nursery)
        await trio.testing.wait_all_tasks_blocked()
    return queue, client_stream


async def test_response_that_is_queued_during_a_blocked_send_is_sent_after_it(nursery, autojump_clock):
    _, client_stream = await block_first_send(nursery, next_response=b"second")

    with trio.fail_after(1):
        assert await client_stream.receive_some() == b"first"
        assert await client_stream.receive_some() == b"second"


async def test_burst_that_begins_during_a_blocked_send_goes_out_in_one_send(nursery):
    queue, client_stream = await block_first_send(nursery, next_response=b"a")
    assert await client_stream.receive_some() == b"first"

    for response in (b"b", b"c", b"d", b"e"):
        await trio.lowlevel.checkpoint()
        queue.gathered.append(response)
        queue.send_if_next_is_late(nursery)

    assert await client_stream.receive_some() == b"abcde"
