"""Fetch of the metadata log, as real nodes send it.

The controller is node 3000, and leads in epoch 1. `fetch` acts as the observer 9991.
See docs/dev/kafka-behaviour.md, §8, and N1 and N3 in docs/dev/requirements.md.
"""

import pytest
import trio
import trio.testing

from kafkaproto.messages import FetchResponse
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.entries import read_entries
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import Raft
from tests.mock.controller.fetching import build_fetch_request, catch_up, decode_batches, fetch
from tests.mock.controller.quorums import running_quorum
from tests.support.mocks.controller_harness import HOST, PORT, build_controller_registration, running_controller

LEADER = 3000
FOLLOWER = 3001
MAX_WAIT_MS = 500
# The mock's log begins in epoch 100. The fetching node has records of an earlier log of this cluster, which is lost.
LOST_LOG_FETCH = {"epoch": 100, "offset": 500, "last_epoch": 50}
LATEST_VERSION = 18


async def write_one_record(peer):
    await peer.reply(build_controller_registration(1))


async def lead_again_in_epoch_3(peer):
    """Resign and lead again, so that epochs 1 and 3 have records and epoch 2 has none. Return where epoch 1 ends."""
    end_of_epoch_1 = peer.controller.log.end_offset
    peer.controller.resign()
    await peer.controller.lead()
    assert peer.controller.state.epoch == 3
    return end_of_epoch_1


async def test_new_node_learns_the_leader_its_epoch_and_its_endpoint():
    async with running_controller() as peer:
        response = await peer.send(FetchResponse, build_fetch_request(epoch=0), version=LATEST_VERSION)

    assert [(node.node_id, node.host, node.port) for node in response.node_endpoints] == [(LEADER, HOST, PORT)]
    (partition,) = response.responses[0].partitions
    assert partition.error_code == ErrorCode.FENCED_LEADER_EPOCH
    assert partition.high_watermark == -1
    assert partition.log_start_offset == 0
    assert partition.records == b""
    assert partition.current_leader.leader_id == LEADER
    assert partition.current_leader.leader_epoch == 1


async def test_fetch_from_offset_0_returns_every_record_in_valid_batches():
    async with running_controller() as peer:
        partition = await fetch(peer, epoch=1)

    batches = decode_batches(partition)
    fetched_records = []
    for batch in batches:
        assert batch.is_valid
        fetched_records += [entry.message for entry in read_entries(batch)]
    assert fetched_records == peer.records
    assert partition.high_watermark == peer.controller.log.end_offset
    assert partition.high_watermark == batches[-1].last_offset + 1
    assert partition.last_stable_offset == -1
    assert partition.preferred_read_replica == -1
    assert partition.aborted_transactions == []


@pytest.mark.parametrize(
    ("epoch", "offset", "last_epoch", "expected_error"),
    [
        pytest.param(2, 5, 1, ErrorCode.FENCED_LEADER_EPOCH, id="older epoch"),
        pytest.param(4, 5, 1, ErrorCode.UNKNOWN_LEADER_EPOCH, id="newer epoch"),
        pytest.param(3, 5, 4, ErrorCode.INVALID_REQUEST, id="last epoch in the future"),
        pytest.param(3, -1, 1, ErrorCode.INVALID_REQUEST, id="negative offset"),
        pytest.param(3, 5, -1, ErrorCode.INVALID_REQUEST, id="negative last epoch"),
        pytest.param(-1, 5, 1, ErrorCode.INVALID_REQUEST, id="negative epoch"),
    ],
)
async def test_invalid_epoch_or_offset_is_rejected(epoch, offset, last_epoch, expected_error):
    async with running_controller() as peer:
        await lead_again_in_epoch_3(peer)

        partition = await fetch(peer, epoch, offset, last_epoch, max_wait_ms=MAX_WAIT_MS)

    assert partition.error_code == expected_error
    assert partition.high_watermark == -1
    assert partition.records == b""


async def test_diverging_node_learns_the_last_common_epoch_and_its_end():
    async with running_controller() as peer:
        end_of_epoch_1 = await lead_again_in_epoch_3(peer)
        log_end = peer.controller.log.end_offset

        async def check_divergence(*, offset, last_epoch, common_epoch, common_end):
            partition = await fetch(peer, epoch=3, offset=offset, last_epoch=last_epoch, max_wait_ms=MAX_WAIT_MS)
            assert partition.error_code == ErrorCode.NONE
            assert partition.high_watermark == log_end
            assert partition.records == b""
            assert partition.diverging_epoch.epoch == common_epoch
            assert partition.diverging_epoch.end_offset == common_end

        await check_divergence(offset=end_of_epoch_1 + 1, last_epoch=1, common_epoch=1, common_end=end_of_epoch_1)
        await check_divergence(offset=end_of_epoch_1 + 1, last_epoch=2, common_epoch=1, common_end=end_of_epoch_1)
        await check_divergence(offset=log_end + 100, last_epoch=3, common_epoch=3, common_end=log_end)
        await check_divergence(offset=5, last_epoch=0, common_epoch=0, common_end=0)


