"""Tests writing, reading and recovering logs. As in Kafka, an incomplete tail is dropped and reported (S2, K3)."""

from __future__ import annotations

import io
import itertools
import random
import struct
import tracemalloc
from pathlib import Path

import pytest

from kafkaproto.records import BatchError, LogError, Record, decode_batch, encode_batch
from kafkaproto.records.errors import FileError
from kafkaproto.records.indexes import IndexEntry, TimeIndexEntry, read_index, read_time_index
from kafkaproto.records.log import LogWriter, log_segments, read_log
from kafkaproto.records.segment import (
    PAGE,
    BatchFile,
    Recovery,
    recover_segment,
    segment_base_offset,
    segment_name,
)
from kafkaproto.records.state_files import EpochStart, read_leader_epochs
from tests.unit.records.samples import CRC_AT, LEADER_EPOCH_AT, LENGTH_AT, MAGIC_AT, RECORDS_AT

TWO_RECORDS = encode_batch([Record(b"one"), Record(b"two", offset=1)])


def write_log(directory: Path, batch_count: int = 3, *, segment_bytes: int = 2**30) -> Path:
    with LogWriter(directory, segment_bytes=segment_bytes) as log:
        for index in range(batch_count):
            assert log.append(TWO_RECORDS, leader_epoch=1) == 2 * index
    return directory


def read_base_offsets(directory: Path, start: int = 0) -> list[int]:
    return [batch.base_offset for batch in read_log(directory, start)]


def test_segment_is_named_by_its_base_offset() -> None:
    assert segment_name(42) == "00000000000000000042.log"
    assert segment_base_offset(Path("a/00000000000000000042.log")) == 42
    for other in ("42.log", "00000000000000000042.index", "00000000000000000042.log.deleted"):
        assert segment_base_offset(Path(other)) is None


def test_rejected_batches_leave_the_log_unchanged(tmp_path: Path) -> None:
    with LogWriter(tmp_path) as log:
        log.append(TWO_RECORDS, leader_epoch=5)
        with pytest.raises(ValueError, match="epoch 4"):
            log.append(TWO_RECORDS, leader_epoch=4)
        with pytest.raises(BatchError):
            log.append(TWO_RECORDS[:-1], leader_epoch=5)
    assert read_base_offsets(tmp_path) == [0]
    assert read_leader_epochs(tmp_path / "leader-epoch-checkpoint") == [EpochStart(epoch=5, offset=0)]


def test_append_assigns_offsets_and_records_epochs(tmp_path: Path) -> None:
    with LogWriter(tmp_path, start_offset=10) as log:
        assert log.recovery is None
        assert [log.append(TWO_RECORDS, epoch) for epoch in (3, 3, 5)] == [10, 12, 14]
    assert [path.name for path in log_segments(tmp_path)] == [segment_name(10)]
    assert [(batch.base_offset, batch.leader_epoch) for batch in read_log(tmp_path)] == [(10, 3), (12, 3), (14, 5)]
    assert read_leader_epochs(tmp_path / "leader-epoch-checkpoint") == [
        EpochStart(epoch=3, offset=10),
        EpochStart(epoch=5, offset=14),
    ]


def test_segments_roll_and_are_read_from_any_offset(tmp_path: Path) -> None:
    write_log(tmp_path, batch_count=6, segment_bytes=2 * len(TWO_RECORDS))
    assert [path.name for path in log_segments(tmp_path)] == [segment_name(offset) for offset in (0, 4, 8)]
    assert read_base_offsets(tmp_path) == [0, 2, 4, 6, 8, 10]
    # The batch that holds the offset comes whole.
    assert read_base_offsets(tmp_path, start=5) == [4, 6, 8, 10]
    assert read_base_offsets(tmp_path, start=6) == [6, 8, 10]
    assert read_base_offsets(tmp_path, start=12) == []


VALID_BYTES = 3 * len(TWO_RECORDS)
TAIL_SIZES = [1, MAGIC_AT, CRC_AT, RECORDS_AT - 1, RECORDS_AT, len(TWO_RECORDS) - 1]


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


BASE_OFFSETS = [0, 5, 255, 70_000, 2**33]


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
    for _ in range(150):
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
        if rng.random() < 0.4:
            lost = slice(max(page, synced), page + PAGE)
            on_disk[lost] = bytes(len(on_disk[lost]))
    return on_disk


def test_recovery_after_a_power_failure_keeps_all_synced_batches(tmp_path: Path, seed: int) -> None:
    rng = random.Random(seed)
    truncated_count = 0
    for _ in range(150):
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
    assert truncated_count > 50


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


