"""UnregisterController as stock Kafka 4.4 handles it: docs/dev/kafka-behaviour.md, §1.

Requirement ids (such as u5) refer to docs/dev/requirements.md.
"""

import pytest

from kafkaproto.messages import UnregisterControllerRecord, UnregisterControllerRequest, UnregisterControllerResponse
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from tests.support.mocks.controller_harness import (
    STALE_4_0,
    STALE_ID,
    build_controller_registration,
    running_controller,
)

LEADER_ID = 3000
"""The default id of the controller under test."""
UNKNOWN_ID = 7777
WITH_STALE = {"register": [STALE_4_0]}


# Unregistering needs metadata.version 33, which is the default.
CASES = [
    pytest.param({}, LEADER_ID, ErrorCode.INVALID_REQUEST, id="own id"),
    pytest.param({}, UNKNOWN_ID, ErrorCode.CONTROLLER_ID_NOT_REGISTERED, id="unknown id"),
    pytest.param({}, -3, ErrorCode.CONTROLLER_ID_NOT_REGISTERED, id="negative id"),
    pytest.param({"metadata_version": 32}, LEADER_ID, ErrorCode.INVALID_REQUEST, id="own id before level"),
    pytest.param({"metadata_version": 32}, UNKNOWN_ID, ErrorCode.UNSUPPORTED_VERSION, id="level before registration"),
    pytest.param({**WITH_STALE, "metadata_version": 30}, STALE_ID, ErrorCode.UNSUPPORTED_VERSION, id="level too low"),
    pytest.param(WITH_STALE, STALE_ID, ErrorCode.NONE, id="stale controller"),
    pytest.param({**WITH_STALE, "voters": [LEADER_ID, STALE_ID]}, STALE_ID, ErrorCode.NONE, id="voter"),
    pytest.param(
        {**WITH_STALE, "quorum": "static", "voters": [LEADER_ID, STALE_ID]}, STALE_ID, ErrorCode.NONE, id="static voter"
    ),
    pytest.param({**WITH_STALE, "static_voters": [STALE_ID]}, STALE_ID, ErrorCode.NONE, id="id in the voter list"),
]
REQUESTS = [pytest.param(*case.values[:2], id=case.id) for case in CASES]
"""The options and controller id of each case, without its expected error."""


@pytest.mark.parametrize(("options", "controller_id", "expected_error"), CASES)
async def test_u5_errors_and_their_order_are_kafkas(options, controller_id, expected_error):
    """Stock Kafka checks neither the voter set nor the voter list (U2)."""
    async with running_controller(options, behaviour="vanilla") as peer:
        assert await peer.unregister_controller(controller_id) == expected_error


@pytest.mark.parametrize(("options", "controller_id"), REQUESTS)
async def test_u5_leadership_is_checked_before_the_request(options, controller_id):
    async with running_controller(options, behaviour="vanilla") as peer:
        peer.controller.resign()
        assert await peer.unregister_controller(controller_id) == ErrorCode.NOT_CONTROLLER


@pytest.mark.parametrize(("options", "controller_id"), REQUESTS)
async def test_u5_authorization_is_checked_before_the_request(options, controller_id):
    async with running_controller(options, behaviour="vanilla", authorizer=lambda principal, operation: False) as peer:
        assert await peer.unregister_controller(controller_id) == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_u1_unregistering_writes_one_record_and_deletes_the_registration():
    async with running_controller(WITH_STALE, behaviour="vanilla") as peer:
        reply = await peer.reply(UnregisterControllerRequest(controller_id=STALE_ID))

        assert reply.body == UnregisterControllerResponse(error_code=ErrorCode.NONE, error_message="")
        assert reply.outcome == "NONE"
        assert reply.records == (UnregisterControllerRecord(controller_id=STALE_ID),)
        assert await peer.list_controller_ids() == [LEADER_ID]
        assert not peer.controller.state.committed.registrations.counts_for_upgrades(STALE_ID)


async def test_u2_repeated_request_fails_and_writes_nothing():
    async with running_controller(WITH_STALE, behaviour="vanilla") as peer:
        await peer.unregister_controller(STALE_ID)

        reply = await peer.reply(UnregisterControllerRequest(controller_id=STALE_ID))

    assert reply.outcome == "CONTROLLER_ID_NOT_REGISTERED"
    assert reply.records == ()


async def test_u3_unregistered_controller_is_listed_again_once_it_registers():
    registration = build_controller_registration(STALE_ID, ("metadata.version", 7, 33))
    async with running_controller(behaviour="vanilla") as peer:
        await peer.reply(registration)
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        await peer.reply(registration)

        assert await peer.list_controller_ids() == [LEADER_ID, STALE_ID]


async def test_d16_stock_node_deletes_a_marked_registration_like_any_other():
    marked = build_controller_registration(STALE_ID, ("metadata.version", 7, 25), (DECOMMISSION_MARKER, 1, 1))
    async with running_controller(behaviour="vanilla") as peer:
        await peer.reply(marked)

        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        assert await peer.list_controller_ids() == [LEADER_ID]
