"""Tests the offsets and the truncation of the in-memory metadata log."""

from __future__ import annotations

import pytest

from kafkaproto.kraft.metadata.log import InMemoryLog, PendingBatch
from kafkaproto.messages import NoOpRecord
from tests.mock.kraft.metadata.sample_logs import build_log


@pytest.fixture
def two_batch_log() -> InMemoryLog:
    """A log with one batch at offsets 0 and 1, and another at offset 2."""
    return build_log(PendingBatch.data(NoOpRecord(), NoOpRecord()), PendingBatch.data(NoOpRecord()))


def test_batches_have_contiguous_offsets(two_batch_log) -> None:
    offsets = [(batch.base_offset, batch.last_offset, batch.end_offset) for batch in two_batch_log]
    assert offsets == [(0, 1, 2), (2, 2, 3)]


def test_range_of_batches_excludes_its_end_offset(two_batch_log) -> None:
    first, _ = two_batch_log
    assert list(two_batch_log.between(0, 2)) == [first]


def test_empty_batch_is_rejected(two_batch_log) -> None:
    with pytest.raises(ValueError, match="must hold a record"):
        two_batch_log.append(PendingBatch.data(), epoch=1, timestamp=0)


def test_truncation_removes_whole_batches(two_batch_log) -> None:
    two_batch_log.truncate(2)
    assert two_batch_log.end_offset == 2
    two_batch_log.truncate(1)
    assert two_batch_log.end_offset == 0
