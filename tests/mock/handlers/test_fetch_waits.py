"""A Fetch at the end of the metadata log waits for a change. The tests run on a virtual clock.

The controller is node 3000, and leads in epoch 1. `fetch` acts as the observer 9991.
See docs/dev/kafka-behaviour.md, §8, and N1 and N3 in docs/dev/requirements.md.
"""

import pytest
import trio
import trio.testing

from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.controller.fetching import decode_batches, fetch
from tests.support.mocks.controller_harness import build_controller_registration, running_controller

LEADER = 3000
MAX_WAIT_MS = 500


async def write_one_record(peer):
    await peer.reply(build_controller_registration(1))


class LongPoll:
    """A fetch in the background, by a node of epoch 1 that has the whole log and its high watermark."""

    def __init__(self, nursery, peer):
        self.partition = None
        """The result, once there is one."""
        self.waited_s = None
        nursery.start_soon(self._run, peer, peer.controller.log.end_offset)

    async def _run(self, peer, end):
        start = trio.current_time()
        self.partition = await fetch(
            peer, epoch=1, offset=end, last_epoch=1, high_watermark=end, max_wait_ms=MAX_WAIT_MS
        )
        self.waited_s = trio.current_time() - start


async def test_caught_up_node_waits_for_max_wait_ms(autojump_clock):
    async with running_controller() as peer, trio.open_nursery() as nursery:
        poll = LongPoll(nursery, peer)

    assert poll.waited_s == MAX_WAIT_MS / 1000
    assert poll.partition.records == b""


@pytest.mark.parametrize("poll_count", [1, 200])
async def test_new_record_ends_every_wait_at_once(autojump_clock, poll_count):
    async with running_controller() as peer, trio.open_nursery() as nursery:
        log_end = peer.controller.log.end_offset
        polls = [LongPoll(nursery, peer) for _ in range(poll_count)]
        await trio.testing.wait_all_tasks_blocked()

        await write_one_record(peer)

    assert len({poll.partition.records for poll in polls}) == 1
    for poll in polls:
        assert poll.waited_s == 0
        assert poll.partition.high_watermark == log_end + 1
        assert [batch.base_offset for batch in decode_batches(poll.partition)] == [log_end]


async def test_wait_is_capped_below_a_minute(autojump_clock):
    """Otherwise clients that are gone would occupy all connections of an idle mock."""
    async with running_controller() as peer:
        end = peer.controller.log.end_offset
        start = trio.current_time()

        partition = await fetch(peer, epoch=1, offset=end, last_epoch=1, high_watermark=end, max_wait_ms=2**31 - 1)

        assert partition.records == b""
        assert trio.current_time() - start < 60


async def test_node_with_an_older_high_watermark_does_not_wait(autojump_clock):
    """KIP-1166, from version 18 on."""
    async with running_controller() as peer:
        end = peer.controller.log.end_offset
        start = trio.current_time()

        partition = await fetch(
            peer, epoch=1, offset=end, last_epoch=1, high_watermark=end - 1, max_wait_ms=MAX_WAIT_MS
        )

        assert partition.high_watermark == end
        assert trio.current_time() == start


async def test_resignation_ends_a_wait_at_once(autojump_clock):
    async with running_controller() as peer, trio.open_nursery() as nursery:
        poll = LongPoll(nursery, peer)
        await trio.testing.wait_all_tasks_blocked()

        peer.controller.state.raft.vacate()

    assert poll.waited_s == 0
    assert poll.partition.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
    # A leader that has resigned keeps naming itself until the next epoch begins.
    assert poll.partition.current_leader.leader_id == LEADER
    assert poll.partition.current_leader.leader_epoch == 1
