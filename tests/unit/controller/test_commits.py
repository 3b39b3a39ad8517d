"""Tests writes whose commit is held, released or failed, and the loss of leadership (U1)."""

from __future__ import annotations

import logging

import pytest
import trio
import trio.testing

from kafkaproto.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    ApiVersionsRequest,
    BeginQuorumEpochRequest,
    BrokerHeartbeatRequest,
    DescribeClusterRequest,
    DescribeClusterResponse,
    EndTxnMarker,
    LeaderChangeMessage,
    RegisterControllerRecord,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.controller import dispatcher
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers import registry
from mockcontroller.handlers.registry import WriteHandler
from mockcontroller.metadata.image import UnknownRecordError
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER, NotLeaderError
from tests.unit.controller.harness import (
    HOST,
    PORT,
    STALE_4_0,
    STALE_ID,
    Peer,
    build_controller_registration,
    dispatch_request,
    running_controller,
)
from tests.unit.controller.quorums import describe_quorum

SELF = 3000


class BackgroundRetirements:
    """Retires controllers in the background. ``codes`` has each controller id and error code, in response order."""

    def __init__(self, peer: Peer, nursery: trio.Nursery) -> None:
        self._peer = peer
        self._nursery = nursery
        self.codes: list[tuple[int, int]] = []

    async def send(self, controller_id: int) -> None:
        """Start a request, and wait until all tasks are blocked."""
        self._nursery.start_soon(self._retire, controller_id)
        await trio.testing.wait_all_tasks_blocked()

    async def _retire(self, controller_id: int) -> None:
        error_code = await self._peer.unregister_controller(controller_id)
        self.codes.append((controller_id, error_code))


async def test_duplicate_requests_under_a_held_commit_write_one_record() -> None:
    """U1, D6: the second request sees the pending state, and its response waits for the first one's commit."""
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(release="4.2", committer=committer, register=[STALE_4_0]) as peer,
        trio.open_nursery() as nursery,
    ):
        retirements = BackgroundRetirements(peer, nursery)
        record_count = len(peer.records)

        committer.hold()
        await retirements.send(STALE_ID)
        await retirements.send(STALE_ID)
        assert retirements.codes == []
        assert [record.NAME for record in peer.records[record_count:]] == ["RegisterControllerRecord"]

        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert retirements.codes == [(STALE_ID, ErrorCode.NONE), (STALE_ID, ErrorCode.NONE)]
        assert len(peer.records) == record_count + 1


async def test_reads_see_committed_state_and_errors_do_not_wait() -> None:
    """U1: DescribeCluster, DescribeQuorum and ApiVersions show the committed state; writes see the pending one."""
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(behaviour="vanilla", committer=committer, register=[STALE_4_0]) as peer,
        trio.open_nursery() as nursery,
    ):
        retirements = BackgroundRetirements(peer, nursery)
        high_watermark = peer.controller.log.end_offset
        features_epoch = 11  # as after the bootstrap

        committer.hold()
        await retirements.send(STALE_ID)
        assert await committer.held() == high_watermark + 1
        assert await peer.list_controller_ids() == [SELF, STALE_ID]
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        assert await peer.unregister_controller(SELF) == ErrorCode.INVALID_REQUEST
        assert (await peer.api_versions()).finalized_features_epoch == features_epoch
        partition, _ = await describe_quorum(peer)
        assert partition.high_watermark == high_watermark
        assert partition.current_voters[0].log_end_offset == high_watermark + 1

        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert retirements.codes == [(STALE_ID, ErrorCode.NONE)]
        assert await peer.list_controller_ids() == [SELF]


def check_log_gained_only_a_leader_change(log, *, log_before, epoch) -> None:
    *earlier_batches, last_batch = log
    assert earlier_batches == log_before
    assert last_batch.epoch == epoch
    assert last_batch.control is True
    assert isinstance(last_batch.records[0].message, LeaderChangeMessage)


