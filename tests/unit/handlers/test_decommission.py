"""API key 94 on a patched node: which requests it rejects, in which order, and what it writes (D1 to D12).

``docs/requirements.md`` defines the ids in the tests' names.
"""

import logging

import pytest
import trio
import trio.testing

from kafkaproto.constants import AclOperation
from kafkaproto.messages import UnregisterControllerRecord, UnregisterControllerRequest, VotersRecord
from kafkaproto.messages.voters_record import Voter
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.state.committer import HeldCommitter
from tests.unit.controller.harness import (
    MV_3_7,
    MV_4_4,
    STALE_4_0,
    STALE_ID,
    build_controller_registration,
    running_controller,
)

RELEASES_BEFORE_4_4 = ("4.0", "4.1", "4.2", "4.3")
MV_4_2 = 29
SELF = 3000
OTHER_STALE = 9991
UNKNOWN = 7777
SUCCESS = (ErrorCode.NONE, "")


def build_voters_batch(*voter_ids):
    return PendingBatch.control_batch(VotersRecord(voters=[Voter(voter_id=voter_id) for voter_id in voter_ids]))


@pytest.mark.parametrize("release", RELEASES_BEFORE_4_4)
async def test_d1_decommissioning_appends_the_marker_and_keeps_the_controller_listed(release):
    """The marker's position is requirement D12, and the listing is D13."""
    async with running_controller(release=release, metadata_version=MV_3_7, register=[STALE_4_0]) as peer:
        record_count = len(peer.records)

        assert await peer.unregister_with_message(STALE_ID) == SUCCESS

        assert [record.NAME for record in peer.records[record_count:]] == ["RegisterControllerRecord"]
        assert peer.feature_names(STALE_ID)[-1] == DECOMMISSION_MARKER
        assert await peer.list_controller_ids() == [SELF, STALE_ID]


async def test_d2_neither_a_marked_nor_an_unregistered_controller_counts_for_upgrades():
    async with running_controller(release="4.2", register=[STALE_4_0]) as peer:
        registrations = peer.controller.state.committed.registrations
        assert registrations.counts_for_upgrades(STALE_ID)
        assert not registrations.counts_for_upgrades(UNKNOWN)

        await peer.unregister_controller(STALE_ID)

        assert not registrations.counts_for_upgrades(STALE_ID)
        assert not registrations.counts_for_upgrades(UNKNOWN)


async def test_d3_marked_controller_counts_again_once_it_registers():
    async with running_controller(release="4.2", register=[STALE_4_0]) as peer:
        await peer.unregister_controller(STALE_ID)

        await peer.reply(build_controller_registration(STALE_ID, ("metadata.version", 7, MV_4_2)))

        assert peer.controller.state.committed.registrations.counts_for_upgrades(STALE_ID)
        assert peer.feature_names(STALE_ID) == ["metadata.version"]


async def test_d3_marking_a_connected_controller_logs_a_warning(caplog):
    caplog.set_level(logging.WARNING)
    async with running_controller(register=[STALE_4_0], is_connected=lambda node_id: node_id == STALE_ID) as peer:
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

    assert "stop the process first" in caplog.text


@pytest.mark.parametrize("is_connected", [lambda node_id: node_id != STALE_ID, None], ids=["not connected", "unknown"])
async def test_d3_marking_a_controller_without_a_known_connection_logs_no_warning(is_connected, caplog):
    caplog.set_level(logging.WARNING)
    async with running_controller(register=[STALE_4_0], is_connected=is_connected) as peer:
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

    assert "stop the process first" not in caplog.text


async def test_d4_active_controller_rejects_its_own_id():
    async with running_controller(release="4.2") as peer:
        assert await peer.unregister_controller(SELF) == ErrorCode.INVALID_REQUEST


@pytest.mark.parametrize("controller_id", [UNKNOWN, -1, -(2**31), 2**31 - 1])
async def test_d5_unregistered_id_is_rejected(controller_id):
    async with running_controller(release="4.2", register=[STALE_4_0]) as peer:
        assert await peer.unregister_controller(controller_id) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED


