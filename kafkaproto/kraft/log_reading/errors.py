"""Errors about a metadata directory. Each message is one line that names the file or directory."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Self

from kafkaproto.records.errors import FileError, LogError


class DirectoryError(Exception):
    """The directory is unusable. ``path`` is the offending file or directory."""

    def __init__(self, path: Path, reason: str) -> None:
        self.path = path
        self.reason = reason
        super().__init__(f"{path}: {reason}")

    @classmethod
    def of(cls, error: FileError) -> Self:
        """Convert the error of a single file."""
        return cls(error.file, _strip_file_name(error))


class LoadError(DirectoryError):
    """The log or a snapshot cannot be replayed. ``offset`` locates the invalid record, if a single one is the cause."""

    def __init__(self, path: Path, reason: str, offset: int | None = None) -> None:
        self.offset = offset
        if offset is not None:
            reason = f"the record at offset {offset}: {reason}"
        super().__init__(path, reason)


class DamagedLogError(LoadError):
    """A segment is broken at byte ``position``, in a way that no crash causes. There may be whole records after it."""

    def __init__(self, error: LogError) -> None:
        self.position = error.position
        super().__init__(error.file, f"{_strip_file_name(error)}; a crash cannot cause this damage")


def _strip_file_name(error: FileError) -> str:
    return str(error).removeprefix(f"{error.file}:").strip()


def os_reason(error: OSError) -> str:
    """Return the system's message for an error, with the file name if the error has one."""
    message = os.strerror(error.errno) if error.errno else str(error)
    if error.filename:
        return f"{message} ({error.filename})"
    return message
