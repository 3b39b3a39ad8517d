"""Tests appending to, reading and truncating a log (S2, K3).

By default, `write_log` writes three batches of two records, at the offsets 0, 2 and 4.
Ids such as K3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

from kafkaproto.records import decode_batch
from kafkaproto.records.log import log_segments, read_log
from kafkaproto.records.segment import (
    BatchFile,
    segment_base_offset,
    segment_name,
)
from kafkaproto.records.state_files import EpochStart, read_leader_epochs
from tests.codec.records.log_samples import TWO_RECORDS, read_base_offsets, write_log
from tests.support.log_writer import LogWriter


def test_segment_is_named_by_its_base_offset() -> None:
    assert segment_name(42) == "00000000000000000042.log"
    assert segment_base_offset(Path("a/00000000000000000042.log")) == 42
    for other in ("42.log", "00000000000000000042.index", "00000000000000000042.log.deleted"):
        assert segment_base_offset(Path(other)) is None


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


def test_open_file_is_read_from_a_given_position(tmp_path: Path) -> None:
    write_log(tmp_path)
    with (tmp_path / segment_name(0)).open("rb") as file:
        batches = BatchFile(file, position=len(TWO_RECORDS))
        positions_and_offsets = [(position, batch.base_offset) for position, batch in batches]
    assert positions_and_offsets == [(len(TWO_RECORDS), 2), (2 * len(TWO_RECORDS), 4)]


def test_batch_size_is_its_encoded_length() -> None:
    assert decode_batch(TWO_RECORDS).size == len(TWO_RECORDS)
