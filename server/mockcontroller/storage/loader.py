"""Reads a metadata directory into an image: first the newest snapshot, then the log after it.

    loaded = load(MetadataDirectory.find(path))
    loaded.image, loaded.epoch, loaded.end_offset

Only one batch is in memory at a time, so a long log needs no more memory than a short one. Nothing on the disk is
changed or locked, so the directory of a running node can be read too.

All whole batches count as committed. If a crash interrupted the last write, its broken rest is left out, and
``dropped`` describes it.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterable, Iterator
from itertools import zip_longest
from pathlib import Path

from kafkaproto.messages import FeatureLevelRecord
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaproto.records.errors import FileError, LogError
from kafkaproto.records.log import log_segments, read_log
from kafkaproto.records.segment import BatchFile, Recovery, segment_base_offset
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT, snapshot_id, snapshots
from kafkaproto.sets import SchemaSet
from mockcontroller.storage.batches import BatchReader
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DamagedLogError, LoadError, os_reason
from mockcontroller.storage.record_copy import RecordCopy
from mockcontroller.storage.replay import LoadResult, Progress, Replay, pause_gc
from mockcontroller.storage.unknown_records import UnknownRecords

TRIES = 20
"""A running node may remove segments and snapshots while they are read. The load then starts again."""


def load(
    directory: MetadataDirectory,
    *,
    codec: SchemaSet | None = None,
    report: Callable[[Progress], None] | None = None,
    unknown: UnknownRecords | None = None,
    copy: RecordCopy | None = None,
) -> LoadResult:
    """Replay everything. Raises ``LoadError``, which says what can't be replayed, and where.

    ``codec`` must have the overlays that the log was written with. ``report`` is called after each batch. With
    ``unknown``, unknown records are counted there and skipped. ``copy`` gets the undecoded records.
    """
    partition = directory.partition
    for attempt in range(1, TRIES + 1):
        try:
            found = _names(partition)
            try:
                with pause_gc():
                    return _read(partition, codec or SchemaSet.bundled(), report, unknown, copy)
            except (FileNotFoundError, LoadError):
                if attempt == TRIES or _names(partition) == found:
                    raise
        except OSError as error:
            raise LoadError(partition, f"can't be read: {os_reason(error)}") from None
    raise AssertionError("unreachable")


def _names(partition: Path) -> list[Path]:
    return [*snapshots(partition), *log_segments(partition)]


def formatted_level(directory: MetadataDirectory) -> int | None:
    """The metadata.version that ``kafka-storage format`` of 4.0 to 4.2 wrote down for the first start.

    Raises ``LoadError`` if the file can't be read.
    """
    path = directory.root / BOOTSTRAP_SNAPSHOT
    if not path.exists():
        return None
    reader = BatchReader(SchemaSet.bundled())
    level = None
    try:
        with BatchFile(path) as file:
            for _, batch in file:
                for record in reader.read(batch, path).records:
                    if isinstance(record.message, FeatureLevelRecord) and record.message.name == METADATA_VERSION:
                        level = record.message.feature_level
    except FileError as error:
        raise LoadError.of(error) from None
    return level


def _read(
    partition: Path,
    codec: SchemaSet,
    report: Callable[[Progress], None] | None,
    unknown: UnknownRecords | None,
    copy: RecordCopy | None,
) -> LoadResult:
    newest = next(reversed(snapshots(partition)), None)
    segments = log_segments(partition)
    begins = None if newest is None else snapshot_id(newest)
    start = begins.end_offset if begins else 0
    _check_reach(partition, segments, newest, start)
    total_bytes = sum(_sizes([*filter(None, [newest]), *_from(segments, start)]))
    replay = Replay(partition, codec, Progress(total_bytes), report, unknown, copy)
    tail: list[Recovery] = []
    try:
        if newest is not None and begins is not None:
            replay.begin_snapshot(begins, newest)
            with BatchFile(newest) as file:
                for position, batch in file:
                    replay.take_of_snapshot(batch, position)
            replay.end_snapshot()
        for batch in read_log(partition, start, tail=tail, gapless=True):
            replay.take(batch)
    except LogError as error:
        if segment_base_offset(error.file) is None:
            # A damaged snapshot can't be used at all.
            raise LoadError.of(error) from None
        raise DamagedLogError(error) from None
    return replay.loaded(next((segment for segment in tail if segment.dropped_bytes), None))


def _check_reach(partition: Path, segments: list[Path], newest: Path | None, start: int) -> None:
    if newest is None and not segments:
        raise LoadError(partition, "holds neither a snapshot nor a log: no node has run on it")
    first = segment_base_offset(segments[0]) if segments else None
    if first is not None and first > start:
        missing = f"the log begins at offset {first}, and "
        if newest is None:
            raise LoadError(partition, f"{missing}there is no snapshot of what came before")
        raise LoadError(partition, f"{missing}the newest snapshot ends at {start}")


def _from(segments: list[Path], start: int) -> Iterator[Path]:
    """The segments that may hold records from ``start`` on."""
    for path, following in zip_longest(segments, segments[1:]):
        if following is None or (segment_base_offset(following) or 0) > start:
            yield path


def _sizes(paths: Iterable[Path]) -> Iterator[int]:
    for path in paths:
        with contextlib.suppress(FileNotFoundError):
            yield path.stat().st_size
