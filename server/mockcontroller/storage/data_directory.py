"""Checks and locks a data directory before it is used. A directory that is rejected stays as it is.

While a copy is made, the directory has a marker file. If it has neither that file nor a log, but has
``meta.properties``, it was formatted, or its first start was interrupted. A new log can then begin there.
"""

from __future__ import annotations

from pathlib import Path

from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.records.files import UNFINISHED, make_directory
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT
from kafkaproto.records.state_files import META_PROPERTIES_FILE
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.lock import LOCK_FILE, DirectoryLock

UNFINISHED_COPY = "copy-unfinished"
"""The file that is there while a copy is made."""

_NOT_IN_THE_WAY = frozenset(
    {LOCK_FILE, f"{META_PROPERTIES_FILE}{UNFINISHED}", BOOTSTRAP_SNAPSHOT, METADATA_PARTITION, "lost+found"}
)


def lock_data_directory(target: Path, *, copying: bool) -> DirectoryLock:
    """Lock the directory, and make it first if it is missing.

    Raises ``DirectoryError`` if it can't be used, and ``OSError`` if it can't be made.
    """
    _check(target, copying=copying)
    make_directory(target)
    lock = DirectoryLock(target)
    try:
        # Another process may have changed it before the lock was taken.
        _check(target, copying=copying)
    except BaseException:
        lock.release()
        raise
    return lock


def _check(target: Path, *, copying: bool) -> None:
    """Raise ``DirectoryError`` if no log can begin or be continued here, or if a copy can't be made here."""
    found = MetadataDirectory(target, target / METADATA_PARTITION)
    if (target / UNFINISHED_COPY).exists():
        if not copying:
            reason = "holds an unfinished copy: repeat the command with --from, or remove the directory"
            raise DirectoryError(target, reason)
    elif found.meta_file.exists():
        if copying:
            raise DirectoryError(target, "already holds a log; omit --from to continue it")
    elif found.holds_records:
        reason = "is missing, so the log's owner is unknown: restore it, or copy the log with --from"
        raise DirectoryError(found.meta_file, reason)
    elif target.exists():
        in_the_way = sorted(child.name for child in target.iterdir() if child.name not in _NOT_IN_THE_WAY)
        if in_the_way:
            reason = f"is neither empty nor a metadata directory: it holds {in_the_way[0]}, and no meta.properties"
            raise DirectoryError(target, reason)
