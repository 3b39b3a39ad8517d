"""Fetch, key 1: the metadata log as real nodes get it (N1, N3; kafka-behaviour, §8)."""

from __future__ import annotations

from typing import Any

import pytest
import trio
import trio.testing

from kafkaproto.messages import FetchRequest, FetchResponse
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.fetch_response import PartitionData
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.entries import read_entries
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import Raft
from tests.unit.controller.fetching import build_fetch_request, catch_up, decode_batches, fetch
from tests.unit.controller.harness import HOST, PORT, Peer, build_controller_registration, running
from tests.unit.controller.quorums import running_quorum

WAITS = {"max_wait_ms": 500}


async def register(peer: Peer, node_id: int) -> None:
    """Write one record."""
    await peer.reply(build_controller_registration(node_id))


async def test_a_node_that_knows_nothing_is_told_who_leads() -> None:
    async with running() as peer:
        answer = await peer.ask(FetchResponse, build_fetch_request(0), 18)
        assert [(one.node_id, one.host, one.port) for one in answer.node_endpoints] == [(3000, HOST, PORT)]
        (found,) = answer.responses[0].partitions
        assert found.error_code == ErrorCode.FENCED_LEADER_EPOCH
        assert found.high_watermark == -1
        assert found.log_start_offset == 0
        assert found.records == b""
        assert found.current_leader.leader_id == 3000
        assert found.current_leader.leader_epoch == 1


async def test_the_whole_log_is_fetched() -> None:
    """Byte for byte what Kafka's readers take, and no record is missing."""
    async with running() as peer:
        found = await fetch(peer, 1)
        batches = decode_batches(found)
        assert [entry.message for batch in batches for entry in read_entries(batch)] == peer.records
        assert [batch.is_valid for batch in batches] == [True] * len(batches)
        assert found.high_watermark == batches[-1].last_offset + 1 == peer.controller.log.end_offset
        assert found.last_stable_offset == -1
        assert found.preferred_read_replica == -1
        assert found.aborted_transactions == []


async def led_twice(peer: Peer) -> int:
    """Let epoch 2 begin, with records in both. Returns the offset where epoch 1 ended."""
    end = peer.controller.log.end_offset
    await peer.controller.lead()
    if peer.controller.state.epoch == 1:
        peer.controller.resign()
        await peer.controller.lead()
    return end


@pytest.mark.parametrize(
    ("epoch", "offset", "last_epoch", "error"),
    [
        pytest.param(2, 5, 1, 74, id="an older epoch"),
        pytest.param(4, 5, 1, 75, id="a newer epoch"),
        pytest.param(3, 5, 4, 42, id="a last epoch that never was"),
        pytest.param(3, -1, 1, 42, id="a negative offset"),
        pytest.param(3, 5, -1, 42, id="a negative last epoch"),
        pytest.param(-1, 5, 1, 42, id="a negative epoch"),
    ],
)
async def test_refusals(epoch: int, offset: int, last_epoch: int, error: int) -> None:
    async with running() as peer:
        await led_twice(peer)
        assert peer.controller.state.epoch == 3
        found = await fetch(peer, epoch, offset, last_epoch, **WAITS)
        assert found.error_code == error
        assert found.high_watermark == -1
        assert found.records == b""


async def test_a_log_that_is_no_beginning_of_this_one() -> None:
    async with running() as peer:
        first_end = await led_twice(peer)
        end = peer.controller.log.end_offset

        async def diverging(offset: int, last_epoch: int) -> tuple[int, int]:
            found = await fetch(peer, 3, offset, last_epoch, **WAITS)
            assert found.error_code == ErrorCode.NONE
            assert found.high_watermark == end
            assert found.records == b""
            return found.diverging_epoch.epoch, found.diverging_epoch.end_offset

        assert await diverging(first_end + 1, 1) == (1, first_end)
        assert await diverging(end + 100, 3) == (3, end)
        assert await diverging(5, 0) == (0, 0)
        # No record was written in epoch 2, since nobody led in it.
        assert await diverging(first_end + 1, 2) == (1, first_end)
        assert decode_batches(await fetch(peer, 3, first_end, 1))[0].base_offset == first_end


async def test_a_node_that_starts_with_a_lost_log_gets_a_snapshot() -> None:
    """After a diverging epoch it would drop its log too, and never learn who the voters are (§ 8)."""
    async with running(raft=Raft(epoch=99, first_epoch=100)) as peer:
        end = peer.controller.log.end_offset
        found = await fetch(peer, 100, 500, 50)
        assert found.snapshot_id.end_offset == end
        assert found.snapshot_id.epoch == 100
        assert found.records == b""
        await register(peer, 1)
        assert (await fetch(peer, 100, 500, 50)).snapshot_id.end_offset == end + 1
        assert decode_batches(await fetch(peer, 100, end, 100))[0].base_offset == end
        # One that runs can't go back, and ends.
        assert (await fetch(peer, 100, 500, 50, high_watermark=400)).diverging_epoch.end_offset == 0


async def test_a_node_that_knows_a_lost_log_is_told_of_in_the_log(caplog: pytest.LogCaptureFixture) -> None:
    """Its process ends over the answer, and its own log doesn't say why."""
    async with running() as peer:
        await fetch(peer, 1, 100, 0, high_watermark=90)
        assert "node 9991 has committed records that this log lacks" in caplog.text
        caplog.clear()
        await fetch(peer, 1, 100, 0)
        assert caplog.text == ""


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ({"cluster_id": "another"}, 104),
        ({"topics": []}, 42),
        ({"topics": [FetchTopic(partitions=[FetchPartition()])]}, 42),
    ],
)
async def test_refusals_of_the_whole_request(fields: dict[str, Any], error: int) -> None:
    async with running() as peer:
        answer = await peer.ask(FetchResponse, build_fetch_request(1, **fields), 18)
        assert answer.error_code == error
        assert answer.responses == []


