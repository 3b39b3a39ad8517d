"""Tests AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter (kafka-behaviour §6, D10, U4).

The error codes and the order of the checks are those of real 4.4.0 and 4.0.2 controllers, which
tests/interop/test_quorum_frames.py compares with the mock.
"""

from __future__ import annotations

import uuid
from collections.abc import Awaitable, Callable

import pytest
import trio
import trio.testing

from kafkaproto.constants import AclOperation
from kafkaproto.messages import ApiVersionsResponse, VotersRecord
from kafkaproto.messages.add_raft_voter_request import Listener
from kafkaproto.messages.update_raft_voter_request import KRaftVersionFeature
from kafkaproto.messages.update_raft_voter_request import Listener as UpdateListener
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from tests.unit.controller.harness import running_controller
from tests.unit.controller.quorums import (
    NEW_VOTER,
    NEW_VOTER_ADDRESS,
    NEW_VOTER_DIRECTORY,
    add_voter,
    build_probe,
    describe_quorum,
    get_directory_id,
    list_voter_ids,
    remove_voter,
    update_voter,
)

SELF = 3000
OTHER = 3001
ZERO_UUID = uuid.UUID(int=0)
NON_VOTER = 9990
DYNAMIC_QUORUM = {"behaviour": "vanilla", "voters": (SELF, OTHER), "register": [f"{OTHER}=4.4"]}
STATIC_QUORUM = {**DYNAMIC_QUORUM, "quorum": "static"}


class BackgroundRequests:
    """Sends requests without waiting for their responses, and collects the error codes in order of arrival."""

    def __init__(self, nursery: trio.Nursery) -> None:
        self._nursery = nursery
        self.error_codes: list[int] = []

    async def start(self, send_request: Callable[..., Awaitable[int]], *args: object, **fields: object) -> None:
        """Start a request, and return once it has completed or is blocked."""

        async def record_error_code() -> None:
            error_code = await send_request(*args, **fields)
            self.error_codes.append(error_code)

        self._nursery.start_soon(record_error_code)
        await trio.testing.wait_all_tasks_blocked()


def build_version_range(lowest: int, highest: int) -> KRaftVersionFeature:
    return KRaftVersionFeature(min_supported_version=lowest, max_supported_version=highest)


async def test_add_commits_one_control_record_with_all_voters() -> None:
    async with running_controller(DYNAMIC_QUORUM, dial=build_probe(lowest=0, highest=1)) as peer:
        offset_before = peer.controller.log.end_offset

        assert await add_voter(peer) == ErrorCode.NONE

        batch = list(peer.controller.log)[-1]
        assert batch.control is True
        assert batch.base_offset == offset_before
        assert len(batch.records) == 1
        assert peer.controller.committed_batches()[-1] is batch

        record = batch.records[0].message
        assert isinstance(record, VotersRecord)
        assert [voter.voter_id for voter in record.voters] == [SELF, OTHER, NEW_VOTER]

        new_voter = record.voters[-1]
        endpoint = new_voter.endpoints[0]
        assert new_voter.voter_directory_id == NEW_VOTER_DIRECTORY
        assert (endpoint.host, endpoint.port) == NEW_VOTER_ADDRESS
        assert new_voter.kraft_version_feature.max_supported_version == 1


async def test_add_uses_the_last_of_listener_names_that_differ_only_in_case() -> None:
    """Kafka normalizes listener names to upper case."""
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
        ({"cluster_id": "x"}, ErrorCode.INCONSISTENT_CLUSTER_ID),
        ({"cluster_id": ""}, ErrorCode.INCONSISTENT_CLUSTER_ID),
        ({"cluster_id": "x", "voter_id": -1}, ErrorCode.INCONSISTENT_CLUSTER_ID),
        ({"voter_id": -1, "listeners": []}, ErrorCode.INVALID_REQUEST),
        ({"voter_directory_id": ZERO_UUID}, ErrorCode.INVALID_REQUEST),
        ({"voter_id": OTHER, "listeners": []}, ErrorCode.INVALID_REQUEST),
        ({"voter_id": OTHER}, ErrorCode.DUPLICATE_VOTER),
        ({"voter_id": SELF, "voter_directory_id": NEW_VOTER_DIRECTORY}, ErrorCode.DUPLICATE_VOTER),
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
    """The controller's event queue keeps running while the new voter is contacted (U1)."""

    async def dial(_host: str, _port: int, seconds: float) -> None:
        await trio.sleep(seconds)

    async with running_controller(DYNAMIC_QUORUM, dial=dial) as peer, trio.open_nursery() as nursery:
        requests = BackgroundRequests(nursery)
        await requests.start(add_voter, peer, timeout_ms=500)

        assert await peer.list_controller_ids() == [SELF, OTHER]
        assert await add_voter(peer) == ErrorCode.REQUEST_TIMED_OUT
        assert await remove_voter(peer, OTHER) == ErrorCode.REQUEST_TIMED_OUT
        assert (await update_voter(peer, OTHER)).error_code == ErrorCode.REQUEST_TIMED_OUT
        assert requests.error_codes == []

        await trio.sleep(1)

        assert requests.error_codes == [ErrorCode.REQUEST_TIMED_OUT]
        assert await remove_voter(peer, OTHER) == ErrorCode.NONE


