"""Broker registration, heartbeats, sessions, unregistration and producer ids.

The expected errors, flags and records were measured on real 4.4.0 and 4.2.1 controllers.
"""

import uuid

import pytest
import trio

from kafkaproto.messages import (
    AllocateProducerIdsRequest,
    AllocateProducerIdsResponse,
    BrokerRegistrationChangeRecord,
    BrokerRegistrationRequest,
    ProducerIdsRecord,
    RegisterBrokerRecord,
    UnregisterBrokerRecord,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
)
from kafkaproto.messages.broker_registration_request import Listener
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import release_facts
from mockcontroller.metadata.log import PendingBatch
from tests.unit.controller.harness import NOW_S, running_controller
from tests.unit.handlers.broker_requests import (
    CATCHING_UP,
    CLUSTER_ID,
    CLUSTER_OPTIONS,
    FENCED,
    RANGES_4_4,
    SHUT_DOWN,
    UNFENCED,
    build_broker_registration,
    draw_uuid,
    register_broker,
    send_heartbeat,
)
from tests.unit.handlers.feature_requests import update_features

SESSION_S = 9
PRODUCER_ID_BLOCK = 1000

# The values of the field `fenced` in a BrokerRegistrationChangeRecord.
FENCE = 1
UNFENCE = -1

RANGES_WITHOUT_KRAFT_VERSION = {name: levels for name, levels in RANGES_4_4.items() if name != "kraft.version"}
# Directory ids below 100 are reserved.
LAST_RESERVED_DIRECTORY = uuid.UUID(int=99)
FIRST_VALID_DIRECTORY = uuid.UUID(int=100)
DIRECTORY_OF_BROKER_2 = uuid.UUID(int=4711)
VALID_LISTENER = Listener(name="A", host="h", port=2)
LISTENER_WITHOUT_PORT = Listener(name="A", host="h", port=0)
LISTENER_WITH_UNKNOWN_PROTOCOL = Listener(name="A", security_protocol=9)


async def try_register(peer, broker_id=1, ranges=RANGES_4_4, **fields):
    """Register a new incarnation of a broker, and return the error code."""
    error_code, _ = await register_broker(peer, build_broker_registration(broker_id, ranges, **fields))
    return error_code


async def register(peer, broker_id=1, **fields):
    """Register a new incarnation of a broker, which must succeed, and return its epoch."""
    error_code, epoch = await register_broker(peer, build_broker_registration(broker_id, **fields))
    assert error_code == ErrorCode.NONE
    return epoch


async def start_broker(peer, broker_id=1, **fields):
    """Register and unfence a broker, and return its epoch."""
    epoch = await register(peer, broker_id, **fields)
    assert await send_heartbeat(peer, broker_id, epoch) == UNFENCED
    return epoch


async def unregister(peer, broker_id):
    return await peer.send(UnregisterBrokerResponse, UnregisterBrokerRequest(broker_id=broker_id))


async def allocate_producer_ids(peer, epoch):
    return await peer.send(AllocateProducerIdsResponse, AllocateProducerIdsRequest(broker_id=1, broker_epoch=epoch))


def is_fenced(peer, broker_id=1):
    return peer.controller.state.committed.brokers[broker_id].fenced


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
    [(7, 1, 0), (8, 2, 0), (16, 2, 0), (17, 3, 1), (29, 3, 1), (30, 4, 1), (33, 4, 1)],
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
    upgrade = ("metadata.version", 29)
    async with running_controller(CLUSTER_OPTIONS, metadata_version=21) as peer:
        epoch = await register(peer, broker_id=5, ranges=release_facts("4.0").feature_ranges())
        assert await update_features(peer, upgrade) == ErrorCode.INVALID_UPDATE_VERSION

        assert await send_heartbeat(peer, broker_id=5, epoch=epoch) == UNFENCED
        assert await update_features(peer, upgrade) == ErrorCode.INVALID_UPDATE_VERSION

        await unregister(peer, broker_id=5)
        assert await update_features(peer, upgrade) == ErrorCode.NONE


async def test_heartbeat_with_another_epoch_or_an_unknown_id_is_stale():
    stale = CATCHING_UP._replace(error_code=ErrorCode.STALE_BROKER_EPOCH)
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer, broker_id=1)

        assert await send_heartbeat(peer, broker_id=1, epoch=epoch + 1) == stale
        assert await send_heartbeat(peer, broker_id=2, epoch=epoch) == stale


async def test_broker_is_unfenced_once_it_has_read_its_registration_and_wants_that():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer)
        record_count = len(peer.records)

        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, offset=epoch - 1) == CATCHING_UP
        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, offset=epoch, want_fence=True) == FENCED
        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, offset=epoch) == UNFENCED

        assert [record.fenced for record in peer.records[record_count:]] == [UNFENCE]


async def test_unfenced_broker_that_falls_behind_stays_unfenced():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await start_broker(peer)
        record_count = len(peer.records)

        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, offset=0) == UNFENCED._replace(is_caught_up=False)

        assert len(peer.records) == record_count


async def test_broker_can_ask_to_be_fenced_and_unfenced_again():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await start_broker(peer)
        record_count = len(peer.records)

        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, want_fence=True) == FENCED
        assert await send_heartbeat(peer, broker_id=1, epoch=epoch) == UNFENCED

        assert [record.fenced for record in peer.records[record_count:]] == [FENCE, UNFENCE]


async def test_each_shutdown_heartbeat_writes_a_fencing_record():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await start_broker(peer)
        record_count = len(peer.records)

        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, want_shut_down=True) == SHUT_DOWN
        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, want_shut_down=True) == SHUT_DOWN
        lagging_result = await send_heartbeat(
            peer, broker_id=1, epoch=epoch, offset=0, want_fence=True, want_shut_down=True
        )

        assert lagging_result == SHUT_DOWN._replace(is_caught_up=False)
        assert [record.fenced for record in peer.records[record_count:]] == [FENCE] * 3
        assert is_fenced(peer)


