"""Tests the preconditions of requests to the quorum: a dynamic voter set, leadership and permission.

SELF is the controller under test and starts as the leader. DYNAMIC_QUORUM has kraft.version 1, and OTHER as its second
voter. The error codes and the order of the checks are those of real 4.4.0 and 4.0.2 controllers: see
docs/dev/kafka-behaviour.md, section 6, and tests/interop/test_quorum_frames.py.
"""

from __future__ import annotations

import uuid

import pytest

from kafkaproto.common.constants import AclOperation
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.raft import NO_LEADER
from tests.mock.controller.quorums import (
    NEW_VOTER_DIRECTORY,
    add_voter,
    build_probe,
    describe_quorum,
    remove_voter,
    update_voter,
)
from tests.mock.handlers.voter_changes import DYNAMIC_QUORUM, OTHER, STATIC_QUORUM
from tests.support.mocks.controller_harness import running_controller

ZERO_UUID = uuid.UUID(int=0)
FIRST_EPOCH = 1


async def test_static_quorum_rejects_add_and_remove_after_validating_the_request() -> None:
    async with running_controller(STATIC_QUORUM, dial=build_probe()) as peer:
        log_before = list(peer.controller.log)

        assert await add_voter(peer) == ErrorCode.UNSUPPORTED_VERSION
        assert await add_voter(peer, voter_id=OTHER) == ErrorCode.UNSUPPORTED_VERSION
        assert await add_voter(peer, listeners=[]) == ErrorCode.INVALID_REQUEST
        assert await remove_voter(peer, OTHER, NEW_VOTER_DIRECTORY) == ErrorCode.UNSUPPORTED_VERSION
        assert await remove_voter(peer, OTHER, ZERO_UUID) == ErrorCode.INVALID_REQUEST
        assert list(peer.controller.log) == log_before


@pytest.mark.parametrize("leader_id", [NO_LEADER, OTHER], ids=["leader-unknown", "leader-known"])
async def test_non_leader_rejects_changes_after_checking_cluster_id_and_epoch(leader_id: int) -> None:
    async with running_controller(DYNAMIC_QUORUM, dial=build_probe()) as peer:
        peer.controller.resign(leader_id)

        assert await add_voter(peer) == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert await add_voter(peer, voter_id=-1) == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert await add_voter(peer, cluster_id="another") == ErrorCode.INCONSISTENT_CLUSTER_ID
        assert await remove_voter(peer, OTHER) == ErrorCode.NOT_LEADER_OR_FOLLOWER

        response = await update_voter(peer, OTHER)
        assert response.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert response.current_leader.leader_id == leader_id

        stale_response = await update_voter(peer, OTHER, current_leader_epoch=FIRST_EPOCH - 1)
        assert stale_response.error_code == ErrorCode.FENCED_LEADER_EPOCH


@pytest.mark.parametrize("leader_id", [NO_LEADER, OTHER], ids=["leader-unknown", "leader-known"])
async def test_non_leader_rejects_describe_quorum(leader_id: int) -> None:
    async with running_controller(DYNAMIC_QUORUM) as peer:
        peer.controller.resign(leader_id)

        partition, _ = await describe_quorum(peer)
        assert partition.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER


@pytest.mark.parametrize(
    ("granted_operation", "add_and_remove_error", "update_error"),
    [
        pytest.param(
            None, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, id="no permission"
        ),
        pytest.param(
            AclOperation.ALTER, ErrorCode.INCONSISTENT_CLUSTER_ID, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, id="ALTER"
        ),
        pytest.param(
            AclOperation.CLUSTER_ACTION,
            ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
            ErrorCode.INCONSISTENT_CLUSTER_ID,
            id="CLUSTER_ACTION",
        ),
    ],
)
async def test_add_and_remove_need_alter_and_update_needs_cluster_action(
    granted_operation: AclOperation | None, add_and_remove_error: int, update_error: int
) -> None:
    """Every request has an invalid cluster id, which shows that authorization is checked first."""

    def authorize(_principal: str, operation: AclOperation) -> bool:
        return operation == granted_operation

    async with running_controller(DYNAMIC_QUORUM, authorizer=authorize) as peer:
        assert await add_voter(peer, cluster_id="another") == add_and_remove_error
        assert await remove_voter(peer, OTHER, cluster_id="another") == add_and_remove_error
        assert (await update_voter(peer, OTHER, cluster_id="another")).error_code == update_error
