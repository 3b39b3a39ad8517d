"""The errors of a directory. Each message is one line that names the file or directory."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Self

from kafkaproto.records.errors import FileError, LogError


class DirectoryError(Exception):
    """The directory is unusable. ``path`` is the offending file or directory."""

    def __init__(self, path: Path, reason: str) -> None:
        self.path, self.reason = path, reason
        super().__init__(f"{path}: {reason}")

    @classmethod
    def of(cls, error: FileError) -> Self:
        """The error of a file, as one of the directory."""
        return cls(error.file, _without_file(error))


class LoadError(DirectoryError):
    """The log or a snapshot can't be replayed. ``offset`` is that of the invalid record, if it is a single one."""

    def __init__(self, path: Path, reason: str, offset: int | None = None) -> None:
        self.offset = offset
        super().__init__(path, reason if offset is None else f"the record at offset {offset}: {reason}")


class DamagedLogError(LoadError):
    """A segment is broken at byte ``position``, in a way that no crash causes. There may be whole records after it."""

    def __init__(self, error: LogError) -> None:
        self.position = error.position
        super().__init__(error.file, f"{_without_file(error)}; a crash cannot cause this damage")


def _without_file(error: FileError) -> str:
    return str(error).removeprefix(f"{error.file}:").strip()


def os_reason(error: OSError) -> str:
    """The system's message, with the file if the error names one."""
    words = os.strerror(error.errno) if error.errno else str(error)
    return f"{words} ({error.filename})" if error.filename else words
