"""The log of one partition: a directory of segments, which can be read from any offset and truncated.

Kafka needs only the segments; ``state_files`` handles the other files. A directory may have only one writer, and a
running node counts as one.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from kafkaproto.records.batch import RecordBatch
from kafkaproto.records.compression import DECOMPRESSED_LIMIT
from kafkaproto.records.errors import BatchError, LogError
from kafkaproto.records.segment import (
    BatchFile,
    Recovery,
    remove_segment,
    segment_base_offset,
    truncate_segment,
)

SEGMENT_BYTES = 1024 * 1024 * 1024
"""The default maximum size of a segment, like Kafka's ``metadata.log.segment.bytes``."""


def log_segments(directory: Path) -> list[Path]:
    """Return the paths of the segments in a directory, in ascending order of their base offsets."""
    return sorted(path for path in directory.iterdir() if segment_base_offset(path) is not None)


def read_log(
    folder: Path,
    start_offset: int = 0,
    *,
    limit: int = DECOMPRESSED_LIMIT,
    tail: list[Recovery] | None = None,
    gapless: bool = False,
) -> Iterator[RecordBatch]:
    """Yield the batches that contain offsets from ``start_offset`` on. Only one batch is in memory at a time.

    An invalid batch raises ``LogError``. If ``tail`` is a list, crash damage at the end of the log is skipped instead,
    and a ``Recovery`` that describes it is appended to the list. Nothing on disk is changed.

    ``gapless`` is for logs that are never compacted, such as the metadata log. A missing offset is then an error too.
    ``limit`` is the maximum decompressed size of a batch, in bytes.
    """
    segments = log_segments(folder)
    for index, path in enumerate(segments):
        # A segment ends where the next one begins.
        has_successor = index + 1 < len(segments)
        if has_successor and _get_base_offset(segments[index + 1]) <= start_offset:
            continue

        with BatchFile(path, limit=limit, next_offset=_get_base_offset(path), gapless=gapless) as file:
            while True:
                try:
                    batch = file.read()
                except BatchError as error:
                    # A crash can damage only the end of the log, so damage that is followed by data is corruption.
                    later_segments = segments[index + 1 :]
                    if tail is None or _contain_data(later_segments):
                        raise LogError(str(error), path, file.position) from error
                    tail.append(file.broken_end(str(error)))
                    break

                if batch is None:
                    break
                if batch.base_offset + batch.last_offset_delta >= start_offset:
                    yield batch


def _contain_data(segments: list[Path]) -> bool:
    return any(segment.stat().st_size > 0 for segment in segments)


def cut_log(directory: Path, offset: int) -> int:
    """Drop the batches that contain ``offset`` or later offsets, and return the new log end offset.

    The dropped batches may be invalid. An invalid earlier batch raises ``LogError`` and leaves the log unchanged.
    """
    segments = log_segments(directory)
    # The first segment is always kept, even if it becomes empty.
    dropped_segments = [path for path in segments[1:] if _get_base_offset(path) >= offset]
    last_kept_segment = segments[-1 - len(dropped_segments)]
    kept_bytes, end_offset = _find_cut_point(last_kept_segment, offset)

    # The newest segment is removed first, so that a crash in between leaves no gap in the log.
    for path in reversed(dropped_segments):
        remove_segment(path)
    truncate_segment(last_kept_segment, kept_bytes)
    return end_offset


def _find_cut_point(segment: Path, offset: int) -> tuple[int, int]:
    """Return the position and the offset that follow the segment's last batch that lies wholly below ``offset``."""
    position = 0
    end_offset = _get_base_offset(segment)
    with BatchFile(segment, next_offset=end_offset) as file:
        batches = (batch for _, batch in file)
        # A batch that begins at ``offset`` is never read, because it may be invalid.
        while end_offset < offset:
            batch = next(batches, None)
            if batch is None or batch.last_offset >= offset:
                break
            position = file.position
            end_offset = batch.last_offset + 1
    return position, end_offset


def _get_base_offset(segment: Path) -> int:
    base_offset = segment_base_offset(segment)
    assert base_offset is not None, "log_segments returns only segments"
    return base_offset
