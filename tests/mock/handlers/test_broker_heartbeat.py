"""BrokerHeartbeat fences and unfences a broker, and reports its log directories.

The expected results were measured on real 4.4.0 and 4.2.1 controllers.
The helpers register broker 1. Its epoch is the offset of its registration record.
"""

from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.broker_lifecycle import FENCE, UNFENCE, is_fenced, register, register_and_unfence
from tests.support.mocks.broker_requests import (
    CATCHING_UP,
    CLUSTER_OPTIONS,
    FENCED,
    SHUT_DOWN,
    UNFENCED,
    draw_uuid,
    send_heartbeat,
)
from tests.support.mocks.controller_harness import running_controller


async def test_heartbeat_with_another_epoch_or_an_unknown_id_is_stale():
    stale = CATCHING_UP._replace(error_code=ErrorCode.STALE_BROKER_EPOCH)
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer, broker_id=1)

        assert await send_heartbeat(peer, broker_id=1, epoch=epoch + 1) == stale
        assert await send_heartbeat(peer, broker_id=2, epoch=epoch) == stale


async def test_broker_is_unfenced_once_it_has_read_its_registration_unless_it_wants_fencing():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer)
        record_count = len(peer.records)

        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, offset=epoch - 1) == CATCHING_UP
        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, offset=epoch, want_fence=True) == FENCED
        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, offset=epoch) == UNFENCED

        assert [record.fenced for record in peer.records[record_count:]] == [UNFENCE]


async def test_unfenced_broker_that_falls_behind_stays_unfenced():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register_and_unfence(peer)
        record_count = len(peer.records)

        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, offset=0) == UNFENCED._replace(is_caught_up=False)

        assert len(peer.records) == record_count


async def test_broker_can_ask_to_be_fenced_and_unfenced_again():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register_and_unfence(peer)
        record_count = len(peer.records)

        assert await send_heartbeat(peer, broker_id=1, epoch=epoch, want_fence=True) == FENCED
        assert await send_heartbeat(peer, broker_id=1, epoch=epoch) == UNFENCED

        assert [record.fenced for record in peer.records[record_count:]] == [FENCE, UNFENCE]


async def test_each_shutdown_heartbeat_writes_a_fencing_record():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register_and_unfence(peer)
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
        epoch = await register_and_unfence(peer, log_dirs=[kept, failed])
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
        epoch = await register_and_unfence(peer, log_dirs=[directory])
        record_count = len(peer.records)

        await send_heartbeat(peer, broker_id=1, epoch=epoch, cordoned_log_dirs=[directory])

        assert len(peer.records) == record_count
