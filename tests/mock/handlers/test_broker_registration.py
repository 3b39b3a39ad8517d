"""Registering and unregistering a broker.

The expected results were measured on real 4.4.0 and 4.2.1 controllers.
By default, the controller has a dynamic quorum at metadata.version 33, and the broker has id 1 and runs Kafka 4.4.
"""

import uuid

import pytest

from kafkaproto.messages import (
    BrokerRegistrationRequest,
    RegisterBrokerRecord,
    UnregisterBrokerRecord,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
)
from kafkaproto.messages.broker_registration_request import Listener
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import release_facts
from tests.mock.handlers.broker_lifecycle import register, try_register
from tests.support.mocks.broker_requests import (
    CATCHING_UP,
    CLUSTER_ID,
    CLUSTER_OPTIONS,
    RANGES_4_4,
    UNFENCED,
    build_broker_registration,
    register_broker,
    send_heartbeat,
)
from tests.support.mocks.controller_harness import running_controller
from tests.support.mocks.feature_requests import update_features

RANGES_WITHOUT_KRAFT_VERSION = {name: levels for name, levels in RANGES_4_4.items() if name != "kraft.version"}
# Directory ids below 100 are reserved.
LAST_RESERVED_DIRECTORY = uuid.UUID(int=99)
FIRST_VALID_DIRECTORY = uuid.UUID(int=100)
DIRECTORY_OF_BROKER_2 = uuid.UUID(int=4711)
VALID_LISTENER = Listener(name="A", host="h", port=2)
LISTENER_WITHOUT_PORT = Listener(name="A", host="h", port=0)
LISTENER_WITH_UNKNOWN_PROTOCOL = Listener(name="A", security_protocol=9)


async def unregister(peer, broker_id):
    return await peer.send(UnregisterBrokerResponse, UnregisterBrokerRequest(broker_id=broker_id))


async def test_broker_epoch_is_the_offset_of_the_registration_record():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        offset = peer.controller.log.end_offset

        epoch = await register(peer, broker_id=7, rack="r")

        record = peer.records[-1]
    assert epoch == offset
    assert isinstance(record, RegisterBrokerRecord)
    assert record.broker_id == 7
    assert record.broker_epoch == offset
    assert record.rack == "r"
    assert record.fenced is True
    assert [endpoint.host for endpoint in record.end_points] == ["b.example"]


@pytest.mark.parametrize(
    ("metadata_version", "record_version", "directory_count"),
    [
        pytest.param(7, 1, 0, id="lowest level"),
        pytest.param(8, 2, 0, id="ZooKeeper migration adds version 2"),
        pytest.param(16, 2, 0, id="last level without directories"),
        pytest.param(17, 3, 1, id="log directories add version 3"),
        pytest.param(29, 3, 1, id="last level without cordoning"),
        pytest.param(30, 4, 1, id="cordoned directories add version 4"),
        pytest.param(33, 4, 1, id="highest level"),
    ],
)
async def test_registration_record_version_follows_the_metadata_version(
    metadata_version, record_version, directory_count
):
    """The record holds the broker's log directory from version 3."""
    async with running_controller(CLUSTER_OPTIONS, metadata_version=metadata_version) as peer:
        await register(peer, ranges={**RANGES_4_4, "metadata.version": (1, 33)})

        last_batch = list(peer.controller.log)[-1]

    (record,) = last_batch.records
    assert record.version == record_version
    assert isinstance(record.message, RegisterBrokerRecord)
    assert len(record.message.log_dirs) == directory_count


@pytest.mark.parametrize("version", [0, 1])
@pytest.mark.parametrize(
    ("metadata_version", "expected_error"), [(14, ErrorCode.NONE), (33, ErrorCode.INVALID_REGISTRATION)]
)
async def test_request_version_without_log_directories_works_only_at_an_old_level(
    version, metadata_version, expected_error
):
    """From metadata.version 17 on, a broker must name its log directories."""
    request = BrokerRegistrationRequest(cluster_id=CLUSTER_ID, features=build_broker_registration().features)
    async with running_controller(CLUSTER_OPTIONS, metadata_version=metadata_version) as peer:
        error_code, _ = await register_broker(peer, request, version)

    assert error_code == expected_error


