"""Decommissioning marks a registration once, or deletes it where the metadata.version allows that.

The harness runs the decommissioning fork, where API key 94 (`unregister_controller`) marks a registration.
`STALE_4_0` registers the stopped controller `STALE_ID` with Kafka 4.0's range of metadata.version, 7 to 25.
Encoding A only appends the marker to a registration. A+G also widens its feature ranges, up to level 32767.
Requirement ids (such as d1) refer to docs/dev/requirements.md.
"""

import logging

import pytest

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import UnregisterControllerRecord, UnregisterControllerRequest, VotersRecord
from kafkaproto.messages.voters_record import Voter
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from tests.support.mocks.controller_harness import (
    MV_3_7,
    MV_4_4,
    STALE_4_0,
    STALE_ID,
    build_controller_registration,
    running_controller,
)

RELEASES_BEFORE_4_4 = ("4.0", "4.1", "4.2", "4.3")
MV_4_2 = 29
LEADER_ID = 3000
"""The default id of the controller under test."""
OTHER_STALE_ID = 9991
UNKNOWN_ID = 7777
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
        assert await peer.list_controller_ids() == [LEADER_ID, STALE_ID]


async def test_d2_neither_a_marked_nor_an_unregistered_controller_counts_for_upgrades():
    async with running_controller(release="4.2", register=[STALE_4_0]) as peer:
        registrations = peer.controller.state.committed.registrations
        assert registrations.counts_for_upgrades(STALE_ID)
        assert not registrations.counts_for_upgrades(UNKNOWN_ID)

        await peer.unregister_controller(STALE_ID)

        assert not registrations.counts_for_upgrades(STALE_ID)
        assert not registrations.counts_for_upgrades(UNKNOWN_ID)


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
        assert await peer.unregister_controller(LEADER_ID) == ErrorCode.INVALID_REQUEST


@pytest.mark.parametrize("controller_id", [UNKNOWN_ID, -1, -(2**31), 2**31 - 1])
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

        await peer.controller.append(build_voters_batch(LEADER_ID, STALE_ID))

        assert await peer.unregister_controller(STALE_ID) == ErrorCode.INVALID_REQUEST


async def test_d7_from_level_4_4_on_plain_and_marked_registrations_are_deleted():
    marked = build_controller_registration(OTHER_STALE_ID, ("metadata.version", 7, MV_4_4), (DECOMMISSION_MARKER, 1, 1))
    async with running_controller(release="4.4", register=[STALE_4_0]) as peer:
        await peer.reply(marked)

        for controller_id in (STALE_ID, OTHER_STALE_ID):
            reply = await peer.reply(UnregisterControllerRequest(controller_id=controller_id))

            assert reply.records == (UnregisterControllerRecord(controller_id=controller_id),)
            assert await peer.unregister_controller(controller_id) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        assert await peer.list_controller_ids() == [LEADER_ID]


@pytest.mark.parametrize(("level", "escalate"), [(MV_4_4 - 1, True), (MV_4_4, False)])
async def test_d7_below_level_4_4_or_without_escalation_the_registration_is_marked_once(level, escalate):
    """Escalation means deleting instead of marking, where the metadata.version allows it."""
    async with running_controller(metadata_version=level, escalate=escalate, register=[STALE_4_0]) as peer:
        record_count = len(peer.records)

        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        assert await peer.list_controller_ids() == [LEADER_ID, STALE_ID]
        assert peer.feature_names(STALE_ID)[-1] == DECOMMISSION_MARKER
        assert len(peer.records) == record_count + 1


@pytest.mark.parametrize("release", RELEASES_BEFORE_4_4)
async def test_d8_below_level_3_7_the_request_is_unsupported(release):
    async with running_controller(release=release, metadata_version=MV_3_7 - 1) as peer:
        assert await peer.unregister_controller(UNKNOWN_ID) == ErrorCode.UNSUPPORTED_VERSION
        # The active controller's own id is checked first.
        assert await peer.unregister_controller(LEADER_ID) == ErrorCode.INVALID_REQUEST


@pytest.mark.parametrize("release", RELEASES_BEFORE_4_4)
async def test_d8_at_level_3_7_the_request_is_handled(release):
    async with running_controller(release=release, metadata_version=MV_3_7, register=[STALE_4_0]) as peer:
        assert await peer.unregister_controller(UNKNOWN_ID) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE
