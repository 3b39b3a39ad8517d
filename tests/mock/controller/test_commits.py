"""Tests writes whose commit is held, released or failed (U1).

A write changes the pending state at once, and the committed state when its committer is released. Most tests write by
unregistering ``STALE_ID``, a controller that the option ``register=[STALE_4_0]`` has registered.

Requirement ids, such as U1, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

from collections import Counter

import pytest
import trio
import trio.testing

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import (
    ApiVersionsRequest,
    DescribeClusterRequest,
    DescribeClusterResponse,
    LeaderChangeMessage,
    RegisterControllerRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import NotLeaderError
from tests.mock.controller.quorums import describe_quorum
from tests.support.mocks.controller_harness import (
    MV_4_4,
    STALE_4_0,
    STALE_ID,
    Peer,
    build_controller_registration,
    dispatch_request,
    running_controller,
)

NODE_ID = 3000
"""The default id of the controller under test."""
FIRST_EPOCH = 1
DECOMMISSIONING_RELEASE = "4.2"
"""This release marks a registration as decommissioned instead of deleting it, so a repeated request succeeds."""
BOOTSTRAP_FEATURES_EPOCH = 11
"""The last offset of the bootstrap transaction, which sets the features."""
LOWEST_METADATA_VERSION = 7


class BackgroundUnregistrations:
    """Sends requests in the background. ``codes`` has each controller id and error code, in response order."""

    def __init__(self, peer: Peer, nursery: trio.Nursery) -> None:
        self._peer = peer
        self._nursery = nursery
        self.codes: list[tuple[int, int]] = []

    async def send(self, controller_id: int) -> None:
        """Start a request, and wait until all tasks are blocked."""
        self._nursery.start_soon(self._unregister, controller_id)
        await trio.testing.wait_all_tasks_blocked()

    async def _unregister(self, controller_id: int) -> None:
        error_code = await self._peer.unregister_controller(controller_id)
        self.codes.append((controller_id, error_code))


def check_log_gained_only_a_leader_change(log, *, log_before, epoch) -> None:
    *earlier_batches, last_batch = log
    assert earlier_batches == log_before
    assert last_batch.epoch == epoch
    assert last_batch.control is True
    assert isinstance(last_batch.records[0].message, LeaderChangeMessage)


async def test_duplicate_requests_under_a_held_commit_write_one_record() -> None:
    """U1, D6: the second request sees the pending state, and its response waits for the first one's commit."""
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(release=DECOMMISSIONING_RELEASE, committer=committer, register=[STALE_4_0]) as peer,
        trio.open_nursery() as nursery,
    ):
        unregistrations = BackgroundUnregistrations(peer, nursery)
        record_count = len(peer.records)

        committer.hold()
        await unregistrations.send(STALE_ID)
        await unregistrations.send(STALE_ID)
        assert unregistrations.codes == []
        assert [record.NAME for record in peer.records[record_count:]] == ["RegisterControllerRecord"]

        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert unregistrations.codes == [(STALE_ID, ErrorCode.NONE), (STALE_ID, ErrorCode.NONE)]
        assert len(peer.records) == record_count + 1


async def test_reads_see_the_committed_state_while_a_commit_is_held() -> None:
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(behaviour="vanilla", committer=committer, register=[STALE_4_0]) as peer,
        trio.open_nursery() as nursery,
    ):
        unregistrations = BackgroundUnregistrations(peer, nursery)
        high_watermark = peer.controller.log.end_offset

        committer.hold()
        await unregistrations.send(STALE_ID)
        assert await committer.held() == high_watermark + 1
        assert await peer.list_controller_ids() == [NODE_ID, STALE_ID]
        assert (await peer.api_versions()).finalized_features_epoch == BOOTSTRAP_FEATURES_EPOCH
        partition, _ = await describe_quorum(peer)
        assert partition.high_watermark == high_watermark
        assert partition.current_voters[0].log_end_offset == high_watermark + 1

        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert unregistrations.codes == [(STALE_ID, ErrorCode.NONE)]
        assert await peer.list_controller_ids() == [NODE_ID]


