"""Tests which batches of the log and of snapshots reach a consumer."""

from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock, call

import pytest

from kafkaproto.client.committed_batches import MAX_STALLS, BatchConsumer, StalledReadError, read_committed
from kafkaproto.client.observer import Fetched, SnapshotGoneError
from kafkaproto.messages import NoOpRecord
from kafkaproto.records.snapshot import SnapshotId
from tests.support.client.scripted_cluster import EPOCH, LEADER, build_batch

SNAPSHOT = SnapshotId(end_offset=3, epoch=EPOCH)
REDIRECT_TO_SNAPSHOT = Fetched(b"", high_watermark=3, snapshot=SNAPSHOT)
NO_RECORDS = Fetched(b"", high_watermark=3)
BATCHES = [build_batch(offset, NoOpRecord()) for offset in range(3)]
LOG = b"".join(BATCHES)


def make_observer(*fetch_results):
    return SimpleNamespace(
        fetch=AsyncMock(side_effect=fetch_results),
        fetch_snapshot=AsyncMock(side_effect=SnapshotGoneError(SNAPSHOT, LEADER)),
    )


def list_steps(consumer):
    return [name for name, _args, _kwargs in consumer.method_calls]


async def test_batch_at_the_high_watermark_is_not_applied():
    consumer = Mock(BatchConsumer)
    await read_committed(make_observer(Fetched(LOG, high_watermark=2)), consumer)
    assert consumer.apply_batch.call_count == 2


async def test_truncated_batch_is_fetched_again():
    observer = make_observer(Fetched(LOG[:-1], high_watermark=3), Fetched(BATCHES[2], high_watermark=3))
    await read_committed(observer, Mock(BatchConsumer))
    observer.fetch.assert_called_with(2, EPOCH)


@pytest.mark.parametrize("stall", [NO_RECORDS, REDIRECT_TO_SNAPSHOT], ids=["no records", "snapshot"])
async def test_read_fails_at_the_first_stall_over_the_limit(stall):
    stalls = [stall] * (MAX_STALLS + 1)
    observer = make_observer(*stalls)
    with pytest.raises(StalledReadError, match="at offset 0"):
        await read_committed(observer, Mock(BatchConsumer))
    assert observer.fetch.call_count == len(stalls)


async def test_snapshot_is_reassembled_from_chunks_that_split_batches():
    chunk_size = len(BATCHES[0]) + 5

    async def fetch_chunk(snapshot, position):
        return LOG[position : position + chunk_size], len(LOG)

    observer = make_observer(REDIRECT_TO_SNAPSHOT, NO_RECORDS)
    observer.fetch_snapshot.side_effect = fetch_chunk
    consumer = Mock(BatchConsumer)
    await read_committed(observer, consumer)

    batch_steps = ["apply_snapshot_batch"] * len(BATCHES)
    assert list_steps(consumer) == ["reset", "begin_snapshot", *batch_steps, "end_snapshot"]
    assert observer.fetch_snapshot.call_args_list == [call(SNAPSHOT, start) for start in range(0, len(LOG), chunk_size)]


async def test_replaced_snapshot_restarts_the_read_with_an_empty_state():
    observer = make_observer(REDIRECT_TO_SNAPSHOT, Fetched(BATCHES[0], high_watermark=1))
    consumer = Mock(BatchConsumer)
    await read_committed(observer, consumer, offset=2, epoch=EPOCH)
    observer.fetch.assert_called_with(0, 0)
    assert list_steps(consumer) == ["reset", "begin_snapshot", "reset", "apply_batch"]
