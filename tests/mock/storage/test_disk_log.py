"""Tests appending to, flushing and truncating the disk log (S2 in docs/dev/requirements.md).

Each batch of the helpers has one record, and so one offset. Opening the log again simulates a restart.
The log belongs to node 3000, whose static voter list is 3000 and 3001.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.errors import EncodeError
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import KRaftVersionRecord, LeaderChangeMessage, NoOpRecord, RegisterControllerRecord
from kafkaproto.records.log import log_segments
from kafkaproto.records.state_files import EpochStart, read_leader_epochs, read_quorum_state
from tests.mock.storage.disk_logs import append, build_batch, build_election, open_log


def test_flushed_batches_are_read_after_reopening(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    batches = append(log, build_election(), *map(build_batch, range(5)))
    assert log.end_offset == 6
    assert log.durable_end == 0
    log.flush()
    assert log.durable_end == 6

    reopened = open_log(tmp_path)
    assert list(reopened) == batches
    assert list(reopened.between(2, 5)) == batches[2:5]
    assert reopened.start_offset == 0
    assert reopened.end_offset == 6
    assert len(reopened) == 0, "len() counts only the batches in memory"


def test_unflushed_batches_are_only_in_memory(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    append(log, build_batch(1))
    log.flush()
    append(log, build_batch(2))
    assert open_log(tmp_path).end_offset == 1
    assert len(list(log)) == 2


def test_empty_and_unencodable_batches_are_rejected(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    with pytest.raises(ValueError, match="must hold a record"):
        append(log, PendingBatch.data())
    with pytest.raises(EncodeError):
        append(log, PendingBatch.data(RegisterControllerRecord(controller_id=2**40)))
    assert log.end_offset == 0
    log.flush()
    assert open_log(tmp_path).end_offset == 0


def test_quorum_state_and_epochs_are_written_with_each_epochs_first_flush(tmp_path: Path) -> None:
    """The quorum-state file has version 1 if the voters are in the log, and version 0 otherwise."""
    log = open_log(tmp_path, kraft_version=0)
    state_file = tmp_path / "__cluster_metadata-0" / "quorum-state"
    append(log, build_election(), build_batch(1), epoch=4)
    assert not state_file.exists()
    log.flush()
    state, version = read_quorum_state(state_file)
    assert state.leader_id == 3000
    assert state.leader_epoch == 4
    assert version == 0
    assert [voter.voter_id for voter in state.current_voters or ()] == [3000, 3001]

    upgrade = PendingBatch.control_batch(LeaderChangeMessage(leader_id=3001), KRaftVersionRecord(kraft_version=1))
    append(log, upgrade, build_batch(2), epoch=7)
    log.flush()
    state, version = read_quorum_state(state_file)
    assert state.leader_id == 3001
    assert state.leader_epoch == 7
    assert version == 1
    assert read_leader_epochs(state_file.with_name("leader-epoch-checkpoint")) == [
        EpochStart(epoch=4, offset=0),
        EpochStart(epoch=7, offset=2),
    ]
    assert [log.epoch_at(offset) for offset in range(4)] == [4, 4, 7, 7]


def test_flush_truncates_before_it_appends(tmp_path: Path) -> None:
    log = open_log(tmp_path, segment_bytes=200)
    append(log, build_election(), *map(build_batch, range(8)))
    log.flush()
    assert len(log_segments(log.partition)) > 2

    log.truncate(3)
    # The files are not truncated until the next flush, so a crash now would keep the batches.
    assert open_log(tmp_path, segment_bytes=200).end_offset == 9

    log = open_log(tmp_path, segment_bytes=200)
    log.truncate(3)
    append(log, build_election(), build_batch(77), epoch=2)
    assert [batch.base_offset for batch in log] == [0, 1, 2, 3, 4]
    log.flush()
    reopened = open_log(tmp_path)
    assert [batch.epoch for batch in reopened] == [1, 1, 1, 2, 2]
    assert read_leader_epochs(log.partition / "leader-epoch-checkpoint") == [
        EpochStart(epoch=1, offset=0),
        EpochStart(epoch=2, offset=3),
    ]


def test_no_op_records_are_persisted(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    append(log, PendingBatch.data(NoOpRecord()))
    log.flush()
    assert open_log(tmp_path).end_offset == 1


def test_epoch_end_offsets_are_the_same_after_a_restart(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    append(log, *map(build_batch, range(3)), epoch=2)
    append(log, *map(build_batch, range(2)), epoch=5)
    log.flush()

    for each_log in (log, open_log(tmp_path)):
        # The result is the latest epoch up to the requested one, with its end offset.
        assert each_log.end_of_epoch(1) == (1, 0)
        assert each_log.end_of_epoch(2) == (2, 3)
        assert each_log.end_of_epoch(4) == (2, 3)
        assert each_log.end_of_epoch(5) == (5, 5)
