"""Tests that recovery drops and reports an incomplete tail, as Kafka does, but rejects other damage (S2, K3).

By default, `write_log` writes three batches of two records, at the offsets 0, 2 and 4.
Ids such as K3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import itertools
import random
from pathlib import Path

import pytest

from kafkaproto.records import LogError, Record, encode_batch
from kafkaproto.records.log import read_log
from kafkaproto.records.segment import (
    PAGE,
    Recovery,
    recover_segment,
    segment_name,
)
from tests.codec.records.log_samples import TWO_RECORDS, read_base_offsets, write_log
from tests.support.codec.record_samples import CRC_AT, LEADER_EPOCH_AT, MAGIC_AT, RECORDS_AT
from tests.support.log_writer import LogWriter

VALID_BYTES = 3 * len(TWO_RECORDS)
TAIL_SIZES = [1, MAGIC_AT, CRC_AT, RECORDS_AT - 1, RECORDS_AT, len(TWO_RECORDS) - 1]
"""Lengths of a torn batch: at the boundaries within its header, and one byte short of its end."""


BASE_OFFSETS = [0, 5, 255, 70_000, 2**33]
"""These differ in how many of their eight bytes are zero, which a lost page is too."""
RANDOM_SEGMENTS = 150
PAGE_LOSS_PROBABILITY = 0.4


def write_torn_segment(directory: Path, tail_size: int) -> Path:
    """Write three batches and the first ``tail_size`` bytes of a fourth, and return the segment's path."""
    path = write_log(directory) / segment_name(0)
    valid_data = path.read_bytes()
    path.write_bytes(valid_data + valid_data[:tail_size])
    return path


@pytest.mark.parametrize("tail_size", TAIL_SIZES)
def test_reader_rejects_a_truncated_tail_by_default(tmp_path: Path, tail_size: int) -> None:
    path = write_torn_segment(tmp_path, tail_size)
    with pytest.raises(LogError) as caught:
        read_base_offsets(tmp_path)
    assert caught.value.file == path
    assert caught.value.position == VALID_BYTES


@pytest.mark.parametrize("tail_size", TAIL_SIZES)
def test_reader_can_report_a_truncated_tail_without_removing_it(tmp_path: Path, tail_size: int) -> None:
    """If ``tail`` is a list, the reader appends its report to that instead of raising an error."""
    path = write_torn_segment(tmp_path, tail_size)
    tail: list[Recovery] = []
    assert [batch.base_offset for batch in read_log(tmp_path, tail=tail)] == [0, 2, 4]
    (recovery,) = tail
    assert recovery.valid_bytes == VALID_BYTES
    assert recovery.dropped_bytes == tail_size
    assert recovery.next_offset == 6
    assert path.stat().st_size == VALID_BYTES + tail_size


@pytest.mark.parametrize("tail_size", TAIL_SIZES)
def test_writer_drops_a_truncated_tail_and_the_stale_index(tmp_path: Path, tail_size: int) -> None:
    index = write_torn_segment(tmp_path, tail_size).with_suffix(".index")
    index.touch()
    report = f"dropped {tail_size} bytes from byte {VALID_BYTES} on, the log now ends before offset 6"
    with LogWriter(tmp_path) as log:
        assert log.recovery.dropped_bytes == tail_size
        assert report in str(log.recovery)
        assert not index.exists()
        assert log.append(TWO_RECORDS, leader_epoch=1) == 6
    assert read_base_offsets(tmp_path) == [0, 2, 4, 6]


def draw_segment(rng: random.Random, base_offset: int, batch_count: int) -> tuple[bytes, list[int]]:
    """Return the bytes of a segment and the positions of its batches, some of which are longer than a page."""
    data = bytearray()
    starts = []
    offset = base_offset
    for _ in range(batch_count):
        starts.append(len(data))
        values = [rng.randbytes(rng.choice([0, 20, 300])), bytes(rng.choice([0, 20, 300]))]
        values.append(rng.randbytes(rng.choice([5, 5, 5000])))
        data += encode_batch([Record(value, offset=offset + index) for index, value in enumerate(values)])
        offset += len(values)
    return bytes(data), starts


def check_corruption_is_rejected(segment: Path, *, batch_start: int) -> None:
    """Check that the reader locates the corrupt batch, and that the writer fails too."""
    with pytest.raises(LogError, match="there are valid batches") as caught:
        list(read_log(segment.parent, tail=[], gapless=True))
    assert caught.value.file == segment
    assert caught.value.position == batch_start
    with pytest.raises(LogError):
        LogWriter(segment.parent)


def test_flipped_bit_in_the_leader_epoch_is_not_detected(tmp_path: Path) -> None:
    """No checksum covers this field."""
    path = write_log(tmp_path) / segment_name(0)
    data = path.read_bytes()
    for position, bit in itertools.product(range(LEADER_EPOCH_AT, MAGIC_AT), range(8)):
        corrupt = bytearray(data)
        corrupt[len(TWO_RECORDS) + position] ^= 1 << bit
        path.write_bytes(corrupt)
        assert read_base_offsets(tmp_path) == [0, 2, 4]


