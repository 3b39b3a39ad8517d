"""Which files ``dump-log`` reads, and the report of what it skips."""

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
"""The files that consist of record batches, in the order in which those of a directory are shown."""

_TEXT_FILES = frozenset({
    LEADER_EPOCHS_FILE, META_PROPERTIES_FILE, PARTITION_METADATA_FILE, QUORUM_STATE_FILE, ".kafka_cleanshutdown",
    ".lock", "cleaner-offset-checkpoint", "log-start-offset-checkpoint", "recovery-point-offset-checkpoint",
    "replication-offset-checkpoint",
})  # fmt: skip
_TEMPORARY_SUFFIXES = frozenset({".cleaned", ".deleted", ".swap", UNFINISHED})
"""Kafka appends these to the name of a file that it is still writing, or is about to replace or delete."""

_KINDS_LISTED = 8


class Omissions:
    """Reports on stderr what is not shown, since stdout has the lines of Kafka's tool. None of it is an error."""

    def __init__(self) -> None:
        self._file_count = 0
        self._skipped_count = 0

    def count_file(self) -> None:
        self._file_count += 1

    def skip_file(self, path: Path) -> None:
        """Report a file of a kind that cannot be shown. Raises ``OSError`` if it does not exist."""
        path.stat()
        self._skipped_count += 1
        report(f"{path}: skipped: {_describe_unsupported(path)}")

    def skip_entries(self, directory: Path, entries: list[Path]) -> None:
        """Report the files and subdirectories that are not shown with their directory."""
        if not entries:
            return
        kinds = Counter(map(_classify, entries))
        listed = [f"{kind} ({count})" for kind, count in kinds.most_common(_KINDS_LISTED)]
        if len(kinds) > _KINDS_LISTED:
            listed.append("…")
        report(
            f"{directory}: skipped {_count(len(entries), 'entry', 'entries')}: {', '.join(listed)}; indexes, producer "
            "snapshots and subdirectories are shown only if they are arguments"
        )

    def skip_bytes(self, path: Path, count: int, where: str) -> None:
        if count:
            report(f"{path}: skipped {_count(count, 'byte', 'bytes')} {where}")

    def skip_tags(self, path: Path, count: int) -> None:
        if count:
            report(f"{path}: skipped {describe_unknown_tags(count)}")

    def summarize(self) -> None:
        if self._skipped_count:
            report(f"skipped {self._skipped_count} of {_count(self._file_count, 'file', 'files')}")


def list_files(path: Path, omissions: Omissions) -> Iterator[Path]:
    """The file itself. For a directory, its snapshots and then its segments, in the order of their offsets."""
    if not path.is_dir():
        yield path
        return
    entries = sorted(path.iterdir())
    shown = [entry for suffix in BATCH_SUFFIXES for entry in entries if entry.suffix == suffix and not entry.is_dir()]
    yield from shown
    if not shown:
        report(f"{path}: contains no segment or metadata snapshot")
    omissions.skip_entries(path, sorted(set(entries).difference(shown)))


def _classify(entry: Path) -> str:
    if entry.is_dir():
        return "subdirectory"
    return f"*{entry.suffix}" if entry.name[0].isdecimal() and entry.suffix else entry.name


def _describe_unsupported(path: Path) -> str:
    if path.name in _TEXT_FILES:
        return "a text file, which needs no decoding"
    if path.suffix in _TEMPORARY_SUFFIXES:
        return f"a temporary file; to show it, copy it to a name without {path.suffix}"
    return "not named like a segment, a snapshot or an index"


def _count(number: int, singular: str, plural: str) -> str:
    return f"{number} {singular if number == 1 else plural}"


def report(text: str) -> None:
    """Print a line on stderr. If both go to one terminal, it comes after what stdout has shown so far."""
    sys.stdout.flush()
    print_error(TOOL, text)