async def test_writes_are_rejected_by_the_pending_state_without_waiting_for_its_commit() -> None:
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(behaviour="vanilla", committer=committer, register=[STALE_4_0]) as peer,
        trio.open_nursery() as nursery,
    ):
        unregistrations = BackgroundUnregistrations(peer, nursery)
        committer.hold()
        await unregistrations.send(STALE_ID)
        held_end_offset = await committer.held()

        assert await peer.unregister_controller(STALE_ID) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        # The active controller never unregisters itself.
        assert await peer.unregister_controller(NODE_ID) == ErrorCode.INVALID_REQUEST

        # The rejections write nothing, and neither commit nor fail the held write.
        partition, _ = await describe_quorum(peer)
        assert partition.current_voters[0].log_end_offset == held_end_offset
        assert partition.high_watermark == held_end_offset - 1
        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert unregistrations.codes == [(STALE_ID, ErrorCode.NONE)]
        assert await peer.list_controller_ids() == [NODE_ID]


async def test_failed_commit_leaves_no_trace() -> None:
    """U1: waiting requests fail, the log and images are rolled back, and writes succeed in a new epoch."""
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(
            release=DECOMMISSIONING_RELEASE, committer=committer, register=[STALE_4_0, "9991=4.1"]
        ) as peer,
        trio.open_nursery() as nursery,
    ):
        unregistrations = BackgroundUnregistrations(peer, nursery)
        image_before = peer.controller.state.committed.clone()
        log_before = list(peer.controller.log)

        committer.hold()
        for controller_id in (STALE_ID, STALE_ID, 9991):
            await unregistrations.send(controller_id)
        committer.fail()
        await trio.testing.wait_all_tasks_blocked()
        assert sorted(unregistrations.codes) == [
            (STALE_ID, ErrorCode.NOT_CONTROLLER),
            (STALE_ID, ErrorCode.NOT_CONTROLLER),
            (9991, ErrorCode.NOT_CONTROLLER),
        ]

        state = peer.controller.state
        assert state.is_active is True
        assert state.epoch == FIRST_EPOCH + 1
        assert state.leader_id == NODE_ID
        check_log_gained_only_a_leader_change(peer.controller.log, log_before=log_before, epoch=FIRST_EPOCH + 1)
        assert state.committed == state.pending
        assert state.committed.same_content(image_before)
        assert state.committed.registrations.counts_for_upgrades(STALE_ID)

        await unregistrations.send(STALE_ID)
        assert unregistrations.codes[-1] == (STALE_ID, ErrorCode.NONE)
        assert not state.committed.registrations.counts_for_upgrades(STALE_ID)


async def test_node_without_leadership_fails_writes_until_it_leads_again() -> None:
    """U1: a late commit changes nothing, and reads are served throughout."""
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(
            release=DECOMMISSIONING_RELEASE, committer=committer, register=["3001=4.2", STALE_4_0]
        ) as peer,
        trio.open_nursery() as nursery,
    ):
        unregistrations = BackgroundUnregistrations(peer, nursery)
        end_offset = peer.controller.log.end_offset

        committer.hold()
        await unregistrations.send(STALE_ID)
        peer.controller.resign(leader_id=3001)
        await trio.testing.wait_all_tasks_blocked()
        assert unregistrations.codes == [(STALE_ID, ErrorCode.NOT_CONTROLLER)]

        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert peer.controller.log.end_offset == end_offset
        response = await peer.send(
            DescribeClusterResponse, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2
        )
        assert response.controller_id == 3001
        assert [node.broker_id for node in response.brokers] == [NODE_ID, 3001, STALE_ID]
        with pytest.raises(NotLeaderError):
            await peer.controller.append(PendingBatch.data(RegisterControllerRecord(controller_id=1)))

        await peer.controller.lead()
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE
        assert peer.controller.state.epoch == FIRST_EPOCH + 2, "node 3001 led the epoch in between"


