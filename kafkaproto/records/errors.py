"""The errors about batches, logs and the files beside them.

Each is a ``KafkaProtoError``. Offsets count bytes from the start of the data or file that was given.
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
    """The data end inside the batch. A crash leaves this at the end of a log, and a fetch at the end of a response."""


class ChecksumError(BatchError):
    """The batch is not the one that was written, since its CRC-32C differs."""


class MagicError(BatchError):
    """The message format is not 2. Kafka before 0.11 had older ones, which 4.0 and later no longer write (KIP-724)."""


class DecompressedSizeError(BatchError):
    """The compressed records would take more than the limit. Nothing beyond the limit was kept."""


class FileError(KafkaProtoError):
    """A file is not what it should be. ``line`` counts from 1, and is ``None`` if the error is not in a single line."""

    def __init__(self, reason: str, file: Path | str, line: int | None = None) -> None:
        self.reason, self.file, self.line = reason, Path(file), line
        super().__init__(reason, file, line)

    def __str__(self) -> str:
        return f"{self.file}{f':{self.line}' if self.line is not None else ''}: {self.reason}"


class LogError(FileError):
    """A batch of a log or snapshot is broken. ``position`` counts bytes from the start of the file."""

    def __init__(self, reason: str, file: Path | str, position: int) -> None:
        self.position = position
        super().__init__(reason, file)
        self.args = (reason, file, position)

    def __str__(self) -> str:
        return f"{self.file}: at byte {self.position}: {self.reason}"