async def test_d6_repeated_request_succeeds_and_writes_nothing():
    async with running_controller(release="4.2", register=[STALE_4_0]) as peer:
        await peer.unregister_controller(STALE_ID)
        record_count = len(peer.records)

        assert await peer.unregister_with_message(STALE_ID) == SUCCESS

        assert len(peer.records) == record_count


@pytest.mark.parametrize("highest_level", [pytest.param(25, id="marked as A"), pytest.param(32767, id="marked as A+G")])
@pytest.mark.parametrize("encoding", ["A", "A+G"])
async def test_d6_any_marker_counts_whatever_its_range_and_the_current_encoding(highest_level, encoding):
    marked = build_controller_registration(
        STALE_ID, ("metadata.version", 7, highest_level), (DECOMMISSION_MARKER, 0, 0)
    )
    async with running_controller(release="4.2", encoding=encoding) as peer:
        await peer.reply(marked)
        record_count = len(peer.records)

        assert await peer.unregister_with_message(STALE_ID) == SUCCESS

        assert len(peer.records) == record_count


async def test_d6_repeated_request_is_rejected_once_the_controller_is_a_voter():
    async with running_controller(release="4.2", register=[STALE_4_0]) as peer:
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        await peer.controller.append(build_voters_batch(SELF, STALE_ID))

        assert await peer.unregister_controller(STALE_ID) == ErrorCode.INVALID_REQUEST


async def test_d7_from_level_33_on_plain_and_marked_registrations_are_deleted():
    marked = build_controller_registration(OTHER_STALE, ("metadata.version", 7, MV_4_4), (DECOMMISSION_MARKER, 1, 1))
    async with running_controller(release="4.4", register=[STALE_4_0]) as peer:
        await peer.reply(marked)

        for controller_id in (STALE_ID, OTHER_STALE):
            reply = await peer.reply(UnregisterControllerRequest(controller_id=controller_id))

            assert reply.records == (UnregisterControllerRecord(controller_id=controller_id),)
            assert await peer.unregister_controller(controller_id) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        assert await peer.list_controller_ids() == [SELF]


@pytest.mark.parametrize(("level", "escalate"), [(MV_4_4 - 1, True), (MV_4_4, False)])
async def test_d7_below_level_33_or_without_escalation_the_registration_is_marked_once(level, escalate):
    async with running_controller(metadata_version=level, escalate=escalate, register=[STALE_4_0]) as peer:
        record_count = len(peer.records)

        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        assert await peer.list_controller_ids() == [SELF, STALE_ID]
        assert peer.feature_names(STALE_ID)[-1] == DECOMMISSION_MARKER
        assert len(peer.records) == record_count + 1


@pytest.mark.parametrize("release", RELEASES_BEFORE_4_4)
async def test_d8_below_level_15_the_request_is_unsupported(release):
    async with running_controller(release=release, metadata_version=MV_3_7 - 1) as peer:
        assert await peer.unregister_controller(UNKNOWN) == ErrorCode.UNSUPPORTED_VERSION
        # The active controller's own id is checked first.
        assert await peer.unregister_controller(SELF) == ErrorCode.INVALID_REQUEST


@pytest.mark.parametrize("release", RELEASES_BEFORE_4_4)
async def test_d8_at_level_15_the_request_is_handled(release):
    async with running_controller(release=release, metadata_version=MV_3_7, register=[STALE_4_0]) as peer:
        assert await peer.unregister_controller(UNKNOWN) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE


@pytest.mark.parametrize("level", [MV_4_2, MV_4_4])
async def test_d9_id_in_the_static_voter_list_is_rejected_with_the_steps_to_take(level):
    """The list counts in a dynamic quorum too."""
    async with running_controller(metadata_version=level, register=[STALE_4_0], static_voters=[SELF, STALE_ID]) as peer:
        error_code, message = await peer.unregister_with_message(STALE_ID)

    assert error_code == ErrorCode.INVALID_REQUEST
    assert "controller.quorum.voters" in message
    positions = [message.index(step) for step in ("stop the node", "remove the id", "every node", "retry")]
    assert positions == sorted(positions)


STATIC_QUORUM = {"release": "4.2", "quorum": "static", "voters": [SELF, STALE_ID], "register": [STALE_4_0]}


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
    async with running_controller(release="4.2", static_voters=[SELF, UNKNOWN]) as peer:
        error_code, message = await peer.unregister_with_message(UNKNOWN)

    assert error_code == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
    assert "controller.quorum.voters" in message