@pytest.mark.parametrize(("timeout_ms", "expected_seconds"), [(500, 0.5), (60_000, 2.0)])
async def test_add_waits_for_request_timeout_but_at_most_two_seconds(
    timeout_ms: int, expected_seconds: float, autojump_clock: trio.testing.MockClock
) -> None:
    dialled: list[tuple[str, int, float]] = []

    async def dial(host: str, port: int, seconds: float) -> None:
        dialled.append((host, port, seconds))
        await trio.sleep(seconds)

    async with running_controller(DYNAMIC_QUORUM, dial=dial) as peer:
        start_time = trio.current_time()

        assert await add_voter(peer, timeout_ms=timeout_ms) == ErrorCode.REQUEST_TIMED_OUT

        assert dialled == [(*NEW_VOTER_ADDRESS, expected_seconds)]
        assert trio.current_time() - start_time == pytest.approx(expected_seconds)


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
        committer.hold()

        await requests.start(add_voter, peer, ack_when_committed=False)

        assert requests.error_codes == [ErrorCode.NONE]
        assert await add_voter(peer) == ErrorCode.REQUEST_TIMED_OUT
        committer.release()


async def test_uncommitted_removal_allows_decommissioning_but_no_other_voter_change() -> None:
    """The removal and the decommissioning both respond only after the commit (U4, D10)."""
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


async def test_uncommitted_addition_prevents_decommissioning_until_its_commit_fails() -> None:
    """Decommissioning rejects a voter (D10)."""
    committer = HeldCommitter(holding=False)
    async with (
        running_controller(
            release="4.2", register=[f"{NEW_VOTER}=4.2"], dial=build_probe(), committer=committer
        ) as peer,
        trio.open_nursery() as nursery,
    ):
        requests = BackgroundRequests(nursery)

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


