"""The checks that protect voters from decommissioning, and the order of all checks.

The harness runs the decommissioning fork, where API key 94 (`unregister_controller`) marks a registration.
`STALE_4_0` registers the stopped controller `STALE_ID` with Kafka 4.0's range of metadata.version, 7 to 25.
The voter list (``static_voters``) is controller.quorum.voters. The voter set (``voters``) is the quorum itself.
Requirement ids (such as d9) refer to docs/dev/requirements.md.
"""

import pytest
import trio
import trio.testing

from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import VotersRecord
from kafkaproto.messages.voters_record import Voter
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.quorum.voter_changes import voters_batch
from mockcontroller.state.committer import HeldCommitter
from tests.support.mocks.controller_harness import MV_3_7, MV_4_4, STALE_4_0, STALE_ID, running_controller
from tests.support.mocks.feature_requests import build_feature_update, send_feature_update

MV_4_2 = 29
LEADER_ID = 3000
"""The default id of the controller under test."""
OTHER_VOTER_ID = 3001
OTHER_STALE_ID = 9991
UNKNOWN_ID = 7777
STATIC_QUORUM = {"release": "4.2", "quorum": "static", "voters": [LEADER_ID, STALE_ID], "register": [STALE_4_0]}


def build_voters_batch(*voter_ids):
    return PendingBatch.control_batch(VotersRecord(voters=[Voter(voter_id=voter_id) for voter_id in voter_ids]))


@pytest.mark.parametrize("level", [MV_4_2, MV_4_4])
async def test_d9_id_in_the_static_voter_list_is_rejected_with_the_steps_to_take(level):
    """The list counts in a dynamic quorum too."""
    async with running_controller(
        metadata_version=level, register=[STALE_4_0], static_voters=[LEADER_ID, STALE_ID]
    ) as peer:
        error_code, message = await peer.unregister_with_message(STALE_ID)

    assert error_code == ErrorCode.INVALID_REQUEST
    assert "controller.quorum.voters" in message
    positions = [message.index(step) for step in ("stop the node", "remove the id", "every node", "retry")]
    assert positions == sorted(positions)


async def test_d9_voter_of_a_static_quorum_is_rejected_for_the_voter_list():
    async with running_controller(STATIC_QUORUM) as peer:
        error_code, message = await peer.unregister_with_message(STALE_ID)

    assert error_code == ErrorCode.INVALID_REQUEST
    assert "controller.quorum.voters" in message


@pytest.mark.parametrize(("guards", "expected_error"), [("live", ErrorCode.INVALID_REQUEST), ("none", ErrorCode.NONE)])
async def test_d10_live_voter_guard_alone_protects_a_voter_of_a_static_quorum(guards, expected_error):
    async with running_controller(STATIC_QUORUM, guards=guards) as peer:
        assert await peer.unregister_controller(STALE_ID) == expected_error


async def test_d11_error_for_an_unregistered_id_says_that_it_is_in_the_voter_list():
    async with running_controller(release="4.2", static_voters=[LEADER_ID, UNKNOWN_ID]) as peer:
        error_code, message = await peer.unregister_with_message(UNKNOWN_ID)

    assert error_code == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
    assert "controller.quorum.voters" in message


@pytest.mark.parametrize("level", [MV_4_2, MV_4_4])
async def test_d10_live_voter_is_rejected_with_the_command_that_removes_it(level):
    async with running_controller(metadata_version=level, voters=[LEADER_ID, STALE_ID], register=[STALE_4_0]) as peer:
        error_code, message = await peer.unregister_with_message(STALE_ID)

    assert error_code == ErrorCode.INVALID_REQUEST
    assert "kafka-metadata-quorum remove-controller" in message


async def test_d10_other_voters_and_listed_ids_do_not_block():
    async with running_controller(
        release="4.2", voters=[LEADER_ID, OTHER_VOTER_ID], static_voters=[3002], register=[STALE_4_0]
    ) as peer:
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE


async def test_d10_guard_uses_the_uncommitted_voter_set():
    committer = HeldCommitter(holding=False)
    options = {"release": "4.2", "voters": [LEADER_ID, STALE_ID], "register": [STALE_4_0, f"{OTHER_STALE_ID}=4.0"]}
    error_codes = []

    async def decommission_removed_voter(peer):
        error_codes.append(await peer.unregister_controller(STALE_ID))

    async with running_controller(options, committer=committer) as peer, trio.open_nursery() as nursery:
        committer.hold()
        leader, _ = peer.controller.state.live_voters()
        voters = [leader, leader._replace(voter_id=OTHER_STALE_ID)]
        nursery.start_soon(peer.controller.append, voters_batch(voters))
        await committer.held()

        assert await peer.unregister_controller(OTHER_STALE_ID) == ErrorCode.INVALID_REQUEST

        nursery.start_soon(decommission_removed_voter, peer)
        await trio.testing.wait_all_tasks_blocked()
        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert error_codes == [ErrorCode.NONE]


@pytest.mark.parametrize(("level", "remaining_ids"), [(MV_4_2, [LEADER_ID, STALE_ID]), (MV_4_4, [LEADER_ID])])
async def test_d10_without_guards_a_voter_is_accepted_as_in_kip_1312(level, remaining_ids):
    options = {"voters": [LEADER_ID, STALE_ID], "static_voters": [STALE_ID], "register": [STALE_4_0]}
    async with running_controller(options, metadata_version=level, guards="none") as peer:
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        assert await peer.list_controller_ids() == remaining_ids