async def test_node_at_the_end_of_an_earlier_epoch_gets_the_following_records():
    async with running_controller() as peer:
        end_of_epoch_1 = await lead_again_in_epoch_3(peer)

        partition = await fetch(peer, epoch=3, offset=end_of_epoch_1, last_epoch=1)

    assert decode_batches(partition)[0].base_offset == end_of_epoch_1


async def test_starting_node_with_a_lost_log_gets_a_current_snapshot():
    """After a diverging epoch it would drop its log too, but never learn who the voters are."""
    async with running_controller(raft=Raft(epoch=99, first_epoch=100)) as peer:
        log_end = peer.controller.log.end_offset

        partition = await fetch(peer, **LOST_LOG_FETCH)
        assert partition.snapshot_id.end_offset == log_end
        assert partition.snapshot_id.epoch == 100
        assert partition.records == b""


async def test_log_continues_after_a_snapshot_although_a_later_fetch_got_a_newer_one():
    async with running_controller(raft=Raft(epoch=99, first_epoch=100)) as peer:
        log_end = peer.controller.log.end_offset
        await fetch(peer, **LOST_LOG_FETCH)
        await write_one_record(peer)
        partition = await fetch(peer, **LOST_LOG_FETCH)
        assert partition.snapshot_id.end_offset == log_end + 1
        partition = await fetch(peer, epoch=100, offset=log_end, last_epoch=100)
        assert decode_batches(partition)[0].base_offset == log_end


async def test_running_node_with_a_lost_log_gets_a_diverging_epoch():
    """A running node has a high watermark, below which it cannot go back to a snapshot."""
    async with running_controller(raft=Raft(epoch=99, first_epoch=100)) as peer:
        partition = await fetch(peer, **LOST_LOG_FETCH, high_watermark=400)

    assert partition.diverging_epoch.end_offset == 0


async def test_mock_warns_about_a_node_that_has_committed_records_it_lacks(caplog):
    """That node exits when it gets the response, and its own log does not say why."""
    async with running_controller() as peer:
        await fetch(peer, epoch=1, offset=100, high_watermark=90)

    assert "node 9991 has committed records that this log lacks" in caplog.text


async def test_mock_does_not_warn_about_a_diverging_node_without_a_high_watermark(caplog):
    async with running_controller() as peer:
        await fetch(peer, epoch=1, offset=100)

    assert caplog.text == ""


@pytest.mark.parametrize(
    ("fields", "expected_error"),
    [
        ({"cluster_id": "another"}, ErrorCode.INCONSISTENT_CLUSTER_ID),
        ({"topics": []}, ErrorCode.INVALID_REQUEST),
        ({"topics": [FetchTopic(partitions=[FetchPartition()])]}, ErrorCode.INVALID_REQUEST),
    ],
)
async def test_fetch_of_another_cluster_or_topic_fails_as_a_whole(fields, expected_error):
    async with running_controller() as peer:
        response = await peer.send(FetchResponse, build_fetch_request(epoch=1, **fields), version=LATEST_VERSION)

    assert response.error_code == expected_error
    assert response.responses == []


async def test_fetch_without_permission_is_rejected():
    async with running_controller(authorizer=lambda principal, operation: False) as peer:
        response = await peer.send(FetchResponse, build_fetch_request(epoch=1), version=LATEST_VERSION)

    assert response.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_offset_within_a_batch_gets_the_whole_batch_even_above_max_bytes():
    async with running_controller() as peer:
        stored_batch = list(peer.controller.log)[1]
        assert len(stored_batch.records) > 1

        partition = await fetch(peer, epoch=1, offset=stored_batch.last_offset, last_epoch=1, max_bytes=1)

    (fetched_batch,) = decode_batches(partition)
    assert fetched_batch.base_offset == stored_batch.base_offset
    assert fetched_batch.last_offset == stored_batch.last_offset


async def test_follower_rejects_a_fetch_and_names_the_leader():
    async with running_quorum(f"{LEADER}=4.4,{FOLLOWER}=4.4") as quorum:
        partition = await fetch(quorum[FOLLOWER], epoch=1)

    assert partition.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
    assert partition.current_leader.leader_id == LEADER
    assert partition.current_leader.leader_epoch == 1


async def test_records_of_a_failed_commit_are_never_sent_and_the_high_watermark_never_falls():
    committer = HeldCommitter(holding=False)
    async with running_controller(committer=committer) as peer, trio.open_nursery() as nursery:
        committed_end = await catch_up(peer)
        committer.hold()
        nursery.start_soon(write_one_record, peer)
        await committer.held()

        partition = await fetch(peer, epoch=1, offset=committed_end, last_epoch=1)
        assert partition.records == b""
        assert partition.high_watermark == committed_end

        committer.fail()
        await trio.testing.wait_all_tasks_blocked()
        # The failed commit ends the epoch, and the only voter is elected again.
        assert peer.controller.state.epoch == 2

        partition = await fetch(peer, epoch=2, offset=committed_end, last_epoch=1)
        assert partition.high_watermark > committed_end
        assert {batch.leader_epoch for batch in decode_batches(partition)} == {2}


async def test_version_17_of_kafka_4_0_gets_records_too():
    async with running_controller() as peer:
        response = await peer.send(FetchResponse, build_fetch_request(epoch=1), version=17)

    assert decode_batches(response.responses[0].partitions[0])