async def test_failed_commit_leaves_no_trace() -> None:
    """U1: waiting requests fail, the log and images are rolled back, and writes succeed in a new epoch."""
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(release="4.2", committer=committer, register=[STALE_4_0, "9991=4.1"]) as peer,
        trio.open_nursery() as nursery,
    ):
        retirements = BackgroundRetirements(peer, nursery)
        image_before = peer.controller.state.committed.clone()
        log_before = list(peer.controller.log)

        committer.hold()
        for controller_id in (STALE_ID, STALE_ID, 9991):
            await retirements.send(controller_id)
        committer.fail()
        await trio.testing.wait_all_tasks_blocked()
        assert sorted(retirements.codes) == [
            (STALE_ID, ErrorCode.NOT_CONTROLLER),
            (STALE_ID, ErrorCode.NOT_CONTROLLER),
            (9991, ErrorCode.NOT_CONTROLLER),
        ]

        state = peer.controller.state
        assert state.is_active is True
        assert state.epoch == 2
        assert state.leader_id == SELF
        check_log_gained_only_a_leader_change(peer.controller.log, log_before=log_before, epoch=2)
        assert state.committed == state.pending
        assert state.committed.same_content(image_before)
        assert state.committed.registrations.counts_for_upgrades(STALE_ID)

        await retirements.send(STALE_ID)
        assert retirements.codes[-1] == (STALE_ID, ErrorCode.NONE)
        assert not state.committed.registrations.counts_for_upgrades(STALE_ID)


async def test_node_without_leadership_fails_writes_until_it_leads_again() -> None:
    """U1: a late commit changes nothing, and reads are served throughout."""
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(release="4.2", committer=committer, register=["3001=4.2", STALE_4_0]) as peer,
        trio.open_nursery() as nursery,
    ):
        retirements = BackgroundRetirements(peer, nursery)
        end_offset = peer.controller.log.end_offset

        committer.hold()
        await retirements.send(STALE_ID)
        peer.controller.resign(3001)
        await trio.testing.wait_all_tasks_blocked()
        assert retirements.codes == [(STALE_ID, ErrorCode.NOT_CONTROLLER)]

        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert peer.controller.log.end_offset == end_offset
        response = await peer.send(
            DescribeClusterResponse, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2
        )
        assert response.controller_id == 3001
        assert [node.broker_id for node in response.brokers] == [SELF, 3001, STALE_ID]
        with pytest.raises(NotLeaderError):
            await peer.controller.append(PendingBatch.data(RegisterControllerRecord(controller_id=1)))

        await peer.controller.lead()
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE
        assert peer.controller.state.epoch == 3, "the other leader had epoch 2"


async def test_describe_cluster_reports_no_controller_without_a_leader() -> None:
    async with running_controller() as peer:
        peer.controller.resign()
        response = await peer.send(
            DescribeClusterResponse, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2
        )
        assert response.error_code == ErrorCode.NONE
        assert response.controller_id == NO_LEADER


async def test_leader_that_never_commits_does_not_spin(autojump_clock: trio.testing.MockClock) -> None:
    """Failed elections back off for up to a second. The node registers once one succeeds."""
    committer = HeldCommitter()
    async with running_controller(committer=committer, registered=False) as peer, trio.open_nursery() as nursery:
        nursery.start_soon(peer.controller.register_self, Endpoint("CONTROLLER", HOST, PORT))
        for _ in range(20):
            await committer.held()
            assert await peer.unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER
            committer.fail(keep_holding=True)
            await trio.testing.wait_all_tasks_blocked()
        assert 10 < trio.current_time() < 25

        await committer.held()
        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert peer.controller.state.epoch == 21
        assert await peer.list_controller_ids() == [SELF]


async def test_bootstrap_is_repeated_after_a_failed_commit() -> None:
    """Each lost batch is written once more, in the next epoch."""
    committer = HeldCommitter()
    async with running_controller(committer=committer, registered=False, register=[STALE_4_0]) as peer:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(peer.controller.register_self, Endpoint("CONTROLLER", HOST, PORT))
            await committer.held()
            committer.release(keep_holding=True)
            await trio.testing.wait_all_tasks_blocked()
            await committer.held()
            committer.fail()
        names = [record.NAME for record in peer.records]
        assert names.count("LeaderChangeMessage") == 2
        assert names.count("EndTransactionRecord") == 1
        assert names.count("RegisterControllerRecord") == 2
        assert await peer.list_controller_ids() == [SELF, STALE_ID]


async def test_each_offset_is_committed_once() -> None:
    """A waiting no-op does not pass the same end offset to the committer again."""

    class RecordingCommitter:
        def __init__(self) -> None:
            self.end_offsets: list[int] = []

        async def commit(self, end_offset: int) -> None:
            self.end_offsets.append(end_offset)
            await trio.lowlevel.checkpoint()

    committer = RecordingCommitter()
    async with (
        running_controller(release="4.2", committer=committer, register=[STALE_4_0]) as peer,
        trio.open_nursery() as nursery,
    ):
        for _ in range(5):
            nursery.start_soon(peer.unregister_controller, STALE_ID)
    assert committer.end_offsets == sorted(set(committer.end_offsets))


