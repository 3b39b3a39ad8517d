"""Tests which results and errors concurrent reads report."""

import pytest
import trio

from kafkaproto.client import ConnectionClosedError, ConnectionLostError
from kafkaproto.client.concurrency import gather
from tests.support.client.scripted_cluster import LEADER


async def test_results_have_the_order_of_the_items(autojump_clock):
    async def wait(seconds):
        await trio.sleep(seconds)
        return seconds

    assert await gather(wait, [3, 1, 2]) == [3, 1, 2]
    assert trio.current_time() == 3


async def test_cause_of_a_closed_connection_is_raised_in_place_of_its_effect():
    async def fail(error):
        raise error

    with pytest.raises(ConnectionLostError):
        await gather(fail, [ConnectionClosedError(LEADER), ConnectionLostError(LEADER, "Metadata", "timed out")])
