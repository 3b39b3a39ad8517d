"""Tests AddRaftVoter.

SELF is the controller under test and starts as the leader. DYNAMIC_QUORUM has kraft.version 1, and OTHER as its second
voter. ``dial`` replaces the leader's ApiVersions request to the new voter. While one voter change is pending, others
get REQUEST_TIMED_OUT. The error codes and the order of the checks are those of real 4.4.0 and 4.0.2 controllers: see
docs/dev/kafka-behaviour.md, section 6, and tests/interop/test_quorum_frames.py. This covers D10 and U1 in
docs/dev/requirements.md.
"""

from __future__ import annotations

import uuid

import pytest
import trio
import trio.testing

from kafkaproto.messages import ApiVersionsResponse, VotersRecord
from kafkaproto.messages.add_raft_voter_request import Listener
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from tests.mock.controller.fetching import catch_up, fetch
from tests.mock.controller.quorums import (
    NEW_VOTER,
    NEW_VOTER_ADDRESS,
    NEW_VOTER_DIRECTORY,
    add_voter,
    build_probe,
    describe_quorum,
    list_voter_ids,
    remove_voter,
    running_quorum,
    update_voter,
)
from tests.mock.handlers.voter_changes import DYNAMIC_QUORUM, OTHER, SELF, BackgroundRequests
from tests.support.mocks.controller_harness import build_controller_registration, running_controller

ZERO_UUID = uuid.UUID(int=0)


async def test_add_commits_one_control_record_with_all_voters() -> None:
    async with running_controller(DYNAMIC_QUORUM, dial=build_probe(lowest=0, highest=1)) as peer:
        offset_before = await catch_up(peer)

        assert await add_voter(peer) == ErrorCode.NONE

        batch = list(peer.controller.log)[-1]
        assert batch.control is True
        assert batch.base_offset == offset_before
        assert len(batch.records) == 1
        assert peer.controller.log.between(0, peer.controller.state.committed.end_offset)[-1] is batch

        record = batch.records[0].message
        assert isinstance(record, VotersRecord)
        assert [voter.voter_id for voter in record.voters] == [SELF, OTHER, NEW_VOTER]

        new_voter = record.voters[-1]
        endpoint = new_voter.endpoints[0]
        assert new_voter.voter_directory_id == NEW_VOTER_DIRECTORY
        assert (endpoint.host, endpoint.port) == NEW_VOTER_ADDRESS
        assert new_voter.kraft_version_feature.max_supported_version == 1


async def test_remote_observer_is_added_only_after_it_has_reached_the_end_of_the_log_once() -> None:
    async with running_controller(DYNAMIC_QUORUM, dial=build_probe()) as peer:
        assert await add_voter(peer) == ErrorCode.REQUEST_TIMED_OUT
        await fetch(peer, epoch=1, offset=3, last_epoch=1)
        assert await add_voter(peer) == ErrorCode.REQUEST_TIMED_OUT

        await catch_up(peer)
        await peer.reply(build_controller_registration(NEW_VOTER))
        assert await add_voter(peer, voter_id=NEW_VOTER + 1) == ErrorCode.REQUEST_TIMED_OUT
        assert await add_voter(peer, voter_directory_id=uuid.UUID(int=7)) == ErrorCode.REQUEST_TIMED_OUT
        assert await add_voter(peer) == ErrorCode.NONE


async def test_local_observer_is_added_only_by_its_own_ids_and_while_it_does_not_lag() -> None:
    async with running_quorum("1=4.4,2=4.4", voters="1") as quorum:
        leader = quorum[1]
        partition, _ = await describe_quorum(leader)
        directory_id = partition.observers[0].replica_directory_id
        assert await add_voter(leader, voter_id=2) == ErrorCode.REQUEST_TIMED_OUT
        assert await add_voter(leader, voter_id=3, voter_directory_id=directory_id) == ErrorCode.REQUEST_TIMED_OUT

        quorum.raft.start_lagging(2, now_ms=0)
        assert await add_voter(leader, voter_id=2, voter_directory_id=directory_id) == ErrorCode.REQUEST_TIMED_OUT
        quorum.raft.stop_lagging(2)
        assert await add_voter(leader, voter_id=2, voter_directory_id=directory_id) == ErrorCode.NONE
        assert list_voter_ids(leader) == [1, 2]


