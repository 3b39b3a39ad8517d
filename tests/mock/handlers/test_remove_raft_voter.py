"""Tests RemoveRaftVoter.

SELF is the controller under test and starts as the leader. DYNAMIC_QUORUM has kraft.version 1, and OTHER as its second
voter. While one voter change is pending, others get REQUEST_TIMED_OUT. The error codes and the order of the checks are
those of real 4.4.0 and 4.0.2 controllers: see docs/dev/kafka-behaviour.md, section 6, and
tests/interop/test_quorum_frames.py. This covers D10 and U4 in docs/dev/requirements.md.
"""

from __future__ import annotations

import uuid

import pytest
import trio
import trio.testing

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from tests.mock.controller.quorums import (
    NEW_VOTER_DIRECTORY,
    add_voter,
    build_probe,
    get_directory_id,
    list_voter_ids,
    remove_voter,
)
from tests.mock.handlers.voter_changes import DYNAMIC_QUORUM, NON_VOTER, OTHER, SELF, BackgroundRequests
from tests.support.mocks.controller_harness import running_controller

ZERO_UUID = uuid.UUID(int=0)


@pytest.mark.parametrize(
    ("voter_id", "directory_id", "cluster_id", "error_code"),
    [
        pytest.param(
            OTHER, ZERO_UUID, "another", ErrorCode.INCONSISTENT_CLUSTER_ID, id="cluster id before directory id"
        ),
        pytest.param(OTHER, ZERO_UUID, None, ErrorCode.INVALID_REQUEST, id="no directory id"),
        pytest.param(-1, NEW_VOTER_DIRECTORY, None, ErrorCode.INVALID_REQUEST, id="negative voter id"),
        pytest.param(OTHER, NEW_VOTER_DIRECTORY, None, ErrorCode.VOTER_NOT_FOUND, id="another directory id"),
        pytest.param(NON_VOTER, NEW_VOTER_DIRECTORY, None, ErrorCode.VOTER_NOT_FOUND, id="not a voter"),
    ],
)
async def test_invalid_remove_is_rejected_and_writes_nothing(
    voter_id: int, directory_id: uuid.UUID, cluster_id: str | None, error_code: int
) -> None:
    async with running_controller(DYNAMIC_QUORUM) as peer:
        log_before = list(peer.controller.log)

        assert await remove_voter(peer, voter_id, directory_id, cluster_id) == error_code
        assert list(peer.controller.log) == log_before


async def test_only_voter_cannot_be_removed() -> None:
    """Kafka reports this case with the error of an unknown voter."""
    async with running_controller() as peer:
        assert await remove_voter(peer, SELF) == ErrorCode.VOTER_NOT_FOUND


async def test_uncommitted_removal_allows_decommissioning_but_no_other_voter_change() -> None:
    """The removal and the decommissioning both respond only after the commit."""
    committer = HeldCommitter(holding=False)
    fork = {**DYNAMIC_QUORUM, "behaviour": "patched", "release": "4.2", "register": [f"{OTHER}=4.2"]}
    async with (
        running_controller(fork, dial=build_probe(), committer=committer) as peer,
        trio.open_nursery() as nursery,
    ):
        assert await peer.unregister_controller(OTHER) == ErrorCode.INVALID_REQUEST
        requests = BackgroundRequests(nursery)
        directory_id = get_directory_id(peer, OTHER)

        committer.hold()
        await requests.start(remove_voter, peer, OTHER)
        await requests.start(peer.unregister_controller, OTHER)
        assert requests.error_codes == []
        assert await remove_voter(peer, SELF) == ErrorCode.REQUEST_TIMED_OUT
        assert await add_voter(peer) == ErrorCode.REQUEST_TIMED_OUT

        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert requests.error_codes == [ErrorCode.NONE, ErrorCode.NONE]
        assert await remove_voter(peer, OTHER, directory_id) == ErrorCode.VOTER_NOT_FOUND


async def test_leader_that_removes_itself_resigns_and_stays_registered(autojump_clock: trio.testing.MockClock) -> None:
    async with running_controller(DYNAMIC_QUORUM) as peer:
        state = peer.controller.state

        # The controller takes itself for active for a moment, and the active controller cannot be unregistered.
        assert await remove_voter(peer, SELF) == ErrorCode.NONE
        assert await peer.unregister_controller(SELF) == ErrorCode.INVALID_REQUEST

        await trio.sleep(1)

        assert state.is_active is False
        assert state.leader_id == OTHER
        assert await peer.list_controller_ids() == [SELF, OTHER]
        assert await peer.unregister_controller(SELF) == ErrorCode.NOT_CONTROLLER


async def test_leader_stays_active_if_its_own_removal_never_commits(autojump_clock: trio.testing.MockClock) -> None:
    committer = HeldCommitter(holding=False)
    async with running_controller(DYNAMIC_QUORUM, committer=committer) as peer, trio.open_nursery() as nursery:
        requests = BackgroundRequests(nursery)

        committer.hold()
        await requests.start(remove_voter, peer, SELF)
        await trio.sleep(10)
        assert peer.controller.state.is_active

        committer.fail()
        await trio.sleep(10)
        assert requests.error_codes == [ErrorCode.NOT_LEADER_OR_FOLLOWER]
        assert peer.controller.state.is_active is True
        assert list_voter_ids(peer) == [SELF, OTHER]