@pytest.mark.parametrize("version", [2, 3, 4])
async def test_request_version_with_log_directories_is_accepted(version):
    async with running_controller(CLUSTER_OPTIONS) as peer:
        error_code, _ = await register_broker(peer, build_broker_registration(), version)

    assert error_code == ErrorCode.NONE


@pytest.mark.parametrize(
    ("fields", "expected_error"),
    [
        ({"cluster_id": "other"}, ErrorCode.INCONSISTENT_CLUSTER_ID),
        ({"is_migrating_zk_broker": True}, ErrorCode.BROKER_ID_NOT_REGISTERED),
        # A broker needs directories, which are neither reserved, repeated nor another broker's.
        ({"log_dirs": []}, ErrorCode.INVALID_REGISTRATION),
        ({"log_dirs": [LAST_RESERVED_DIRECTORY]}, ErrorCode.INVALID_REGISTRATION),
        ({"log_dirs": [FIRST_VALID_DIRECTORY, FIRST_VALID_DIRECTORY]}, ErrorCode.INVALID_REGISTRATION),
        ({"log_dirs": [DIRECTORY_OF_BROKER_2]}, ErrorCode.INVALID_REGISTRATION),
        # Kafka has no specific error for an invalid listener.
        ({"listeners": [LISTENER_WITH_UNKNOWN_PROTOCOL]}, ErrorCode.UNKNOWN_SERVER_ERROR),
        ({"listeners": [LISTENER_WITHOUT_PORT]}, ErrorCode.UNKNOWN_SERVER_ERROR),
        ({"listeners": [Listener(name="A", host="", port=1)]}, ErrorCode.UNKNOWN_SERVER_ERROR),
        ({"listeners": [VALID_LISTENER, LISTENER_WITHOUT_PORT]}, ErrorCode.UNKNOWN_SERVER_ERROR),
        # metadata.version is required. Each range must include the finalized level, which is 0 for unknown features.
        ({"ranges": {}}, ErrorCode.INVALID_REGISTRATION),
        ({"ranges": {"group.version": (0, 1)}}, ErrorCode.INVALID_REGISTRATION),
        ({"ranges": {"group.version": (5, 6)}}, ErrorCode.UNSUPPORTED_VERSION),
        ({"ranges": {"metadata.version": (7, 33)}}, ErrorCode.UNSUPPORTED_VERSION),
        ({"ranges": {**RANGES_4_4, "metadata.version": (7, 32)}}, ErrorCode.UNSUPPORTED_VERSION),
        ({"ranges": {**RANGES_4_4, "group.version": (2, 1)}}, ErrorCode.UNSUPPORTED_VERSION),
        ({"ranges": {**RANGES_4_4, "kraft.version": (0, 0)}}, ErrorCode.UNSUPPORTED_VERSION),
        ({"ranges": RANGES_WITHOUT_KRAFT_VERSION}, ErrorCode.UNSUPPORTED_VERSION),
        ({"ranges": {**RANGES_4_4, "unknown.version": (1, 5)}}, ErrorCode.UNSUPPORTED_VERSION),
        ({"ranges": {**RANGES_4_4, "unknown.version": (-5, -1)}}, ErrorCode.UNSUPPORTED_VERSION),
        # These have two defects each, which shows the order of the checks.
        ({"cluster_id": "other", "is_migrating_zk_broker": True}, ErrorCode.INCONSISTENT_CLUSTER_ID),
        ({"is_migrating_zk_broker": True, "log_dirs": []}, ErrorCode.BROKER_ID_NOT_REGISTERED),
        ({"log_dirs": [], "ranges": {"metadata.version": (7, 9)}}, ErrorCode.INVALID_REGISTRATION),
        ({"log_dirs": [], "listeners": [LISTENER_WITH_UNKNOWN_PROTOCOL]}, ErrorCode.INVALID_REGISTRATION),
        (
            {"listeners": [LISTENER_WITH_UNKNOWN_PROTOCOL], "ranges": {"group.version": (5, 6)}},
            ErrorCode.UNKNOWN_SERVER_ERROR,
        ),
    ],
)
async def test_invalid_registration_is_rejected_without_a_record(fields, expected_error):
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await register(peer, broker_id=2, log_dirs=[DIRECTORY_OF_BROKER_2])
        record_count = len(peer.records)

        assert await try_register(peer, **fields) == expected_error

        assert len(peer.records) == record_count