async def test_without_the_right_it_is_refused() -> None:
    async with running(authorizer=lambda principal, operation: False) as peer:
        assert (
            await peer.ask(FetchResponse, build_fetch_request(1), 18)
        ).error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_an_offset_within_a_batch_and_too_few_bytes_get_the_whole_batch() -> None:
    async with running() as peer:
        second = list(peer.controller.log)[1]
        assert len(second.records) > 1
        (batch,) = decode_batches(await fetch(peer, 1, second.last_offset, 1, max_bytes=1))
        assert batch.base_offset == second.base_offset
        assert batch.last_offset == second.last_offset


class Fetching:
    """One fetch that waits."""

    def __init__(self, nursery: trio.Nursery, peer: Peer, *args: int, **fields: int) -> None:
        self.found: PartitionData | None = None
        self.seconds = 0.0

        async def run() -> None:
            began = trio.current_time()
            self.found = await fetch(peer, *args, **fields)
            self.seconds = trio.current_time() - began

        nursery.start_soon(run)


async def test_a_node_that_has_everything_waits(autojump_clock: trio.testing.MockClock) -> None:
    """For as long as it allows, and no longer than until something new is there."""
    async with running() as peer, trio.open_nursery() as nursery:
        end = peer.controller.log.end_offset
        known = {"high_watermark": end, **WAITS}
        idle = Fetching(nursery, peer, 1, end, 1, **known)
        await trio.sleep(1)
        assert idle.found is not None
        assert idle.seconds == 0.5
        assert idle.found.records == b""
        woken = Fetching(nursery, peer, 1, end, 1, **known)
        await trio.testing.wait_all_tasks_blocked()
        await register(peer, 1)
        await trio.testing.wait_all_tasks_blocked()
        assert woken.found is not None
        assert woken.seconds == 0
        assert woken.found.high_watermark == end + 1
        assert [one.base_offset for one in decode_batches(woken.found)] == [end]


async def test_nobody_waits_for_ever(autojump_clock: trio.testing.MockClock) -> None:
    """Or clients that are gone would take up all connections of an idle mock."""
    async with running() as peer:
        end = peer.controller.log.end_offset
        began = trio.current_time()
        assert (await fetch(peer, 1, end, 1, high_watermark=end, max_wait_ms=2**31 - 1)).records == b""
        assert trio.current_time() - began < 60


async def test_a_newer_high_watermark_is_told_at_once(autojump_clock: trio.testing.MockClock) -> None:
    """KIP-1166, from version 18 on."""
    async with running() as peer:
        end = peer.controller.log.end_offset
        began = trio.current_time()
        assert (await fetch(peer, 1, end, 1, high_watermark=end - 1, **WAITS)).high_watermark == end
        assert trio.current_time() == began


async def test_whoever_waits_hears_of_a_new_leader(autojump_clock: trio.testing.MockClock) -> None:
    """A leader that resigned goes on naming itself, until the next epoch begins."""
    async with running() as peer, trio.open_nursery() as nursery:
        end = peer.controller.log.end_offset
        waiting = Fetching(nursery, peer, 1, end, 1, high_watermark=end, **WAITS)
        await trio.testing.wait_all_tasks_blocked()
        peer.controller.state.raft.vacate()
        await trio.testing.wait_all_tasks_blocked()
        assert waiting.found is not None
        assert waiting.seconds == 0
        assert waiting.found.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        leader = waiting.found.current_leader
        assert leader.leader_id == 3000
        assert leader.leader_epoch == 1


async def test_a_follower_names_the_leader() -> None:
    async with running_quorum("3000=4.4,3001=4.4") as quorum:
        found = await fetch(quorum[3001], 1)
        assert found.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert found.current_leader.leader_id == 3000
        assert found.current_leader.leader_epoch == 1


async def test_the_high_watermark_never_falls() -> None:
    """Neither while a commit is held nor when it fails; and what fails was never sent."""
    committer = HeldCommitter(holding=False)
    async with running(committer=committer) as peer, trio.open_nursery() as nursery:
        end = await catch_up(peer)
        committer.hold()
        nursery.start_soon(register, peer, 1)
        await committer.held()
        found = await fetch(peer, 1, end, 1)
        assert found.records == b""
        assert found.high_watermark == end
        committer.fail()
        await trio.testing.wait_all_tasks_blocked()
        epoch = peer.controller.state.epoch
        assert epoch == 2
        found = await fetch(peer, epoch, end, 1)
        assert found.high_watermark > end
        assert [one.leader_epoch for one in decode_batches(found)] == [epoch] * len(decode_batches(found))


async def test_many_may_wait_and_each_is_answered(autojump_clock: trio.testing.MockClock) -> None:
    """Records are encoded once for all of them, and nobody else waits for them."""
    async with running() as peer, trio.open_nursery() as nursery:
        end = peer.controller.log.end_offset
        waiting = [Fetching(nursery, peer, 1, end, 1, high_watermark=end, **WAITS) for _ in range(200)]
        await trio.testing.wait_all_tasks_blocked()
        await register(peer, 1)
        await trio.testing.wait_all_tasks_blocked()
        assert all(one.found is not None and one.seconds == 0 for one in waiting)
        assert len({one.found.records for one in waiting if one.found is not None}) == 1


async def test_nodes_of_4_0_ask_in_an_earlier_version() -> None:
    async with running() as peer:
        request = build_fetch_request(1)
        assert isinstance(request, FetchRequest)
        answer = await peer.ask(FetchResponse, request, 17)
        assert decode_batches(answer.responses[0].partitions[0])
