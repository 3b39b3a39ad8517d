"""Exceptions for invalid record batches, logs and state files.

All of them derive from ``KafkaProtoError``. Offsets count bytes from the start of the given data or file.
"""

from __future__ import annotations

from pathlib import Path

from kafkaproto.errors import DecodeError, KafkaProtoError, Location


class BatchError(DecodeError):
    """An invalid or inconsistent record batch.

    ``path`` names the field, such as ``count`` or ``records[3].value``. Inside compressed records, ``offset`` counts
    from the start of the decompressed records.
    """

    def __init__(self, reason: str, locate: Location, *, message: str = "RecordBatch") -> None:
        super().__init__(reason, locate, message=message)


class BatchCutShortError(BatchError):
    """The data end inside a batch, as at the end of a log after a crash, or at the end of a fetch response."""


class ChecksumError(BatchError):
    """The checksum computed from a batch differs from the checksum in its header."""


class MagicError(BatchError):
    """The message format is not 2.

    Kafka used formats 0 and 1 before 0.11, and no longer writes them from 4.0 on (KIP-724).
    """


class DecompressedSizeError(BatchError):
    """The decompressed records would exceed the size limit. No data beyond the limit were kept."""


class FileError(KafkaProtoError):
    """A file has invalid content. ``line`` counts from 1, and is ``None`` if the error is not in a single line."""

    def __init__(self, reason: str, file: Path | str, line: int | None = None) -> None:
        self.reason = reason
        self.file = Path(file)
        self.line = line
        super().__init__(reason, file, line)

    def __str__(self) -> str:
        if self.line is None:
            return f"{self.file}: {self.reason}"
        return f"{self.file}:{self.line}: {self.reason}"


class LogError(FileError):
    """A log or snapshot contains an invalid batch. ``position`` counts bytes from the start of the file."""

    def __init__(self, reason: str, file: Path | str, position: int) -> None:
        self.position = position
        super().__init__(reason, file)
        # Pickling and copying call the constructor with ``args``.
        self.args = (reason, file, position)

    def __str__(self) -> str:
        return f"{self.file}: at byte {self.position}: {self.reason}"