@pytest.mark.parametrize("level", [MV_4_2, MV_4_4])
async def test_d10_live_voter_is_rejected_with_the_command_that_removes_it(level):
    async with running_controller(metadata_version=level, voters=[SELF, STALE_ID], register=[STALE_4_0]) as peer:
        error_code, message = await peer.unregister_with_message(STALE_ID)

    assert error_code == ErrorCode.INVALID_REQUEST
    assert "kafka-metadata-quorum remove-controller" in message


async def test_d10_other_voters_and_listed_ids_do_not_block():
    async with running_controller(
        release="4.2", voters=[SELF, 3001], static_voters=[3002], register=[STALE_4_0]
    ) as peer:
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE


async def test_d10_guard_uses_the_uncommitted_voter_set():
    committer = HeldCommitter(holding=False)
    options = {"release": "4.2", "voters": [SELF, STALE_ID], "register": [STALE_4_0, f"{OTHER_STALE}=4.0"]}
    error_codes = []

    async def retire_removed_voter(peer):
        error_codes.append(await peer.unregister_controller(STALE_ID))

    async with running_controller(options, committer=committer) as peer, trio.open_nursery() as nursery:
        committer.hold()
        nursery.start_soon(peer.controller.append, build_voters_batch(SELF, OTHER_STALE))
        await committer.held()

        assert await peer.unregister_controller(OTHER_STALE) == ErrorCode.INVALID_REQUEST

        nursery.start_soon(retire_removed_voter, peer)
        await trio.testing.wait_all_tasks_blocked()
        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert error_codes == [ErrorCode.NONE]


@pytest.mark.parametrize(("level", "remaining_ids"), [(MV_4_2, [SELF, STALE_ID]), (MV_4_4, [SELF])])
async def test_d10_without_guards_a_voter_is_accepted_as_in_kip_1312(level, remaining_ids):
    options = {"voters": [SELF, STALE_ID], "static_voters": [STALE_ID], "register": [STALE_4_0]}
    async with running_controller(options, metadata_version=level, guards="none") as peer:
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        assert await peer.list_controller_ids() == remaining_ids


async def test_d11_authorization_is_checked_before_leadership_and_the_id():
    async with running_controller(release="4.2", authorizer=lambda principal, operation: False) as peer:
        peer.controller.resign()

        assert await peer.unregister_controller(SELF) == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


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
        pytest.param({"metadata_version": 14}, SELF, ErrorCode.INVALID_REQUEST, id="own id before level"),
        pytest.param(
            {"metadata_version": 14, "static_voters": [UNKNOWN]},
            UNKNOWN,
            ErrorCode.UNSUPPORTED_VERSION,
            id="level before registration",
        ),
        pytest.param(
            {"static_voters": [UNKNOWN]},
            UNKNOWN,
            ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
            id="registration before voter list",
        ),
        pytest.param(
            {"voters": [SELF, UNKNOWN]},
            UNKNOWN,
            ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
            id="registration before voters",
        ),
        pytest.param(
            {"voters": [SELF, STALE_ID], "static_voters": [STALE_ID], "register": [STALE_4_0]},
            STALE_ID,
            ErrorCode.INVALID_REQUEST,
            id="voter list and voters",
        ),
    ],
)
async def test_d11_first_failing_check_decides_and_leadership_precedes_them_all(options, controller_id, expected_error):
    async with running_controller(options, release="4.2") as peer:
        assert await peer.unregister_controller(controller_id) == expected_error

        peer.controller.resign(3001)

        error_code, message = await peer.unregister_with_message(controller_id)
        assert error_code == ErrorCode.NOT_CONTROLLER
        assert message == "the active controller appears to be node 3001"


async def test_d11_voter_list_is_reported_before_the_voter_set():
    async with running_controller(
        release="4.2", voters=[SELF, STALE_ID], static_voters=[STALE_ID], register=[STALE_4_0]
    ) as peer:
        _, message = await peer.unregister_with_message(STALE_ID)

    assert "controller.quorum.voters" in message
    assert "remove-controller" not in message
