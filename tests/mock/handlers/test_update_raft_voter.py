"""Tests UpdateRaftVoter.

SELF is the controller under test and starts as the leader. DYNAMIC_QUORUM has kraft.version 1, and OTHER as its second
voter. While one voter change is pending, others get REQUEST_TIMED_OUT. The error codes and the order of the checks are
those of real 4.4.0 and 4.0.2 controllers: see docs/dev/kafka-behaviour.md, section 6, and
tests/interop/test_quorum_frames.py.
"""

from __future__ import annotations

import uuid

import pytest
import trio
import trio.testing

from kafkaproto.messages import VotersRecord
from kafkaproto.messages.update_raft_voter_request import KRaftVersionFeature
from kafkaproto.messages.update_raft_voter_request import Listener as UpdateListener
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from tests.mock.controller.quorums import NEW_VOTER_DIRECTORY, get_directory_id, update_voter
from tests.mock.handlers.voter_changes import DYNAMIC_QUORUM, NON_VOTER, OTHER, SELF, STATIC_QUORUM
from tests.support.mocks.controller_harness import HOST, PORT, running_controller

ZERO_UUID = uuid.UUID(int=0)
FIRST_EPOCH = 1


def build_version_range(lowest: int, highest: int) -> KRaftVersionFeature:
    return KRaftVersionFeature(min_supported_version=lowest, max_supported_version=highest)


@pytest.mark.parametrize(("voter_id", "error_code"), [(OTHER, ErrorCode.NONE), (NON_VOTER, ErrorCode.VOTER_NOT_FOUND)])
async def test_static_quorum_handles_update_without_writing(voter_id: int, error_code: int) -> None:
    async with running_controller(STATIC_QUORUM) as peer:
        log_before = list(peer.controller.log)

        response = await update_voter(peer, voter_id, voter_directory_id=NEW_VOTER_DIRECTORY)

        assert response.error_code == error_code
        assert list(peer.controller.log) == log_before


async def test_static_quorum_rejects_update_before_release_4_1() -> None:
    async with running_controller({**STATIC_QUORUM, "release": "4.0", "register": [f"{OTHER}=4.0"]}) as peer:
        response = await update_voter(peer, OTHER, voter_directory_id=NEW_VOTER_DIRECTORY)

    assert response.error_code == ErrorCode.UNSUPPORTED_VERSION


async def test_update_responds_before_the_commit_and_blocks_further_changes() -> None:
    committer = HeldCommitter(holding=False)
    async with running_controller(DYNAMIC_QUORUM, committer=committer) as peer:
        committer.hold()
        first_response = await update_voter(peer, OTHER)
        second_response = await update_voter(peer, OTHER)
        committer.release()

    assert first_response.error_code == ErrorCode.NONE
    assert second_response.error_code == ErrorCode.REQUEST_TIMED_OUT


async def test_update_response_names_the_leader() -> None:
    async with running_controller(DYNAMIC_QUORUM) as peer:
        response = await update_voter(peer, OTHER)

    leader = response.current_leader
    assert leader.leader_id == SELF
    assert leader.leader_epoch == FIRST_EPOCH
    assert leader.host == HOST
    assert leader.port == PORT


async def test_update_replaces_the_voters_endpoints() -> None:
    async with running_controller(DYNAMIC_QUORUM) as peer:
        directory_id = get_directory_id(peer, OTHER)

        await update_voter(peer, OTHER, listeners=[UpdateListener(name="CONTROLLER", host="moved.example", port=9096)])
        await trio.testing.wait_all_tasks_blocked()

        record = peer.records[-1]
        assert isinstance(record, VotersRecord)
        _leader, voter = record.voters
        assert voter.voter_id == OTHER
        assert voter.voter_directory_id == directory_id
        assert voter.endpoints[0].host == "moved.example"


async def test_update_of_the_leader_itself_is_accepted() -> None:
    async with running_controller(DYNAMIC_QUORUM) as peer:
        response = await update_voter(peer, SELF)

    assert response.error_code == ErrorCode.NONE


@pytest.mark.parametrize(
    ("fields", "error_code"),
    [
        pytest.param(
            {"cluster_id": "another", "current_leader_epoch": FIRST_EPOCH - 1},
            ErrorCode.INCONSISTENT_CLUSTER_ID,
            id="cluster id before epoch",
        ),
        pytest.param({"cluster_id": None}, ErrorCode.NONE, id="cluster id is optional"),
        pytest.param(
            {"current_leader_epoch": FIRST_EPOCH - 1, "voter_id": -1},
            ErrorCode.FENCED_LEADER_EPOCH,
            id="epoch before voter id",
        ),
        pytest.param({"current_leader_epoch": -1}, ErrorCode.FENCED_LEADER_EPOCH, id="negative epoch"),
        pytest.param({"current_leader_epoch": 99}, ErrorCode.UNKNOWN_LEADER_EPOCH, id="future epoch"),
        pytest.param({"voter_id": -1}, ErrorCode.INVALID_REQUEST, id="negative voter id"),
        pytest.param({"voter_directory_id": ZERO_UUID}, ErrorCode.INVALID_REQUEST, id="no directory id"),
        pytest.param({"listeners": []}, ErrorCode.INVALID_REQUEST, id="no listeners"),
        pytest.param(
            {"listeners": [UpdateListener(name="OTHER", host="x", port=1)]},
            ErrorCode.INVALID_REQUEST,
            id="no controller listener",
        ),
        pytest.param(
            {"kraft_version_feature": build_version_range(lowest=1, highest=0)},
            ErrorCode.INVALID_REQUEST,
            id="inverted range",
        ),
        pytest.param(
            {"kraft_version_feature": build_version_range(lowest=-1, highest=1)},
            ErrorCode.INVALID_REQUEST,
            id="negative range",
        ),
        pytest.param(
            {"kraft_version_feature": build_version_range(lowest=0, highest=0)},
            ErrorCode.INVALID_REQUEST,
            id="range below the finalized level",
        ),
        pytest.param(
            {
                "kraft_version_feature": build_version_range(lowest=2, highest=3),
                "voter_directory_id": NEW_VOTER_DIRECTORY,
            },
            ErrorCode.INVALID_REQUEST,
            id="range above the finalized level before membership",
        ),
        pytest.param({"voter_directory_id": NEW_VOTER_DIRECTORY}, ErrorCode.VOTER_NOT_FOUND, id="another directory id"),
    ],
)
async def test_update_validates_fields_in_kafkas_order(fields: dict, error_code: int) -> None:
    """The order is cluster id, epoch, the voter's fields, and membership. Of two errors, the first is reported."""
    async with running_controller(DYNAMIC_QUORUM) as peer:
        valid_fields = {"voter_id": OTHER, "voter_directory_id": get_directory_id(peer, OTHER)}

        response = await update_voter(peer, **(valid_fields | fields))

    assert response.error_code == error_code
    assert response.current_leader.leader_id == SELF
