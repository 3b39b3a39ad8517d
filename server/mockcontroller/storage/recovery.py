"""Repairs what a crash left in a directory, before its log is continued.

Damage that no crash causes is not repaired. `cut_command` builds a command with which the user can remove it.
"""

from __future__ import annotations

import shlex
from pathlib import Path

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DamagedLogError
from kafkaproto.kraft.log_reading.replay import LoadResult
from kafkaproto.records.files import UNFINISHED
from kafkaproto.records.log import log_segments
from kafkaproto.records.segment import recover_segment, remove_segment, segment_base_offset, truncate_segment


def align(directory: MetadataDirectory, loaded: LoadResult) -> int:
    """Make the segments end where the loaded image does, and return the offset at which the log begins."""
    if loaded.dropped is not None:
        truncate_segment(loaded.dropped.path, loaded.dropped.valid_bytes)

    segments = log_segments(directory.partition)
    while len(segments) > 1 and _get_base_offset(segments[-1]) > loaded.end_offset:
        # The last segment is empty. A real node creates it before it syncs the previous segment, whose end a power cut
        # can then lose. Records appended to the empty segment would have offsets below its base offset.
        remove_segment(segments.pop())
    if not segments:
        return loaded.end_offset

    # If no record follows the snapshot, the log may end before the snapshot does.
    if loaded.snapshot is not None and not loaded.log_bytes:
        log_end_offset = recover_segment(segments[-1], truncate=False).next_offset
        if log_end_offset < loaded.snapshot.end_offset:
            # The node lagged so far that it got a snapshot from the leader. The log continues after that snapshot.
            for path in segments:
                remove_segment(path)
            return loaded.end_offset
    return _get_base_offset(segments[0])


def _get_base_offset(segment: Path) -> int:
    return segment_base_offset(segment) or 0


def remove_leftovers(directory: MetadataDirectory) -> None:
    """Remove the files that were being written when the node crashed. Nothing reads them."""
    meta_file = directory.meta_file
    unfinished_meta_file = meta_file.with_name(f"{meta_file.name}{UNFINISHED}")
    for path in [unfinished_meta_file, *directory.partition.glob(f"*{UNFINISHED}")]:
        path.unlink(missing_ok=True)


def cut_command(error: DamagedLogError) -> str:
    """Return the shell command that removes the damaged batch and everything after it."""
    segments = log_segments(error.path.parent)
    later_segments = segments[segments.index(error.path) + 1 :]
    truncate_command = shlex.join(["truncate", "-s", str(error.position), str(error.path)])
    if not later_segments:
        return truncate_command
    remove_command = shlex.join(["rm", *map(str, later_segments)])
    return f"{truncate_command} && {remove_command}"