async def test_each_change_of_offline_or_cordoned_directories_writes_one_record():
    kept = draw_uuid()
    failed = draw_uuid()
    reports = [
        {"offline_log_dirs": [draw_uuid()], "cordoned_log_dirs": None},  # an unknown directory: no record
        {"offline_log_dirs": [failed], "cordoned_log_dirs": [kept]},  # two records
        {"cordoned_log_dirs": [kept]},  # unchanged: no record
        {"cordoned_log_dirs": []},  # one record
        {"cordoned_log_dirs": []},
    ]
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await start_broker(peer, log_dirs=[kept, failed])
        start_offset = peer.controller.log.end_offset

        for fields in reports:
            assert await send_heartbeat(peer, broker_id=1, epoch=epoch, **fields) == UNFENCED

        record_versions = []
        for batch in peer.controller.log:
            record_versions += [record.version for record in batch.records]
        broker = peer.controller.state.committed.brokers[1]
    # Offline directories need version 2 of the change record, and cordoned ones version 3.
    assert record_versions[start_offset:] == [2, 3, 3]
    assert broker.log_dirs == (kept,)
    assert broker.cordoned_log_dirs == ()


async def test_cordoned_directories_are_ignored_below_metadata_version_30():
    directory = draw_uuid()
    async with running_controller(CLUSTER_OPTIONS, metadata_version=29) as peer:
        epoch = await start_broker(peer, log_dirs=[directory])
        record_count = len(peer.records)

        await send_heartbeat(peer, broker_id=1, epoch=epoch, cordoned_log_dirs=[directory])

        assert len(peer.records) == record_count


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


async def test_producer_ids_are_allocated_in_consecutive_blocks():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer)

        for first_id in (0, PRODUCER_ID_BLOCK):
            response = await allocate_producer_ids(peer, epoch)

            assert response.error_code == ErrorCode.NONE
            assert response.producer_id_start == first_id
            assert response.producer_id_len == PRODUCER_ID_BLOCK
            next_id = first_id + PRODUCER_ID_BLOCK
            assert peer.records[-1] == ProducerIdsRecord(broker_id=1, broker_epoch=epoch, next_producer_id=next_id)


async def test_stale_broker_gets_no_producer_ids():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer)

        response = await allocate_producer_ids(peer, epoch - 1)

    assert response.error_code == ErrorCode.STALE_BROKER_EPOCH


async def test_allocation_fails_when_producer_ids_are_exhausted():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer)
        await peer.controller.append(PendingBatch.data(ProducerIdsRecord(next_producer_id=2**63 - PRODUCER_ID_BLOCK)))

        response = await allocate_producer_ids(peer, epoch)

    assert response.error_code == ErrorCode.UNKNOWN_SERVER_ERROR


async def test_broker_is_fenced_one_session_after_its_last_heartbeat(autojump_clock):
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await start_broker(peer, broker_id=1)
        epoch_2 = await start_broker(peer, broker_id=2)
        await trio.sleep(SESSION_S - 0.1)
        assert await send_heartbeat(peer, broker_id=2, epoch=epoch_2) == UNFENCED
        assert not is_fenced(peer, broker_id=1)

        # Only broker 1's session expires, which frees its id for a new incarnation.
        await trio.sleep(0.2)
        assert is_fenced(peer, broker_id=1)
        assert not is_fenced(peer, broker_id=2)
        record = peer.records[-1]
        assert isinstance(record, BrokerRegistrationChangeRecord)
        assert record.broker_id == 1
        assert record.fenced == FENCE
        assert await try_register(peer, broker_id=1) == ErrorCode.NONE
        assert await try_register(peer, broker_id=2) == ErrorCode.DUPLICATE_BROKER_REGISTRATION

        # Broker 2's renewed session expires too, and its next heartbeat unfences it.
        await trio.sleep(SESSION_S)
        assert is_fenced(peer, broker_id=1)
        assert is_fenced(peer, broker_id=2)
        assert await send_heartbeat(peer, broker_id=2, epoch=epoch_2) == UNFENCED


async def test_session_timeout_option_sets_when_a_broker_is_fenced(autojump_clock):
    """Requirement S4."""
    async with running_controller(CLUSTER_OPTIONS, broker_session_timeout_ms=250) as peer:
        await start_broker(peer)

        await trio.sleep(0.24)
        assert not is_fenced(peer)

        await trio.sleep(0.02)
        assert is_fenced(peer)


@pytest.mark.parametrize("jump_s", [3600, -3600])
async def test_jump_of_the_wall_clock_neither_shortens_nor_extends_a_session(jump_s, autojump_clock):
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await start_broker(peer)
        peer.controller.state.clock = lambda: NOW_S + jump_s
        # Any commit makes the controller check the sessions.
        await register(peer, broker_id=2)

        await trio.sleep(SESSION_S - 0.1)
        assert not is_fenced(peer)
        assert await try_register(peer) == ErrorCode.DUPLICATE_BROKER_REGISTRATION

        await trio.sleep(0.2)
        assert is_fenced(peer)


async def test_new_leader_gives_every_unfenced_broker_a_new_session(autojump_clock):
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await start_broker(peer)
        peer.controller.resign()
        await trio.sleep(100)
        # Only a leader fences brokers.
        assert not is_fenced(peer)

        await peer.controller.lead()
        assert await try_register(peer) == ErrorCode.DUPLICATE_BROKER_REGISTRATION

        await trio.sleep(2 * SESSION_S)
        assert is_fenced(peer)
        assert await try_register(peer) == ErrorCode.NONE