async def test_add_uses_the_last_of_listener_names_that_differ_only_in_case() -> None:
    """Kafka normalizes listener names to upper case. The new voter does not respond, so the request times out."""
    dialled: list[tuple[str, int]] = []

    async def dial(host: str, port: int, _seconds: float) -> ApiVersionsResponse | None:
        await trio.lowlevel.checkpoint()
        dialled.append((host, port))
        return None

    listeners = [Listener(name="CONTROLLER", host="a", port=1), Listener(name="Controller", host="b", port=2)]
    async with running_controller(DYNAMIC_QUORUM, dial=dial) as peer:
        assert await add_voter(peer, listeners=listeners) == ErrorCode.REQUEST_TIMED_OUT

    assert dialled == [("b", 2)]


@pytest.mark.parametrize(
    ("fields", "error_code"),
    [
        pytest.param({"cluster_id": "another"}, ErrorCode.INCONSISTENT_CLUSTER_ID, id="another cluster"),
        pytest.param({"cluster_id": ""}, ErrorCode.INCONSISTENT_CLUSTER_ID, id="empty cluster id"),
        pytest.param(
            {"cluster_id": "another", "voter_id": -1},
            ErrorCode.INCONSISTENT_CLUSTER_ID,
            id="cluster id before voter id",
        ),
        pytest.param(
            {"voter_id": -1, "listeners": []}, ErrorCode.INVALID_REQUEST, id="negative voter id and no listeners"
        ),
        pytest.param({"voter_directory_id": ZERO_UUID}, ErrorCode.INVALID_REQUEST, id="no directory id"),
        pytest.param({"voter_id": OTHER, "listeners": []}, ErrorCode.INVALID_REQUEST, id="listeners before membership"),
        pytest.param({"voter_id": OTHER}, ErrorCode.DUPLICATE_VOTER, id="already a voter"),
        pytest.param(
            {"voter_id": SELF, "voter_directory_id": NEW_VOTER_DIRECTORY},
            ErrorCode.DUPLICATE_VOTER,
            id="leader with another directory id",
        ),
    ],
)
async def test_invalid_add_is_rejected_without_contacting_the_new_voter(fields: dict, error_code: int) -> None:
    """The checks run in this order: cluster id, validity of the fields, and membership."""

    async def dial(_host: str, _port: int, _seconds: float) -> None:
        raise AssertionError("the new voter must not be contacted")

    async with running_controller(DYNAMIC_QUORUM, dial=dial) as peer:
        log_before = list(peer.controller.log)

        assert await add_voter(peer, **fields) == error_code
        assert list(peer.controller.log) == log_before


async def test_add_of_silent_voter_blocks_only_voter_changes_until_it_times_out(
    autojump_clock: trio.testing.MockClock,
) -> None:
    """The controller's event queue keeps running while the new voter is contacted."""

    async def dial(_host: str, _port: int, seconds: float) -> None:
        await trio.sleep(seconds)

    async with running_controller(DYNAMIC_QUORUM, dial=dial) as peer, trio.open_nursery() as nursery:
        requests = BackgroundRequests(nursery)
        await requests.start(add_voter, peer)

        assert await peer.list_controller_ids() == [SELF, OTHER]
        assert await add_voter(peer) == ErrorCode.REQUEST_TIMED_OUT
        assert await remove_voter(peer, OTHER) == ErrorCode.REQUEST_TIMED_OUT
        assert (await update_voter(peer, OTHER)).error_code == ErrorCode.REQUEST_TIMED_OUT
        assert requests.error_codes == []

        await trio.sleep(3)

        assert requests.error_codes == [ErrorCode.REQUEST_TIMED_OUT]
        assert await remove_voter(peer, OTHER) == ErrorCode.NONE


