"""Reads a metadata directory into an image: first the newest snapshot, then the log after it.

Batches are read one at a time, so unless the caller asks for a ``copy``, the log need not fit in memory. Nothing in the
directory is changed or locked, so the directory of a running node can be read too.

All complete batches count as committed. If a crash interrupted the last write, the incomplete tail is skipped, and
`LoadResult.dropped` describes it.

Example::

    loaded = load(MetadataDirectory.find(path))
    print(loaded.epoch, loaded.end_offset, loaded.image.features)
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterable, Iterator
from itertools import zip_longest
from pathlib import Path

from kafkaproto.kraft.log_reading.batches import BatchReader
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DamagedLogError, LoadError, os_reason
from kafkaproto.kraft.log_reading.record_copy import RecordCopy
from kafkaproto.kraft.log_reading.replay import LoadResult, Progress, Replay, pause_gc
from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords
from kafkaproto.kraft.metadata.log import Record
from kafkaproto.messages import FeatureLevelRecord
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaproto.records.errors import FileError, LogError
from kafkaproto.records.log import log_segments, read_log
from kafkaproto.records.segment import BatchFile, Recovery, segment_base_offset
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT, SnapshotId, snapshot_id, snapshots
from kafkaproto.sets import SchemaSet

TRIES = 20
"""The maximum number of attempts. A load starts again if a running node removes a file that it was reading."""


def load(
    directory: MetadataDirectory,
    *,
    codec: SchemaSet | None = None,
    report: Callable[[Progress], None] | None = None,
    unknown: UnknownRecords | None = None,
    copy: RecordCopy | None = None,
    end_offset: int | None = None,
) -> LoadResult:
    """Replay the directory's newest snapshot and its log. Raises ``LoadError``, with the cause and its location.

    ``codec`` must have the overlays that the log was written with. ``report`` is called after each batch. With
    ``unknown``, unknown records are counted there and skipped. ``copy`` gets the undecoded records. With
    ``end_offset``, the batches of the log from that offset on are left out.
    """
    partition = directory.partition
    for attempt in range(1, TRIES + 1):
        try:
            files_before = _list_files(partition)
            try:
                with pause_gc():
                    return _load_once(
                        partition,
                        codec or SchemaSet.bundled(),
                        report=report,
                        unknown=unknown,
                        copy=copy,
                        end_offset=end_offset,
                    )
            except (FileNotFoundError, LoadError):
                # If the files are unchanged, the next attempt would fail in the same way.
                if attempt == TRIES or _list_files(partition) == files_before:
                    raise
        except OSError as error:
            raise LoadError(partition, f"can't be read: {os_reason(error)}") from None
    raise AssertionError("unreachable")


def _list_files(partition: Path) -> list[Path]:
    return [*snapshots(partition), *log_segments(partition)]


def formatted_level(directory: MetadataDirectory) -> int | None:
    """Return the metadata.version that ``kafka-storage format`` of 4.0 to 4.2 wrote for the first start, if any.

    Raises ``LoadError`` if the file can't be read.
    """
    path = directory.root / BOOTSTRAP_SNAPSHOT
    if not path.exists():
        return None
    reader = BatchReader(SchemaSet.bundled())
    records: list[Record] = []
    try:
        with BatchFile(path) as file:
            for _, batch in file:
                records += reader.read(batch, path).records
    except FileError as error:
        raise LoadError.of(error) from None

    level = None
    for record in records:
        if isinstance(record.message, FeatureLevelRecord) and record.message.name == METADATA_VERSION:
            level = record.message.feature_level
    return level


def _load_once(
    partition: Path,
    codec: SchemaSet,
    *,
    report: Callable[[Progress], None] | None,
    unknown: UnknownRecords | None,
    copy: RecordCopy | None,
    end_offset: int | None,
) -> LoadResult:
    snapshot_file = next(reversed(snapshots(partition)), None)
    segments = log_segments(partition)
    snapshot = None if snapshot_file is None else snapshot_id(snapshot_file)
    start_offset = 0 if snapshot is None else snapshot.end_offset
    _check_history_is_complete(partition, segments, snapshot_file, start_offset)

    files = list(_iter_segments_from(segments, start_offset))
    if snapshot_file is not None:
        files.append(snapshot_file)
    progress = Progress(total_bytes=_measure_size(files))
    replay = Replay(partition, codec, progress, report=report, unknown=unknown, copy=copy)

    recoveries: list[Recovery] = []
    try:
        if snapshot_file is not None and snapshot is not None:
            _replay_snapshot(replay, snapshot, snapshot_file)
        for batch in read_log(partition, start_offset, tail=recoveries, gapless=True):
            if end_offset is not None and batch.base_offset >= end_offset:
                break
            replay.apply_log_batch(batch)
    except LogError as error:
        if segment_base_offset(error.file) is None:
            # Unlike a segment, a damaged snapshot cannot be used up to the damage.
            raise LoadError.of(error) from None
        raise DamagedLogError(error) from None

    dropped_tail = next((recovery for recovery in recoveries if recovery.dropped_bytes), None)
    return replay.build_result(dropped_tail)


def _replay_snapshot(replay: Replay, snapshot: SnapshotId, path: Path) -> None:
    replay.begin_snapshot(snapshot, path)
    with BatchFile(path) as file:
        for position, batch in file:
            replay.apply_snapshot_batch(batch, position)
    replay.end_snapshot()


def _check_history_is_complete(
    partition: Path, segments: list[Path], snapshot_file: Path | None, start_offset: int
) -> None:
    """Raise ``LoadError`` if there are no records, or if the log begins after ``start_offset``."""
    if not segments:
        if snapshot_file is None:
            raise LoadError(partition, "holds neither a snapshot nor a log: no node has run on it")
        return

    log_start_offset = segment_base_offset(segments[0])
    if log_start_offset is None or log_start_offset <= start_offset:
        return
    if snapshot_file is None:
        gap = "there is no snapshot of what came before"
    else:
        gap = f"the newest snapshot ends at {start_offset}"
    raise LoadError(partition, f"the log begins at offset {log_start_offset}, and {gap}")


def _iter_segments_from(segments: list[Path], start_offset: int) -> Iterator[Path]:
    """Iterate over the segments that may hold records from ``start_offset`` on."""
    for segment, next_segment in zip_longest(segments, segments[1:]):
        if next_segment is None or (segment_base_offset(next_segment) or 0) > start_offset:
            yield segment


def _measure_size(paths: Iterable[Path]) -> int:
    total_bytes = 0
    for path in paths:
        # A running node may have removed the file since it was listed.
        with contextlib.suppress(FileNotFoundError):
            total_bytes += path.stat().st_size
    return total_bytes


def voters_of(directory: MetadataDirectory, loaded: LoadResult) -> tuple[int, ...]:
    """Return the ids of the quorum's voters, or an empty tuple if nothing names them.

    In a dynamic quorum the log records them. In a static quorum the leader names them after each election. If a
    snapshot has replaced that part of the log, they come from the quorum state.
    """
    quorum = loaded.image.quorum
    if quorum.kraft_version > 0:
        return tuple(voter.voter_id for voter in quorum.recorded_voters)
    if loaded.announced_voters:
        return loaded.announced_voters
    if directory.quorum_state is None:
        return ()
    return tuple(voter.voter_id for voter in directory.quorum_state.current_voters or ())