class CountingFile(io.BytesIO):
    """Counts the bytes that are read."""

    bytes_read = 0

    def read(self, size: int | None = -1, /) -> bytes:
        data = super().read(size)
        self.bytes_read += len(data)
        return data


def count_searched_bytes(size: int) -> int:
    """Count the bytes read from a corrupt file of headers that each declare a batch up to its end."""
    header = bytearray(encode_batch([Record(b"")])[:RECORDS_AT])
    headers = bytearray()
    while len(headers) < size:
        header[LENGTH_AT:LEADER_EPOCH_AT] = (size - len(headers) - LEADER_EPOCH_AT).to_bytes(4, "big")
        headers += header
    file = CountingFile(b"?" + headers)
    with pytest.raises(LogError):
        BatchFile(file).broken_end("broken")
    return file.bytes_read


def test_k5_search_for_valid_batches_after_a_corrupt_one_is_linear() -> None:
    assert count_searched_bytes(size=400_000) < 5 * count_searched_bytes(size=100_000)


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


def test_truncation_drops_batches_segments_and_epochs(tmp_path: Path) -> None:
    with LogWriter(tmp_path, segment_bytes=2 * len(TWO_RECORDS)) as log:
        for epoch in (1, 1, 1, 2, 2, 2):
            log.append(TWO_RECORDS, epoch)
        (tmp_path / segment_name(4)).with_suffix(".index").write_bytes(b"")
        log.truncate(5)
        # The batch of 4 and 5 can't be divided.
        assert log.next_offset == 4
        assert [path.name for path in tmp_path.iterdir() if path.suffix == ".index"] == []
        assert log.append(TWO_RECORDS, leader_epoch=9) == 4
    assert read_base_offsets(tmp_path) == [0, 2, 4]
    assert read_leader_epochs(tmp_path / "leader-epoch-checkpoint") == [
        EpochStart(epoch=1, offset=0),
        EpochStart(epoch=9, offset=4),
    ]


def test_k5_declared_batch_size_is_not_allocated(tmp_path: Path) -> None:
    path = tmp_path / segment_name(0)
    path.write_bytes(TWO_RECORDS[:LENGTH_AT] + struct.pack(">i", 2**31 - 1) + TWO_RECORDS[LEADER_EPOCH_AT:])
    tracemalloc.start()
    with BatchFile(path) as file, pytest.raises(BatchError, match="a batch of 2147483659 bytes, but only"):
        file.read()
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < 1_000_000


def test_reading_takes_the_memory_of_a_batch(tmp_path: Path) -> None:
    value = random.Random(1).randbytes(10_000)
    batch = encode_batch([Record(value, offset=index) for index in range(10)])
    with LogWriter(tmp_path) as log:
        for _ in range(200):
            log.append(batch, leader_epoch=1)
    tracemalloc.start()
    record_count = sum(1 for batch in read_log(tmp_path) for _ in batch)
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert record_count == 2000
    assert peak < 1_500_000


def test_open_file_is_read_from_a_given_position(tmp_path: Path) -> None:
    write_log(tmp_path)
    with (tmp_path / segment_name(0)).open("rb") as file:
        assert [(position, batch.base_offset) for position, batch in BatchFile(file, position=len(TWO_RECORDS))] == [
            (len(TWO_RECORDS), 2),
            (2 * len(TWO_RECORDS), 4),
        ]


def test_batch_size_is_its_encoded_length() -> None:
    assert decode_batch(TWO_RECORDS).size == len(TWO_RECORDS)


def test_offset_index_is_read_up_to_its_padding(tmp_path: Path) -> None:
    index = tmp_path / "00000000000000000100.index"
    # Each entry is a relative offset and a position. While a node runs, zeros follow the entries.
    index.write_bytes(struct.pack(">iiii", 5, 800, 9, 1600) + bytes(80_000))
    assert list(read_index(index)) == [IndexEntry(offset=105, position=800), IndexEntry(offset=109, position=1600)]


def test_time_index_is_read_with_absolute_offsets(tmp_path: Path) -> None:
    time_index = tmp_path / "00000000000000000100.timeindex"
    # A timestamp and a relative offset.
    time_index.write_bytes(struct.pack(">qi", 1_700_000_000_000, 5))
    assert list(read_time_index(time_index)) == [TimeIndexEntry(timestamp=1_700_000_000_000, offset=105)]


def test_partial_time_index_entry_is_rejected(tmp_path: Path) -> None:
    time_index = tmp_path / "00000000000000000100.timeindex"
    time_index.write_bytes(bytes(13))
    with pytest.raises(FileError):
        list(read_time_index(time_index))