async def test_concurrent_requests_with_slow_commits_write_each_record_once() -> None:

    class SlowCommitter:
        async def commit(self, end_offset: int) -> None:
            for _ in range(3):
                await trio.lowlevel.checkpoint()

    async with running_controller(committer=SlowCommitter()) as peer:
        record_count = len(peer.records)
        codes = []

        async def register_and_retire_twice(controller_id: int) -> None:
            await peer.reply(build_controller_registration(controller_id, ("metadata.version", 7, 33)))
            codes.append(await peer.unregister_controller(controller_id))
            codes.append(await peer.unregister_controller(controller_id))

        async with trio.open_nursery() as nursery:
            for controller_id in range(100):
                nursery.start_soon(register_and_retire_twice, controller_id)
        assert sorted(codes) == [ErrorCode.NONE] * 100 + [ErrorCode.CONTROLLER_ID_NOT_REGISTERED] * 100
        assert len(peer.records) == record_count + 200


async def test_failing_handler_returns_unknown_server_error(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """The controller survives, and its pending state is unchanged."""

    def write_unknown_record(node: NodeState, context: RequestContext) -> ControllerResult:
        return ControllerResult.writes(
            context.request.body, PendingBatch.data(RegisterControllerRecord(controller_id=5), EndTxnMarker())
        )

    monkeypatch.setitem(registry.HANDLERS["controller"], ApiKey.BROKER_HEARTBEAT, WriteHandler(write_unknown_record))
    async with running_controller() as peer:
        image_before = peer.controller.state.pending.clone()
        reply = await peer.reply(BrokerHeartbeatRequest(), version=1)
        assert reply.outcome == "UNKNOWN_SERVER_ERROR"
        assert peer.controller.state.pending == image_before
        assert await peer.list_controller_ids() == [SELF]
    assert "API key 63" in caplog.text
    caplog.clear()


async def test_appending_an_unknown_record_fails_without_stopping_the_controller() -> None:
    async with running_controller() as peer:
        with pytest.raises(UnknownRecordError, match="EndTxnMarker"):
            await peer.controller.append(PendingBatch.data(EndTxnMarker()))
        assert await peer.list_controller_ids() == [SELF]


async def test_api_without_handler_is_rejected_and_logged(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(dispatcher, "HANDLERS", {"controller": {}})
    monkeypatch.setattr(dispatcher, "handler_of", lambda *_: None)
    async with running_controller() as peer:
        with caplog.at_level(logging.WARNING):
            reply = await peer.reply(BeginQuorumEpochRequest(), version=1)
    assert reply.outcome == "UNSUPPORTED_VERSION"
    assert "BeginQuorumEpoch" in caplog.text


async def test_stopped_controller_fails_waiting_and_new_requests() -> None:
    committer = HeldCommitter(holding=False)
    errors: list[Exception] = []
    async with trio.open_nursery() as outer, running_controller(committer=committer, register=[STALE_4_0]) as peer:
        controller = peer.controller
        context = peer.context(ApiVersionsRequest(), version=0)

        async def retire() -> None:
            try:
                await peer.unregister_controller(STALE_ID)
            except trio.ClosedResourceError as error:
                errors.append(error)

        committer.hold()
        outer.start_soon(retire)
        await committer.held()
    assert len(errors) == 1
    with pytest.raises(trio.ClosedResourceError):
        await dispatch_request(controller, context)


async def test_commit_from_an_old_term_is_not_acknowledged():
    class LateCommitter(HeldCommitter):
        async def commit(self, end_offset):
            # Like a write to disk, this completes even though leadership is lost meanwhile.
            with trio.CancelScope(shield=True):
                await super().commit(end_offset)

    committer = LateCommitter(holding=False)
    async with running_controller(register=[STALE_4_0], committer=committer) as peer, trio.open_nursery() as nursery:
        retirements = BackgroundRetirements(peer, nursery)
        state = peer.controller.state
        high_watermark = state.committed.end_offset
        committer.hold()
        await retirements.send(STALE_ID)
        peer.controller.resign()
        nursery.start_soon(peer.controller.lead)
        await trio.testing.wait_all_tasks_blocked()
        # The new term's first record now has the offset that the old term asked to commit.
        committer.release(keep_holding=True)
        await trio.testing.wait_all_tasks_blocked()
        committed_offset = state.committed.end_offset
        pending_offset = state.pending.end_offset
        committer.release()
    assert committed_offset == high_watermark
    assert pending_offset == high_watermark + 1
    assert retirements.codes == [(STALE_ID, ErrorCode.NOT_CONTROLLER)]
