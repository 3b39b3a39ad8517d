"""How the files and directories of a log are made.

Only their owner may read them, since a log holds secrets. After a power cut, each file is complete or absent.

On Windows a file inherits its directory's permissions, and directories can't be synced, so a power cut may lose the
newest files. On macOS it may lose the last synced data, which the drive may still hold in its cache.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

UNFINISHED = ".part"
"""The suffix of an incomplete file. Real controllers use it for unfinished snapshots."""


def open_private(path: Path | str, flags: int) -> int:
    """Open a file. A new file is accessible only to its owner.

    ``open`` takes this function as its opener.
    """
    return os.open(path, flags | getattr(os, "O_BINARY", 0), 0o600)


@contextmanager
def open_atomically(path: Path) -> Iterator[BinaryIO]:
    """Write a file that is on the disk after the block.

    Until then, or after an error, there is the old file or none.
    """
    part = path.with_name(f"{path.name}{UNFINISHED}")
    # This always creates a new file, and never follows an existing link of that name.
    part.unlink(missing_ok=True)
    try:
        with open(part, "xb", opener=open_private) as file:
            yield file
            file.flush()
            os.fsync(file.fileno())
        part.replace(path)
    except BaseException:
        with suppress(OSError):
            part.unlink()
        raise
    sync_directory(path.parent)


def write_atomically(path: Path, data: bytes) -> None:
    """Replace a file. Whenever the machine stops, there is the old file or the new one."""
    with open_atomically(path) as file:
        file.write(data)


def make_directory(folder: Path) -> None:
    """Create a directory and its parents. An existing one keeps its permissions."""
    if not folder.exists():
        make_directory(folder.parent)
        folder.mkdir(mode=0o700, exist_ok=True)
        sync_directory(folder.parent)


def sync_directory(folder: Path) -> None:
    """Make sure that the names in a directory are on the disk."""
    if sys.platform == "win32":
        return
    handle = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)
