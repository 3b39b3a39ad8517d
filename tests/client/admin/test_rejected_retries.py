"""Tests the outcome of a change whose first attempt is in doubt, and whose retry is rejected.

The first attempt may have caused the rejection, so the client compares the cluster before and after the change.
The cluster's only registered controller is node 1, at the address ``A``.
"""

from __future__ import annotations

import uuid
from collections.abc import Awaitable, Callable
from typing import NamedTuple

import pytest

from kafkaproto import Message
from kafkaproto.client import (
    AdminClient,
    AdminError,
    OutcomeUnknownError,
)
from kafkaproto.messages import (
    AddRaftVoterResponse,
    DescribeQuorumResponse,
    RemoveRaftVoterResponse,
)
from kafkaproto.messages.describe_quorum_response import PartitionData, ReplicaState, TopicData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.client.admin.admin_setup import SOLE_CONTROLLER, A, make_controller_client
from tests.support.client.scripted import (
    CLOSE,
    CONTROLLER_APIS,
    SILENCE,
    Network,
    ScriptedNode,
    build_unregister_broker_response,
    build_unregister_controller_response,
)

DIRECTORY = uuid.UUID(int=1)
OTHER_DIRECTORY = uuid.UUID(int=2)
DENIED = DescribeQuorumResponse(error_code=ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
VOTER_NOT_FOUND = RemoveRaftVoterResponse(error_code=ErrorCode.VOTER_NOT_FOUND)
DUPLICATE_VOTER = AddRaftVoterResponse(error_code=ErrorCode.DUPLICATE_VOTER)


class Change(NamedTuple):
    """A call that changes node 5, and the rejection that it gets if the change has already been applied."""

    send: Callable[[AdminClient], Awaitable[None]]
    rejection: Message

    @property
    def api_key(self):
        return self.rejection.schema().api_key


REMOVE_VOTER = Change(lambda admin: admin.remove_raft_voter(5, DIRECTORY), VOTER_NOT_FOUND)
ADD_VOTER = Change(lambda admin: admin.add_raft_voter(5, DIRECTORY, endpoints=[]), DUPLICATE_VOTER)
UNREGISTER_CONTROLLER = Change(
    lambda admin: admin.unregister_controller(5),
    build_unregister_controller_response(ErrorCode.CONTROLLER_ID_NOT_REGISTERED),
)
UNREGISTER_BROKER = Change(
    lambda admin: admin.unregister_broker(5), build_unregister_broker_response(ErrorCode.BROKER_ID_NOT_REGISTERED)
)


def build_quorum(*directories: uuid.UUID) -> DescribeQuorumResponse:
    """Build a DescribeQuorum response in which node 5 is a voter with each of the directory ids."""
    voters = [ReplicaState(replica_id=5, replica_directory_id=directory) for directory in directories]
    return DescribeQuorumResponse(topics=[TopicData(partitions=[PartitionData(current_voters=voters)])])


def close_connection(change):
    return CLOSE


def respond_not_controller(change):
    response_class = type(change.rejection)
    return response_class(error_code=ErrorCode.NOT_CONTROLLER)


@pytest.fixture(params=[close_connection, respond_not_controller])
def make_rejecting_node(request):
    """A factory of nodes that leave the first attempt of a change in doubt, and reject all later attempts.

    ``quorums`` are the DescribeQuorum responses before and after the change. A single response serves as both.
    """
    fail_first_attempt = request.param
    apis = {
        **CONTROLLER_APIS,
        ApiKey.DESCRIBE_QUORUM: (0, 2),
        ApiKey.ADD_RAFT_VOTER: (0, 1),
        ApiKey.REMOVE_RAFT_VOTER: (0, 0),
    }

    def make_node(change, quorums):
        handlers = {
            ApiKey.DESCRIBE_QUORUM: list(quorums),
            ApiKey.DESCRIBE_CLUSTER: SOLE_CONTROLLER,
            change.api_key: [fail_first_attempt(change), change.rejection],
        }
        return ScriptedNode(apis, handlers)

    return make_node


async def check_next_call_is_rejected(admin, node, change):
    """Check that the doubt about a retried call does not carry over to the next call."""
    with pytest.raises(AdminError):
        await change.send(admin)
    # The retried call took two attempts, and the next call only one.
    assert node.keys().count(change.api_key) == 3


@pytest.mark.parametrize(
    ("change", "quorums"),
    [
        pytest.param(REMOVE_VOTER, [build_quorum(DIRECTORY), build_quorum()], id="voter was removed"),
        pytest.param(ADD_VOTER, [build_quorum(), build_quorum(DIRECTORY)], id="voter was added"),
    ],
)
async def test_rejected_retry_succeeds_if_the_quorum_shows_the_change(
    nursery, autojump_clock, make_rejecting_node, change, quorums
):
    node = make_rejecting_node(change, quorums)
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        await change.send(admin)
        await check_next_call_is_rejected(admin, node, change)


@pytest.mark.parametrize(
    ("change", "quorums"),
    [
        pytest.param(REMOVE_VOTER, [build_quorum(OTHER_DIRECTORY)], id="voter has another directory"),
        pytest.param(REMOVE_VOTER, [build_quorum(DIRECTORY)], id="only voter cannot be removed"),
        pytest.param(ADD_VOTER, [build_quorum(DIRECTORY)], id="voter already existed"),
        pytest.param(ADD_VOTER, [build_quorum(OTHER_DIRECTORY)], id="voter id was taken"),
        pytest.param(UNREGISTER_CONTROLLER, [], id="controller was never registered"),
    ],
)
async def test_rejected_retry_fails_if_the_cluster_is_unchanged(
    nursery, autojump_clock, make_rejecting_node, change, quorums
):
    node = make_rejecting_node(change, quorums)
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(AdminError) as caught:
            await change.send(admin)
        assert not caught.value.outcome_unknown
        await check_next_call_is_rejected(admin, node, change)


@pytest.mark.parametrize(
    ("change", "quorums"),
    [
        pytest.param(REMOVE_VOTER, [DENIED], id="denied"),
        pytest.param(REMOVE_VOTER, [CLOSE], id="connection closed"),
        pytest.param(REMOVE_VOTER, [SILENCE], id="no response"),
        pytest.param(REMOVE_VOTER, [build_quorum(DIRECTORY), DENIED], id="denied after the change"),
        pytest.param(UNREGISTER_BROKER, [DENIED], id="denied before unregistering a broker"),
    ],
)
async def test_rejected_retry_has_an_unknown_outcome_if_the_quorum_is_unreadable(
    nursery, autojump_clock, make_rejecting_node, change, quorums
):
    node = make_rejecting_node(change, quorums)
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(OutcomeUnknownError) as caught:
            await change.send(admin)
        assert caught.value.outcome_unknown
        await check_next_call_is_rejected(admin, node, change)