async def test_d11_authorization_is_checked_before_leadership_and_the_id():
    async with running_controller(release="4.2", authorizer=lambda principal, operation: False) as peer:
        peer.controller.resign()

        assert await peer.unregister_controller(LEADER_ID) == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_d11_request_needs_only_the_alter_permission():
    checked_permissions = []

    def allow_and_record(principal, operation):
        checked_permissions.append((principal, operation))
        return True

    async with running_controller(authorizer=allow_and_record, register=[STALE_4_0]) as peer:
        assert await peer.unregister_controller(STALE_ID, principal="User:alice") == ErrorCode.NONE

    assert checked_permissions == [("User:alice", AclOperation.ALTER)]


@pytest.mark.parametrize(
    ("options", "controller_id", "expected_error"),
    [
        pytest.param({"metadata_version": MV_3_7 - 1}, LEADER_ID, ErrorCode.INVALID_REQUEST, id="own id before level"),
        pytest.param(
            {"metadata_version": MV_3_7 - 1, "static_voters": [UNKNOWN_ID]},
            UNKNOWN_ID,
            ErrorCode.UNSUPPORTED_VERSION,
            id="level before registration",
        ),
        pytest.param(
            {"static_voters": [UNKNOWN_ID]},
            UNKNOWN_ID,
            ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
            id="registration before voter list",
        ),
        pytest.param(
            {"voters": [LEADER_ID, UNKNOWN_ID]},
            UNKNOWN_ID,
            ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
            id="registration before voters",
        ),
        pytest.param(
            {"voters": [LEADER_ID, STALE_ID], "static_voters": [STALE_ID], "register": [STALE_4_0]},
            STALE_ID,
            ErrorCode.INVALID_REQUEST,
            id="voter list and voters",
        ),
    ],
)
async def test_d11_first_failing_check_decides_and_leadership_precedes_them_all(options, controller_id, expected_error):
    async with running_controller(options, release="4.2") as peer:
        assert await peer.unregister_controller(controller_id) == expected_error

        peer.controller.resign(OTHER_VOTER_ID)

        error_code, message = await peer.unregister_with_message(controller_id)
        assert error_code == ErrorCode.NOT_CONTROLLER
        assert message == "the active controller appears to be node 3001"


async def test_d11_voter_list_is_reported_before_the_voter_set():
    async with running_controller(
        release="4.2", voters=[LEADER_ID, STALE_ID], static_voters=[STALE_ID], register=[STALE_4_0]
    ) as peer:
        _, message = await peer.unregister_with_message(STALE_ID)

    assert "controller.quorum.voters" in message
    assert "remove-controller" not in message


TRUNK = {"behaviour": "vanilla", "guards": "live"}
STOCK = {"behaviour": "vanilla"}


@pytest.mark.parametrize("quorum", ["static", "dynamic"])
@pytest.mark.parametrize(
    ("options", "trunk_error", "stock_error"),
    [
        pytest.param({"voters": [LEADER_ID, STALE_ID]}, 42, 136, id="voter without a registration"),
        pytest.param({"voters": [LEADER_ID, STALE_ID], "register": [STALE_4_0]}, 42, 0, id="registered voter"),
        pytest.param({"voters": [LEADER_ID, STALE_ID], "metadata_version": MV_4_2}, 42, 35, id="voter before level"),
        pytest.param({"metadata_version": MV_4_2}, 35, 35, id="level before registration"),
        pytest.param({}, 136, 136, id="no registration"),
        pytest.param({"register": [STALE_4_0]}, 0, 0, id="stale registration"),
    ],
)
async def test_vanilla_node_with_the_live_guard_checks_in_the_order_of_trunk(quorum, options, trunk_error, stock_error):
    for build, expected_error in ((TRUNK, trunk_error), (STOCK, stock_error)):
        async with running_controller(options | build, quorum=quorum) as peer:
            assert await peer.unregister_controller(STALE_ID) == expected_error

            peer.controller.resign(OTHER_VOTER_ID)
            assert await peer.unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER


@pytest.mark.parametrize(
    ("options", "expected_error"),
    [
        pytest.param(TRUNK, ErrorCode.INVALID_UPDATE_VERSION, id="trunk"),
        pytest.param(TRUNK | {"register": [f"{STALE_ID}=4.4"]}, ErrorCode.NONE, id="trunk with a registration"),
        pytest.param(TRUNK | {"metadata_version": MV_3_7 - 1}, ErrorCode.NONE, id="trunk before registrations"),
        pytest.param(STOCK, ErrorCode.NONE, id="stock"),
        pytest.param({}, ErrorCode.NONE, id="default"),
    ],
)
async def test_only_trunk_rejects_feature_updates_while_a_dynamic_voter_is_unregistered(options, expected_error):
    update = build_feature_update(("metadata.version", MV_4_4), dry_run=True)
    async with running_controller({"metadata_version": MV_4_2} | options, voters=[LEADER_ID, STALE_ID]) as peer:
        response = await send_feature_update(peer, update)

    assert response.error_code == expected_error
    if expected_error:
        assert f"voter {STALE_ID} has not registered" in response.error_message
        assert f"remove-controller --controller-id {STALE_ID}" in response.error_message
