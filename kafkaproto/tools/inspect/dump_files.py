"""Selects the files that ``dump-log`` reads, and reports the files and bytes that it skips."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from kafkaproto.records.files import UNFINISHED
from kafkaproto.records.segment import SEGMENT_SUFFIX
from kafkaproto.records.snapshot import SNAPSHOT_SUFFIX
from kafkaproto.records.state_files import (
    LEADER_EPOCHS_FILE,
    META_PROPERTIES_FILE,
    PARTITION_METADATA_FILE,
    QUORUM_STATE_FILE,
)
from kafkaproto.tools.inspect.unknown_tags import describe_unknown_tags
from kafkaproto.tools.runner import print_error

TOOL = "dump-log"

BATCH_SUFFIXES = (SNAPSHOT_SUFFIX, SEGMENT_SUFFIX)
"""The suffixes of the files that consist of record batches, in the order in which a directory's files are shown."""

_TEXT_FILES = frozenset(
    {
        LEADER_EPOCHS_FILE,
        META_PROPERTIES_FILE,
        PARTITION_METADATA_FILE,
        QUORUM_STATE_FILE,
        ".kafka_cleanshutdown",
        ".lock",
        "cleaner-offset-checkpoint",
        "log-start-offset-checkpoint",
        "recovery-point-offset-checkpoint",
        "replication-offset-checkpoint",
    }
)
_TEMPORARY_SUFFIXES = frozenset({".cleaned", ".deleted", ".swap", UNFINISHED})
"""Kafka appends these to the name of a file that it is still writing, or is about to replace or delete."""

_MAX_LISTED_KINDS = 8


class Omissions:
    """Reports skipped files, bytes and fields, none of which is an error.

    The reports go to stderr, so that stdout has only the lines of Kafka's tool.
    """

    def __init__(self) -> None:
        self._file_count = 0
        self._skipped_count = 0

    def count_file(self) -> None:
        """Count a file for the summary, whether it is shown or skipped."""
        self._file_count += 1

    def skip_file(self, path: Path) -> None:
        """Report a file of a kind that cannot be shown. Raises ``OSError`` if it does not exist."""
        path.stat()
        self._skipped_count += 1
        report(f"{path}: skipped: {_describe_unsupported(path)}")

    def skip_entries(self, directory: Path, entries: list[Path]) -> None:
        """Report the files and subdirectories that are left out when their directory is dumped."""
        if not entries:
            return
        kinds = Counter(map(_classify_entry, entries))
        listed = [f"{kind} ({count})" for kind, count in kinds.most_common(_MAX_LISTED_KINDS)]
        if len(kinds) > _MAX_LISTED_KINDS:
            listed.append("…")

        entry_count = _format_count(len(entries), "entry", "entries")
        report(
            f"{directory}: skipped {entry_count}: {', '.join(listed)}; indexes, producer "
            "snapshots and subdirectories are shown only if they are arguments"
        )

    def skip_bytes(self, path: Path, count: int, location: str) -> None:
        """Report skipped bytes, if there are any. ``location`` is a phrase such as "after the last producer"."""
        if count:
            report(f"{path}: skipped {_format_count(count, 'byte', 'bytes')} {location}")

    def skip_tags(self, path: Path, count: int) -> None:
        """Report unknown tagged fields, if there are any."""
        if count:
            report(f"{path}: skipped {describe_unknown_tags(count)}")

    def summarize(self) -> None:
        """Report how many of the counted files were skipped, if any were."""
        if self._skipped_count:
            report(f"skipped {self._skipped_count} of {_format_count(self._file_count, 'file', 'files')}")


def list_files(path: Path, omissions: Omissions) -> Iterator[Path]:
    """Yield the path itself, or for a directory its snapshots and then its segments, each in offset order."""
    if not path.is_dir():
        yield path
        return

    # File names begin with a zero-padded offset, so their order is the offset order.
    entries = sorted(path.iterdir())
    batch_files = []
    for suffix in BATCH_SUFFIXES:
        batch_files += [entry for entry in entries if entry.suffix == suffix and not entry.is_dir()]
    yield from batch_files

    if not batch_files:
        report(f"{path}: contains no segment or metadata snapshot")
    omissions.skip_entries(path, sorted(set(entries).difference(batch_files)))


def _classify_entry(entry: Path) -> str:
    """Return the kind under which a skipped entry is counted. Files that are named by offset are grouped by suffix."""
    if entry.is_dir():
        return "subdirectory"
    if entry.name[0].isdecimal() and entry.suffix:
        return f"*{entry.suffix}"
    return entry.name


def _describe_unsupported(path: Path) -> str:
    if path.name in _TEXT_FILES:
        return "a text file, which needs no decoding"
    if path.suffix in _TEMPORARY_SUFFIXES:
        return f"a temporary file; to show it, copy it to a name without {path.suffix}"
    return "not named like a segment, a snapshot or an index"


def _format_count(count: int, singular: str, plural: str) -> str:
    noun = singular if count == 1 else plural
    return f"{count} {noun}"


def report(text: str) -> None:
    """Print a line on stderr. stdout is flushed first, so that the two stay in order on a terminal."""
    sys.stdout.flush()
    print_error(TOOL, text)
