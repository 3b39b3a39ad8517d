"""Repairs what a crash left in a directory, before its log is continued.

For damage that no crash causes, it has the command that a user can run.
"""

from __future__ import annotations

import shlex

from kafkaproto.records.files import UNFINISHED
from kafkaproto.records.log import log_segments
from kafkaproto.records.segment import recover_segment, remove_segment, segment_base_offset, truncate_segment
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DamagedLogError
from mockcontroller.storage.replay import LoadResult


def align(directory: MetadataDirectory, loaded: LoadResult) -> int:
    """Make the segments end where the image does. Returns the offset where the log begins."""
    if loaded.dropped is not None:
        truncate_segment(loaded.dropped.path, loaded.dropped.valid_bytes)
    segments = log_segments(directory.partition)
    while len(segments) > 1 and (segment_base_offset(segments[-1]) or 0) > loaded.end_offset:
        # It is empty. A real node begins it before the segment before it is synced, so a power cut can take the end of
        # that one. Records appended now would have offsets below the file's base offset.
        remove_segment(segments.pop())
    if segments and loaded.snapshot is not None and not loaded.log_bytes:
        ends = recover_segment(segments[-1], truncate=False).next_offset
        if ends < loaded.snapshot.end_offset:
            # The node was far behind and got a snapshot from the leader. The log continues after that snapshot.
            for path in segments:
                remove_segment(path)
            segments = []
    if not segments:
        return loaded.end_offset
    return segment_base_offset(segments[0]) or 0


def remove_leftovers(directory: MetadataDirectory) -> None:
    """Remove the files that were being written when the node crashed. Nothing reads them."""
    meta = directory.meta_file
    for path in [meta.with_name(f"{meta.name}{UNFINISHED}"), *directory.partition.glob(f"*{UNFINISHED}")]:
        path.unlink(missing_ok=True)


def cut_command(error: DamagedLogError) -> str:
    """The shell command that removes the damaged batch and all that follows it."""
    segments = log_segments(error.path.parent)
    later = segments[segments.index(error.path) + 1 :]
    cut = shlex.join(["truncate", "-s", str(error.position), str(error.path)])
    return f"{cut} && {shlex.join(['rm', *map(str, later)])}" if later else cut