async def test_each_offset_is_committed_once() -> None:
    """Duplicate requests wait for the commit of the first, without passing its end offset to the committer again."""

    class RecordingCommitter:
        def __init__(self) -> None:
            self.end_offsets: list[int] = []

        async def commit(self, end_offset: int) -> None:
            self.end_offsets.append(end_offset)
            await trio.lowlevel.checkpoint()

    committer = RecordingCommitter()
    async with (
        running_controller(release=DECOMMISSIONING_RELEASE, committer=committer, register=[STALE_4_0]) as peer,
        trio.open_nursery() as nursery,
    ):
        for _ in range(5):
            nursery.start_soon(peer.unregister_controller, STALE_ID)
    assert committer.end_offsets == sorted(set(committer.end_offsets))


async def test_concurrent_requests_with_slow_commits_write_each_record_once() -> None:
    controller_count = 100
    supported_range = ("metadata.version", LOWEST_METADATA_VERSION, MV_4_4)

    class SlowCommitter:
        async def commit(self, end_offset: int) -> None:
            for _ in range(3):
                await trio.lowlevel.checkpoint()

    async with running_controller(committer=SlowCommitter()) as peer:
        record_count = len(peer.records)
        codes = []

        async def register_and_unregister_twice(controller_id: int) -> None:
            await peer.reply(build_controller_registration(controller_id, supported_range))
            codes.append(await peer.unregister_controller(controller_id))
            codes.append(await peer.unregister_controller(controller_id))

        async with trio.open_nursery() as nursery:
            for controller_id in range(controller_count):
                nursery.start_soon(register_and_unregister_twice, controller_id)
        assert Counter(codes) == {
            ErrorCode.NONE: controller_count,
            ErrorCode.CONTROLLER_ID_NOT_REGISTERED: controller_count,
        }
        # Each controller has one registration and one unregistration.
        assert len(peer.records) == record_count + 2 * controller_count


async def test_stopped_controller_fails_waiting_and_new_requests() -> None:
    committer = HeldCommitter(holding=False)
    errors: list[Exception] = []
    async with trio.open_nursery() as outer, running_controller(committer=committer, register=[STALE_4_0]) as peer:
        controller = peer.controller
        context = peer.context(ApiVersionsRequest(), version=0)

        async def unregister() -> None:
            try:
                await peer.unregister_controller(STALE_ID)
            except trio.ClosedResourceError as error:
                errors.append(error)

        committer.hold()
        outer.start_soon(unregister)
        await committer.held()
    assert len(errors) == 1
    with pytest.raises(trio.ClosedResourceError):
        await dispatch_request(controller, context)


async def test_commit_from_an_old_epoch_is_not_acknowledged():
    class LateCommitter(HeldCommitter):
        async def commit(self, end_offset):
            # Like a write to disk, this completes even though leadership is lost meanwhile.
            with trio.CancelScope(shield=True):
                await super().commit(end_offset)

    committer = LateCommitter(holding=False)
    async with running_controller(register=[STALE_4_0], committer=committer) as peer, trio.open_nursery() as nursery:
        unregistrations = BackgroundUnregistrations(peer, nursery)
        state = peer.controller.state
        high_watermark = state.committed.end_offset
        committer.hold()
        await unregistrations.send(STALE_ID)
        peer.controller.resign()
        nursery.start_soon(peer.controller.lead)
        await trio.testing.wait_all_tasks_blocked()
        # The new epoch's first record now has the offset that the old epoch asked to commit.
        committer.release(keep_holding=True)
        await trio.testing.wait_all_tasks_blocked()
        committed_offset = state.committed.end_offset
        pending_offset = state.pending.end_offset
        committer.release()
    assert committed_offset == high_watermark
    assert pending_offset == high_watermark + 1
    assert unregistrations.codes == [(STALE_ID, ErrorCode.NOT_CONTROLLER)]