@pytest.mark.parametrize(
    "fields",
    [
        pytest.param({"log_dirs": [FIRST_VALID_DIRECTORY]}, id="lowest directory id"),
        pytest.param({"listeners": []}, id="no listener"),
        pytest.param({"listeners": [Listener(name="A", host="h", port=1), VALID_LISTENER]}, id="duplicate listener"),
        pytest.param({"listeners": [Listener(name="A", port=0), VALID_LISTENER]}, id="invalid listener is replaced"),
        pytest.param({"broker_id": -1}, id="negative id"),
        pytest.param({"broker_id": 3000}, id="the controller's id"),
        pytest.param({"ranges": {**RANGES_4_4, "unknown.version": (0, 5)}}, id="unknown feature from level 0"),
    ],
)
async def test_unusual_registration_is_accepted(fields):
    async with running_controller(CLUSTER_OPTIONS) as peer:
        record_count = len(peer.records)

        assert await try_register(peer, **fields) == ErrorCode.NONE

        assert len(peer.records) == record_count + 1


async def test_static_quorum_accepts_a_broker_only_if_it_supports_kraft_version_0():
    dynamic_only = {**RANGES_4_4, "kraft.version": (1, 1)}
    async with running_controller(CLUSTER_OPTIONS, quorum="static") as peer:
        assert await try_register(peer, broker_id=1, ranges=RANGES_WITHOUT_KRAFT_VERSION) == ErrorCode.NONE
        assert await try_register(peer, broker_id=2, ranges=dynamic_only) == ErrorCode.UNSUPPORTED_VERSION


async def test_another_incarnation_is_rejected_from_the_first_heartbeat_on():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await register(peer)
        # Without a heartbeat, the first incarnation has no session that would block this one.
        epoch = await register(peer)

        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, offset=0) == CATCHING_UP

        assert await try_register(peer) == ErrorCode.DUPLICATE_BROKER_REGISTRATION
        assert await try_register(peer, is_migrating_zk_broker=True) == ErrorCode.DUPLICATE_BROKER_REGISTRATION


async def test_same_incarnation_amends_its_registration_and_keeps_its_epoch_and_state():
    request = build_broker_registration()
    async with running_controller(CLUSTER_OPTIONS) as peer:
        _, epoch = await register_broker(peer, request)
        assert await send_heartbeat(peer, broker_id=1, epoch=epoch) == UNFENCED
        request.rack = "other"

        assert await register_broker(peer, request) == (ErrorCode.NONE, epoch)

        record = peer.records[-1]
    assert isinstance(record, RegisterBrokerRecord)
    assert record.broker_epoch == epoch
    assert record.fenced is False
    assert record.rack == "other"


async def test_f1_old_broker_blocks_an_upgrade_until_it_is_unregistered():
    """Kafka 4.0 supports levels up to 25, and blocks whether fenced or not (F1 in docs/dev/requirements.md)."""
    upgrade = ("metadata.version", 29)
    async with running_controller(CLUSTER_OPTIONS, metadata_version=21) as peer:
        epoch = await register(peer, broker_id=5, ranges=release_facts("4.0").feature_ranges())
        assert await update_features(peer, upgrade) == ErrorCode.INVALID_UPDATE_VERSION

        assert await send_heartbeat(peer, broker_id=5, epoch=epoch) == UNFENCED
        assert await update_features(peer, upgrade) == ErrorCode.INVALID_UPDATE_VERSION

        await unregister(peer, broker_id=5)
        assert await update_features(peer, upgrade) == ErrorCode.NONE


async def test_unregistering_writes_a_record_and_makes_the_epoch_stale():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer, broker_id=7)

        response = await unregister(peer, broker_id=7)

        assert response.error_code == ErrorCode.NONE
        assert response.error_message == ""
        assert peer.records[-1] == UnregisterBrokerRecord(broker_id=7, broker_epoch=epoch)
        assert (await send_heartbeat(peer, broker_id=7, epoch=epoch)).error_code == ErrorCode.STALE_BROKER_EPOCH


async def test_unregistering_twice_fails_and_names_the_broker():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await register(peer, broker_id=7)
        await unregister(peer, broker_id=7)

        response = await unregister(peer, broker_id=7)

    assert response.error_code == ErrorCode.BROKER_ID_NOT_REGISTERED
    assert "7" in response.error_message