def test_flipped_bit_before_the_last_batch_is_an_error_and_truncates_nothing(tmp_path: Path, seed: int) -> None:
    """The exception is the leader epoch, which no checksum covers."""
    rng = random.Random(seed)
    for _ in range(RANDOM_SEGMENTS):
        base_offset = rng.choice(BASE_OFFSETS)
        data, starts = draw_segment(rng, base_offset, rng.randrange(2, 20))
        position = rng.randrange(starts[-1])
        batch_start = max(start for start in starts if start <= position)
        path = tmp_path / segment_name(base_offset)
        corrupt = bytearray(data)
        corrupt[position] ^= 1 << rng.randrange(8)
        if position - batch_start in range(LEADER_EPOCH_AT, MAGIC_AT):
            continue
        path.write_bytes(corrupt)
        check_corruption_is_rejected(path, batch_start=batch_start)
        assert path.read_bytes() == corrupt
        path.unlink()


def simulate_power_failure(rng: random.Random, data: bytes, synced: int) -> bytearray:
    """Return what remains of a file: after ``synced`` bytes, any page may be zeroed, and the end may be missing."""
    size = rng.choice([len(data), rng.randrange(synced, len(data) + 1)])
    on_disk = bytearray(data[:size])
    for page in range(synced - synced % PAGE, size, PAGE):
        if rng.random() < PAGE_LOSS_PROBABILITY:
            lost = slice(max(page, synced), page + PAGE)
            on_disk[lost] = bytes(len(on_disk[lost]))
    return on_disk


def test_recovery_after_a_power_failure_keeps_all_synced_batches(tmp_path: Path, seed: int) -> None:
    rng = random.Random(seed)
    truncated_count = 0
    for _ in range(RANDOM_SEGMENTS):
        base_offset = rng.choice(BASE_OFFSETS)
        data, starts = draw_segment(rng, base_offset, rng.randrange(2, 40))
        synced = rng.choice([*starts, len(data)])
        on_disk = simulate_power_failure(rng, data, synced)
        path = tmp_path / segment_name(base_offset)
        path.write_bytes(on_disk)
        recovery = recover_segment(path)
        assert recovery.valid_bytes >= synced
        assert path.read_bytes() == data[: recovery.valid_bytes]
        if recovery.dropped_bytes > 0:
            truncated_count += 1
        path.unlink()
    assert truncated_count > RANDOM_SEGMENTS / 3, "too few of the failures damaged a batch"


def test_broken_last_batch_is_only_reported_without_truncation(tmp_path: Path) -> None:
    write_log(tmp_path)
    path = tmp_path / segment_name(0)
    path.write_bytes(path.read_bytes()[:-1] + b"?")
    recovery = recover_segment(path, truncate=False)
    assert recovery.valid_bytes == 2 * len(TWO_RECORDS)
    assert recovery.dropped_bytes == len(TWO_RECORDS)
    assert recovery.next_offset == 4
    assert "checksum" in recovery.reason
    assert path.stat().st_size == 3 * len(TWO_RECORDS)


def test_broken_last_batch_is_dropped_once(tmp_path: Path) -> None:
    path = write_log(tmp_path) / segment_name(0)
    path.write_bytes(path.read_bytes()[:-1] + b"?")
    assert recover_segment(path).dropped_bytes == len(TWO_RECORDS)
    assert path.stat().st_size == 2 * len(TWO_RECORDS)
    second_recovery = recover_segment(path)
    assert second_recovery.dropped_bytes == 0
    assert str(second_recovery) == f"{path}: all {2 * len(TWO_RECORDS)} bytes are valid"


def test_trailing_zeros_are_dropped(tmp_path: Path) -> None:
    """A file system may leave them if a crash interrupts a write."""
    write_log(tmp_path)
    path = tmp_path / segment_name(0)
    path.write_bytes(path.read_bytes() + bytes(4096))
    assert recover_segment(path).dropped_bytes == 4096


def test_valid_batch_with_an_unexpected_offset_is_an_error(tmp_path: Path) -> None:
    """It cannot result from an interrupted write, because its checksum is valid."""
    path = tmp_path / segment_name(4)
    path.write_bytes(TWO_RECORDS)
    with pytest.raises(LogError, match="offset 0, where 4 or more belongs"):
        recover_segment(path)
    assert path.read_bytes() == TWO_RECORDS


def test_truncated_segment_before_the_last_is_an_error(tmp_path: Path) -> None:
    write_log(tmp_path, batch_count=4, segment_bytes=2 * len(TWO_RECORDS))
    first = tmp_path / segment_name(0)
    first.write_bytes(first.read_bytes()[:-1])
    with pytest.raises(LogError, match="at byte"):
        list(read_log(tmp_path, tail=[]))