@pytest.mark.parametrize("timeout_ms", [-5, 0, 500, 60_000])
async def test_add_waits_two_seconds_whatever_timeout_it_names(
    timeout_ms: int, autojump_clock: trio.testing.MockClock
) -> None:
    dialled: list[tuple[str, int, float]] = []

    async def dial(host: str, port: int, seconds: float) -> None:
        dialled.append((host, port, seconds))
        await trio.sleep(seconds)

    async with running_controller(DYNAMIC_QUORUM, dial=dial) as peer:
        start_time = trio.current_time()

        assert await add_voter(peer, timeout_ms=timeout_ms) == ErrorCode.REQUEST_TIMED_OUT

        assert dialled == [(*NEW_VOTER_ADDRESS, 2)]
        assert trio.current_time() - start_time == pytest.approx(2)


async def test_exception_while_contacting_new_voter_fails_only_that_request(caplog: pytest.LogCaptureFixture) -> None:
    async def dial(_host: str, _port: int, _seconds: float) -> None:
        raise ZeroDivisionError

    async with running_controller(DYNAMIC_QUORUM, dial=dial) as peer:
        assert await add_voter(peer) == ErrorCode.UNKNOWN_SERVER_ERROR
        assert await remove_voter(peer, OTHER) == ErrorCode.NONE

    caplog.clear()  # The logged exception is expected.


async def test_add_rejects_voter_that_does_not_support_the_finalized_kraft_version() -> None:
    async with running_controller(DYNAMIC_QUORUM, dial=build_probe(lowest=0, highest=0)) as peer:
        assert await add_voter(peer) == ErrorCode.INVALID_REQUEST
        assert list_voter_ids(peer) == [SELF, OTHER]


async def test_add_without_ack_when_committed_responds_before_the_commit() -> None:
    """KIP-1186 adds the flag. Further changes still wait for the commit."""
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(DYNAMIC_QUORUM, dial=build_probe(), committer=committer) as peer,
        trio.open_nursery() as nursery,
    ):
        requests = BackgroundRequests(nursery)
        await catch_up(peer)
        committer.hold()

        await requests.start(add_voter, peer, ack_when_committed=False)

        assert requests.error_codes == [ErrorCode.NONE]
        assert await add_voter(peer) == ErrorCode.REQUEST_TIMED_OUT
        committer.release()


async def test_uncommitted_addition_prevents_decommissioning_until_its_commit_fails() -> None:
    """Decommissioning rejects a voter."""
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(
            release="4.2", register=[f"{NEW_VOTER}=4.2"], dial=build_probe(), committer=committer
        ) as peer,
        trio.open_nursery() as nursery,
    ):
        requests = BackgroundRequests(nursery)
        await catch_up(peer)

        committer.hold()
        await requests.start(add_voter, peer)
        error_code, error_message = await peer.unregister_with_message(NEW_VOTER)
        assert error_code == ErrorCode.INVALID_REQUEST
        assert "remove-controller" in error_message

        committer.fail()
        await trio.testing.wait_all_tasks_blocked()
        assert requests.error_codes == [ErrorCode.NOT_LEADER_OR_FOLLOWER]
        assert list_voter_ids(peer) == [SELF]
        assert await peer.unregister_controller(NEW_VOTER) == ErrorCode.NONE


async def test_add_that_outlives_its_leadership_fails_and_does_not_block_the_next_epoch() -> None:
    voter_may_respond = trio.Event()

    async def dial(host: str, port: int, seconds: float) -> ApiVersionsResponse | None:
        await voter_may_respond.wait()
        return await build_probe()(host, port, seconds)

    async with running_controller(DYNAMIC_QUORUM, dial=dial) as peer, trio.open_nursery() as nursery:
        requests = BackgroundRequests(nursery)
        await requests.start(add_voter, peer)

        peer.controller.resign()
        await peer.controller.lead()
        assert await remove_voter(peer, OTHER) == ErrorCode.NONE

        voter_may_respond.set()
        await trio.testing.wait_all_tasks_blocked()
        assert requests.error_codes == [ErrorCode.NOT_LEADER_OR_FOLLOWER]
