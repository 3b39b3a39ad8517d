"""API key 94 as stock Kafka handles it, and what the fork shares with it (kafka-behaviour, §1).

``docs/requirements.md`` defines the ids in the tests' names.
"""

import pytest

from kafkaproto.messages import UnregisterControllerRecord, UnregisterControllerRequest, UnregisterControllerResponse
from kafkaproto.messages.decommission import DecommissionControllerRequest, DecommissionControllerResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, RELEASES
from tests.unit.controller.harness import STALE_4_0, STALE_ID, build_controller_registration, running_controller

SELF = 3000
UNKNOWN = 7777
KEY_94 = ApiKey.UNREGISTER_CONTROLLER
WITH_STALE = {"register": [STALE_4_0]}
OLDER_RELEASES = [release for release in RELEASES if release != "4.4"]

# Nodes as (release, behaviour). The fork's behaviour is "patched".
OLDER_STOCK_NODES = [(release, "vanilla") for release in OLDER_RELEASES]
OLDER_FORK_NODES = [(release, "patched") for release in OLDER_RELEASES]
NODES_4_4 = [("4.4", "vanilla"), ("4.4", "patched")]

CASES = [
    pytest.param({}, SELF, ErrorCode.INVALID_REQUEST, id="own id"),
    pytest.param({}, UNKNOWN, ErrorCode.CONTROLLER_ID_NOT_REGISTERED, id="unknown id"),
    pytest.param({}, -3, ErrorCode.CONTROLLER_ID_NOT_REGISTERED, id="negative id"),
    pytest.param({"metadata_version": 32}, SELF, ErrorCode.INVALID_REQUEST, id="own id before level"),
    pytest.param({"metadata_version": 32}, UNKNOWN, ErrorCode.UNSUPPORTED_VERSION, id="level before registration"),
    pytest.param({**WITH_STALE, "metadata_version": 30}, STALE_ID, ErrorCode.UNSUPPORTED_VERSION, id="level too low"),
    pytest.param(WITH_STALE, STALE_ID, ErrorCode.NONE, id="stale controller"),
    pytest.param({**WITH_STALE, "voters": [SELF, STALE_ID]}, STALE_ID, ErrorCode.NONE, id="voter"),
    pytest.param(
        {**WITH_STALE, "quorum": "static", "voters": [SELF, STALE_ID]}, STALE_ID, ErrorCode.NONE, id="static voter"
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
        assert await peer.list_controller_ids() == [SELF]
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

        assert await peer.list_controller_ids() == [SELF, STALE_ID]


@pytest.mark.parametrize(("release", "behaviour"), [("4.4", "vanilla"), ("4.4", "patched"), ("4.2", "patched")])
async def test_d14_success_has_the_same_bytes_for_deletion_and_marker(release, behaviour):
    """The message is empty, so it promises no deletion where the registration is only marked (D18)."""
    expected_fields = {
        "length": "0000000d",
        "correlation id": "00000007",
        "header tags": "00",
        "throttle time": "00000000",
        "error code": "0000",
        "empty, not null, message": "01",
        "tags": "00",
    }
    async with running_controller(WITH_STALE, release=release, behaviour=behaviour) as peer:
        schema_set = peer.controller.schema_set
        reply = await peer.reply(schema_set.request(KEY_94)(controller_id=STALE_ID))

    frame = schema_set.encode_response(reply.body, reply.version, correlation_id=7)
    assert frame.hex() == "".join(expected_fields.values())


@pytest.mark.parametrize(("release", "behaviour"), OLDER_FORK_NODES + NODES_4_4)
async def test_d16_key_94_is_served_by_4_4_and_the_fork(release, behaviour):
    async with running_controller(release=release, behaviour=behaviour) as peer:
        assert peer.controller.gates["controller"][KEY_94] == (0, 0)


@pytest.mark.parametrize("release", OLDER_RELEASES)
async def test_d16_key_94_is_not_served_by_stock_kafka_before_4_4(release):
    async with running_controller(release=release, behaviour="vanilla") as peer:
        assert KEY_94 not in peer.controller.gates["controller"]


@pytest.mark.parametrize(("release", "behaviour"), OLDER_STOCK_NODES + OLDER_FORK_NODES + NODES_4_4)
async def test_d16_node_advertises_exactly_what_it_serves(release, behaviour):
    async with running_controller(release=release, behaviour=behaviour) as peer:
        served = peer.controller.gates["controller"]
        response = await peer.api_versions()

    assert {api.api_key: (api.min_version, api.max_version) for api in response.api_keys} == served


@pytest.mark.parametrize("release", OLDER_RELEASES)
async def test_d14_key_94_is_decommission_controller_in_the_fork_before_4_4(release):
    async with running_controller(release=release, behaviour="patched") as peer:
        assert peer.controller.schema_set.request(KEY_94) is DecommissionControllerRequest
        assert peer.controller.schema_set.response(KEY_94) is DecommissionControllerResponse


@pytest.mark.parametrize(("release", "behaviour"), OLDER_STOCK_NODES + NODES_4_4)
async def test_d14_key_94_is_unregister_controller_in_stock_kafka_and_4_4(release, behaviour):
    async with running_controller(release=release, behaviour=behaviour) as peer:
        assert peer.controller.schema_set.request(KEY_94) is UnregisterControllerRequest
        assert peer.controller.schema_set.response(KEY_94) is UnregisterControllerResponse


async def test_d16_stock_node_deletes_a_marked_registration_like_any_other():
    marked = build_controller_registration(STALE_ID, ("metadata.version", 7, 25), (DECOMMISSION_MARKER, 1, 1))
    async with running_controller(behaviour="vanilla") as peer:
        await peer.reply(marked)

        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        assert await peer.list_controller_ids() == [SELF]