@pytest.mark.parametrize(
    ("voter_id", "directory_id", "cluster_id", "error_code"),
    [
        pytest.param(OTHER, ZERO_UUID, "x", ErrorCode.INCONSISTENT_CLUSTER_ID, id="cluster id before directory id"),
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
    async with running_controller() as peer:
        assert await remove_voter(peer, SELF) == ErrorCode.VOTER_NOT_FOUND


async def test_static_quorum_rejects_add_and_remove_after_validating_the_request() -> None:
    async with running_controller(STATIC_QUORUM, dial=build_probe()) as peer:
        log_before = list(peer.controller.log)

        assert await add_voter(peer) == ErrorCode.UNSUPPORTED_VERSION
        assert await add_voter(peer, voter_id=OTHER) == ErrorCode.UNSUPPORTED_VERSION
        assert await add_voter(peer, listeners=[]) == ErrorCode.INVALID_REQUEST
        assert await remove_voter(peer, OTHER, NEW_VOTER_DIRECTORY) == ErrorCode.UNSUPPORTED_VERSION
        assert await remove_voter(peer, OTHER, ZERO_UUID) == ErrorCode.INVALID_REQUEST
        assert list(peer.controller.log) == log_before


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
    assert leader.leader_epoch == 1
    assert leader.host == "mock.example"
    assert leader.port == 9093


async def test_update_replaces_the_voters_endpoints() -> None:
    async with running_controller(DYNAMIC_QUORUM) as peer:
        directory_id = get_directory_id(peer, OTHER)

        await update_voter(peer, OTHER)
        await trio.testing.wait_all_tasks_blocked()

        record = peer.records[-1]
        assert isinstance(record, VotersRecord)
        voter = record.voters[1]
        assert voter.voter_id == OTHER
        assert voter.voter_directory_id == directory_id
        assert voter.endpoints[0].host == "moved.example"


async def test_update_of_the_leader_itself_is_accepted() -> None:
    """The mock differs on purpose: this request stops a real leader with a fatal error."""
    async with running_controller(DYNAMIC_QUORUM) as peer:
        response = await update_voter(peer, SELF)

    assert response.error_code == ErrorCode.NONE


@pytest.mark.parametrize(
    ("fields", "error_code"),
    [
        ({"cluster_id": "x", "current_leader_epoch": 0}, ErrorCode.INCONSISTENT_CLUSTER_ID),
        ({"cluster_id": None}, ErrorCode.NONE),
        ({"current_leader_epoch": 0, "voter_id": -1}, ErrorCode.FENCED_LEADER_EPOCH),
        ({"current_leader_epoch": -1}, ErrorCode.FENCED_LEADER_EPOCH),
        ({"current_leader_epoch": 99}, ErrorCode.UNKNOWN_LEADER_EPOCH),
        ({"voter_id": -1}, ErrorCode.INVALID_REQUEST),
        ({"voter_directory_id": ZERO_UUID}, ErrorCode.INVALID_REQUEST),
        ({"listeners": []}, ErrorCode.INVALID_REQUEST),
        ({"listeners": [UpdateListener(name="OTHER", host="x", port=1)]}, ErrorCode.INVALID_REQUEST),
        ({"kraft_version_feature": build_version_range(lowest=1, highest=0)}, ErrorCode.INVALID_REQUEST),
        ({"kraft_version_feature": build_version_range(lowest=-1, highest=1)}, ErrorCode.INVALID_REQUEST),
        ({"kraft_version_feature": build_version_range(lowest=0, highest=0)}, ErrorCode.INVALID_REQUEST),
        (
            {
                "kraft_version_feature": build_version_range(lowest=2, highest=3),
                "voter_directory_id": NEW_VOTER_DIRECTORY,
            },
            ErrorCode.INVALID_REQUEST,
        ),
        ({"voter_directory_id": NEW_VOTER_DIRECTORY}, ErrorCode.VOTER_NOT_FOUND),
    ],
)
async def test_update_validates_fields_in_kafkas_order(fields: dict, error_code: int) -> None:
    """The order is cluster id, epoch, the voter's fields, and membership. Of two errors, the first is reported."""
    async with running_controller(DYNAMIC_QUORUM) as peer:
        valid_fields = {"voter_id": OTHER, "voter_directory_id": get_directory_id(peer, OTHER)}

        response = await update_voter(peer, **(valid_fields | fields))

    assert response.error_code == error_code
    assert response.current_leader.leader_id == SELF


@pytest.mark.parametrize("leader_id", [-1, OTHER], ids=["leader-unknown", "leader-known"])
async def test_non_leader_rejects_changes_after_checking_cluster_id_and_epoch(leader_id: int) -> None:
    async with running_controller(DYNAMIC_QUORUM, dial=build_probe()) as peer:
        peer.controller.resign(leader_id)

        assert await add_voter(peer) == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert await add_voter(peer, voter_id=-1) == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert await add_voter(peer, cluster_id="x") == ErrorCode.INCONSISTENT_CLUSTER_ID
        assert await remove_voter(peer, OTHER) == ErrorCode.NOT_LEADER_OR_FOLLOWER

        response = await update_voter(peer, OTHER)
        assert response.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert response.current_leader.leader_id == leader_id

        stale_response = await update_voter(peer, OTHER, current_leader_epoch=0)
        assert stale_response.error_code == ErrorCode.FENCED_LEADER_EPOCH


@pytest.mark.parametrize("leader_id", [-1, OTHER], ids=["leader-unknown", "leader-known"])
async def test_non_leader_rejects_describe_quorum(leader_id: int) -> None:
    async with running_controller(DYNAMIC_QUORUM) as peer:
        peer.controller.resign(leader_id)

        partition, _ = await describe_quorum(peer)
        assert partition.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER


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


@pytest.mark.parametrize(
    ("granted_operation", "add_and_remove_error", "update_error"),
    [
        (None, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        (AclOperation.ALTER, ErrorCode.INCONSISTENT_CLUSTER_ID, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        (AclOperation.CLUSTER_ACTION, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.INCONSISTENT_CLUSTER_ID),
    ],
)
async def test_add_and_remove_need_alter_and_update_needs_cluster_action(
    granted_operation: AclOperation | None, add_and_remove_error: int, update_error: int
) -> None:
    """Every request has an invalid cluster id, which shows that authorization is checked first."""

    def authorize(_principal: str, operation: AclOperation) -> bool:
        return operation == granted_operation

    async with running_controller(DYNAMIC_QUORUM, authorizer=authorize) as peer:
        assert await add_voter(peer, cluster_id="x") == add_and_remove_error
        assert await remove_voter(peer, OTHER, cluster_id="x") == add_and_remove_error
        assert (await update_voter(peer, OTHER, cluster_id="x")).error_code == update_error


async def test_leader_that_removes_itself_resigns_and_stays_registered(autojump_clock: trio.testing.MockClock) -> None:
    async with running_controller(DYNAMIC_QUORUM) as peer:
        state = peer.controller.state

        # The node stays active for a moment, and the active controller cannot be unregistered.
        assert await remove_voter(peer, SELF) == ErrorCode.NONE
        assert await peer.unregister_controller(SELF) == ErrorCode.INVALID_REQUEST
        assert state.is_active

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
