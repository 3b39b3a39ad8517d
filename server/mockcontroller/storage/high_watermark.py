"""The file that tells the next start which records of the log are committed.

A real node stores no high watermark, and shows no metadata until it has heard from a leader. The mock shows its state
without a leader too, so it must know where the uncommitted tail begins. Kafka ignores the file.

The file is overwritten in place and never synced. It only hides the tail until a leader has committed that, so a
missing or unreadable file means that the whole log is shown.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path

from kafkaproto.records.files import open_private

HIGH_WATERMARK_FILE = "high-watermark"


class HighWatermarkFile:
    """Writes the high watermark into a log directory, together with the epoch of the leader that knows it."""

    def __init__(self, root: Path) -> None:
        self._path = root / HIGH_WATERMARK_FILE
        self._descriptor: int | None = None

    def write(self, offset: int, epoch: int) -> None:
        """Overwrite the file. A failure is ignored, since the flush of the log reports a disk that fails."""
        with contextlib.suppress(OSError):
            if self._descriptor is None:
                self._descriptor = open_private(self._path, os.O_WRONLY | os.O_CREAT)
            os.lseek(self._descriptor, 0, os.SEEK_SET)
            # The line has a fixed length, so that one write replaces all of it.
            os.write(self._descriptor, f"{offset:020} {epoch:010}\n".encode())

    def close(self) -> None:
        """Close the file. This may be called more than once."""
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None


def read_high_watermark(root: Path, last_epoch: int) -> int | None:
    """Return the stored high watermark of a log whose last record has ``last_epoch``, or ``None`` if it is unknown."""
    try:
        offset, epoch = map(int, (root / HIGH_WATERMARK_FILE).read_bytes().split())
    except (OSError, ValueError):
        return None
    # A later epoch is that of a node which does not update the file, such as a real one.
    return offset if last_epoch <= epoch else None
