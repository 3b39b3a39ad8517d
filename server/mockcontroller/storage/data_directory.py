"""Checks and locks a data directory before it is used. A directory that is rejected stays as it is.

While a copy is made, the directory has a marker file. If it has neither that file nor a log, but has
``meta.properties``, it was formatted, or its first start was interrupted. A new log can then begin there.
"""

from __future__ import annotations

from pathlib import Path

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.records.files import UNFINISHED, make_directory
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT
from kafkaproto.records.state_files import META_PROPERTIES_FILE
from mockcontroller.storage.lock import LOCK_FILE, DirectoryLock

UNFINISHED_COPY = "copy-unfinished"
"""The name of the marker file that exists while a copy is being written."""
KEPT_SCRAM_KEYS = "copy-has-scram-keys"
"""The name of the marker file of a copy that has the SCRAM keys of its source."""

_ALLOWED_ENTRIES = frozenset(
    {LOCK_FILE, f"{META_PROPERTIES_FILE}{UNFINISHED}", BOOTSTRAP_SNAPSHOT, METADATA_PARTITION, "lost+found"}
)
"""The entries that a directory may contain and still count as empty."""


def lock_data_directory(target: Path, *, copying: bool) -> DirectoryLock:
    """Lock a data directory, and create it first if it is missing. ``copying`` means that it will receive a copy.

    Raises ``DirectoryError`` if the directory cannot be used, and ``OSError`` if it cannot be created.
    """
    _check_usable(target, copying=copying)
    make_directory(target)
    lock = DirectoryLock(target)
    try:
        # Another process may have changed the directory before the lock was taken.
        _check_usable(target, copying=copying)
    except BaseException:
        lock.release()
        raise
    return lock


def _check_usable(target: Path, *, copying: bool) -> None:
    """Raise ``DirectoryError`` unless the directory can receive a copy, or else can begin or continue a log."""
    directory = MetadataDirectory(root=target, partition=target / METADATA_PARTITION)
    if (target / UNFINISHED_COPY).exists():
        if not copying:
            reason = "holds an unfinished copy: repeat the command with --from, or remove the directory"
            raise DirectoryError(target, reason)
    elif directory.meta_file.exists():
        if copying:
            raise DirectoryError(target, "already holds a log; omit --from to continue it")
    elif directory.holds_records:
        reason = "is missing, so the log's owner is unknown: restore it, or copy the log with --from"
        raise DirectoryError(directory.meta_file, reason)
    elif target.exists():
        foreign_names = sorted(child.name for child in target.iterdir() if child.name not in _ALLOWED_ENTRIES)
        if foreign_names:
            reason = f"is neither empty nor a metadata directory: it holds {foreign_names[0]}, and no meta.properties"
            raise DirectoryError(target, reason)
