"""API key 94 as stock Kafka handles it, and what the fork shares with it (kafka-behaviour, §1).

``docs/requirements.md`` defines the ids in the tests' names.
"""

import pytest

from kafkaproto.messages import UnregisterControllerRecord, UnregisterControllerRequest, UnregisterControllerResponse
from kafkaproto.messages.decommission import DecommissionControllerRequest, DecommissionControllerResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, RELEASES
from tests.unit.controller.harness import STALE, STALE_4_0, build_controller_registration, running

SELF = 3000
UNKNOWN = 7777
KEY_94 = ApiKey.UNREGISTER_CONTROLLER
WITH_STALE = {"register": [STALE_4_0]}

CASES = [
    pytest.param({}, SELF, ErrorCode.INVALID_REQUEST, id="own id"),
    pytest.param({}, UNKNOWN, ErrorCode.CONTROLLER_ID_NOT_REGISTERED, id="unknown id"),
    pytest.param({}, -3, ErrorCode.CONTROLLER_ID_NOT_REGISTERED, id="negative id"),
    pytest.param({"metadata_version": 32}, SELF, ErrorCode.INVALID_REQUEST, id="own id before level"),
    pytest.param({"metadata_version": 32}, UNKNOWN, ErrorCode.UNSUPPORTED_VERSION, id="level before registration"),
    pytest.param({**WITH_STALE, "metadata_version": 30}, STALE, ErrorCode.UNSUPPORTED_VERSION, id="level too low"),
    pytest.param(WITH_STALE, STALE, ErrorCode.NONE, id="stale controller"),
    pytest.param({**WITH_STALE, "voters": [SELF, STALE]}, STALE, ErrorCode.NONE, id="voter"),
    pytest.param({**WITH_STALE, "quorum": "static", "voters": [SELF, STALE]}, STALE, ErrorCode.NONE, id="static voter"),
    pytest.param({**WITH_STALE, "static_voters": [STALE]}, STALE, ErrorCode.NONE, id="id in the voter list"),
]


@pytest.mark.parametrize(("options", "controller_id", "expected_error"), CASES)
async def test_u5_errors_and_their_order_are_kafkas(options, controller_id, expected_error):
    """Also U2: stock Kafka checks neither the voter set nor the voter list."""
    async with running(options, behaviour="vanilla") as peer:
        assert await peer.retire_code(controller_id) == expected_error

        # Leadership is checked before all of these.
        peer.controller.resign()
        assert await peer.retire_code(controller_id) == ErrorCode.NOT_CONTROLLER

    # So is authorization.
    async with running(options, behaviour="vanilla", authorizer=lambda principal, operation: False) as peer:
        assert await peer.retire_code(controller_id) == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_u1_unregistering_writes_one_record_and_deletes_the_registration():
    async with running(WITH_STALE, behaviour="vanilla") as peer:
        reply = await peer.reply(UnregisterControllerRequest(controller_id=STALE))

        assert reply.body == UnregisterControllerResponse(error_code=ErrorCode.NONE, error_message="")
        assert reply.outcome == "NONE"
        assert reply.records == (UnregisterControllerRecord(controller_id=STALE),)
        assert await peer.list_controller_ids() == [SELF]
        assert not peer.controller.state.committed.registrations.counts_for_upgrades(STALE)


async def test_u2_repeated_request_fails_and_writes_nothing():
    async with running(WITH_STALE, behaviour="vanilla") as peer:
        await peer.retire(STALE)

        reply = await peer.reply(UnregisterControllerRequest(controller_id=STALE))

    assert reply.outcome == "CONTROLLER_ID_NOT_REGISTERED"
    assert reply.records == ()


async def test_u3_unregistered_controller_is_listed_again_once_it_registers():
    registration = build_controller_registration(STALE, ("metadata.version", 7, 33))
    async with running(behaviour="vanilla") as peer:
        await peer.reply(registration)
        assert await peer.retire_code(STALE) == ErrorCode.NONE

        await peer.reply(registration)

        assert await peer.list_controller_ids() == [SELF, STALE]


@pytest.mark.parametrize(("release", "behaviour"), [("4.4", "vanilla"), ("4.4", "patched"), ("4.2", "patched")])
async def test_d14_success_has_the_same_bytes_for_deletion_and_marker(release, behaviour):
    """Also D18."""
    expected_fields = {
        "length": "0000000d",
        "correlation id": "00000007",
        "header tags": "00",
        "throttle time": "00000000",
        "error code": "0000",
        "empty, not null, message": "01",
        "tags": "00",
    }
    async with running(WITH_STALE, release=release, behaviour=behaviour) as peer:
        schema_set = peer.controller.schema_set
        reply = await peer.reply(schema_set.request(KEY_94)(controller_id=STALE))

    frame = schema_set.encode_response(reply.body, reply.version, correlation_id=7)
    assert frame.hex() == "".join(expected_fields.values())


@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("behaviour", ["patched", "vanilla"])
async def test_d16_key_94_is_served_and_advertised_only_by_4_4_and_the_fork(release, behaviour):
    has_key_94 = behaviour == "patched" or release == "4.4"
    expected_versions = (0, 0) if has_key_94 else None
    async with running(release=release, behaviour=behaviour) as peer:
        served = peer.controller.gates["controller"]
        response = await peer.api_versions()

    advertised = {api.api_key: (api.min_version, api.max_version) for api in response.api_keys}
    assert served.get(KEY_94) == expected_versions
    assert advertised == served


@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("behaviour", ["patched", "vanilla"])
async def test_d14_key_94_has_the_forks_name_only_on_a_patched_node_before_4_4(release, behaviour):
    if behaviour == "patched" and release != "4.4":
        request_class = DecommissionControllerRequest
        response_class = DecommissionControllerResponse
    else:
        request_class = UnregisterControllerRequest
        response_class = UnregisterControllerResponse

    async with running(release=release, behaviour=behaviour) as peer:
        assert peer.controller.schema_set.request(KEY_94) is request_class
        assert peer.controller.schema_set.response(KEY_94) is response_class


async def test_d16_stock_node_deletes_a_marked_registration_like_any_other():
    marked = build_controller_registration(STALE, ("metadata.version", 7, 25), (DECOMMISSION_MARKER, 1, 1))
    async with running(behaviour="vanilla") as peer:
        await peer.reply(marked)

        assert await peer.retire_code(STALE) == ErrorCode.NONE

        assert await peer.list_controller_ids() == [SELF]
