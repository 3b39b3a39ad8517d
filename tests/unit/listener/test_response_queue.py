"""Tests that ready responses do not wait for a later response of the same connection."""

import trio
import trio.testing

from mockcontroller.listener.response_queue import ResponseQueue


async def test_response_that_is_queued_during_a_blocked_send_is_sent_after_it(nursery, autojump_clock):
    # A lockstep stream has no buffer, so a send blocks until the client reads.
    server_stream, client_stream = trio.testing.lockstep_stream_pair()
    queue = ResponseQueue(server_stream)

    for response in (b"first", b"second"):
        queue.gathered.append(response)
        queue.send_if_next_is_late(nursery)
        await trio.testing.wait_all_tasks_blocked()

    with trio.fail_after(1):
        assert await client_stream.receive_some() == b"first"
        assert await client_stream.receive_some() == b"second"
