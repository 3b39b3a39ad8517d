"""Finds the files of a metadata directory, and reads the small ones. Nothing is changed.

A *log directory* holds ``meta.properties`` and the *partition* directory ``__cluster_metadata-0``, which has the
segments, snapshots and quorum state. Controllers and brokers have the same files.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.messages import QuorumStateData
from kafkaproto.records.errors import FileError
from kafkaproto.records.files import write_atomically
from kafkaproto.records.log import log_segments
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT, snapshots
from kafkaproto.records.state_files import (
    LEADER_EPOCHS_FILE,
    META_PROPERTIES_FILE,
    QUORUM_STATE_FILE,
    EpochStart,
    MetaProperties,
    read_leader_epochs,
    read_meta_properties,
    read_quorum_state,
)
from mockcontroller.storage.errors import DirectoryError, os_reason

if TYPE_CHECKING:
    from mockcontroller.storage.archives import Unpacked

REAL_VOTERS_FILE = "real-voters"
"""Only a mock has it. Real nodes leave it alone."""

logger = logging.getLogger("mockcontroller.storage")


@dataclass(frozen=True, slots=True)
class MetadataDirectory:
    """``root`` is the log directory. ``meta`` and ``quorum_state`` are ``None`` if their files are missing."""

    root: Path
    partition: Path
    meta: MetaProperties | None = None
    quorum_state: QuorumStateData | None = None
    unpacked: Unpacked | None = None
    """Set if ``root`` is an archive or a snapshot. ``partition`` is then temporary."""

    def describe(self, text: str) -> str:
        """Replace temporary paths in a message by the one that the user gave."""
        return text if self.unpacked is None else self.unpacked.describe(text)

    @property
    def meta_file(self) -> Path:
        return self.root / META_PROPERTIES_FILE

    @classmethod
    def find(cls, path: Path) -> MetadataDirectory:
        """Open a log directory, its parent, its metadata partition, an archive of one of these, or a snapshot.

        Raises ``DirectoryError`` if there is none, if there is more than one, or if a file can't be read.
        """
        try:
            return cls._unpack(path) if path.is_file() else cls._read(*_locate(path))
        except OSError as error:
            raise DirectoryError(path, f"can't be read: {os_reason(error)}") from None

    @classmethod
    def _unpack(cls, path: Path) -> MetadataDirectory:
        from mockcontroller.storage.archives import Unpacked

        unpacked = Unpacked(path)
        try:
            return replace(cls._read(unpacked.root, unpacked.partition), root=path, unpacked=unpacked)
        except DirectoryError as error:
            unpacked.remove()
            raise DirectoryError(path / error.path.name, error.reason) from None

    @classmethod
    def of(cls, root: Path) -> MetadataDirectory:
        """The metadata directory at this path. Its files may not exist yet.

        Raises ``DirectoryError`` if a file can't be read.
        """
        try:
            return cls._read(root, root / METADATA_PARTITION)
        except OSError as error:
            raise DirectoryError(root, f"can't be read: {os_reason(error)}") from None

    @classmethod
    def _read(cls, root: Path, partition: Path) -> MetadataDirectory:
        meta_file, state_file = root / META_PROPERTIES_FILE, partition / QUORUM_STATE_FILE
        try:
            meta = read_meta_properties(meta_file) if meta_file.exists() else None
            # The file is empty if there was a crash after it was made, and before it was written.
            state = read_quorum_state(state_file)[0] if state_file.exists() and state_file.stat().st_size else None
        except FileError as error:
            raise DirectoryError.of(error) from None
        return cls(root, partition, meta, state)

    @property
    def holds_records(self) -> bool:
        """Whether there is a log or a snapshot."""
        return self.partition.is_dir() and bool(snapshots(self.partition) or any(log_segments(self.partition)))

    def leader_epochs(self) -> list[EpochStart]:
        """The start of each epoch. Raises ``DirectoryError`` if the checkpoint file cannot be read."""
        path = self.partition / LEADER_EPOCHS_FILE
        try:
            return read_leader_epochs(path) if path.exists() else []
        except FileError as error:
            raise DirectoryError.of(error) from None

    def real_voters(self) -> list[int]:
        """The ids of voters that are real nodes elsewhere, as ``keep_real_voters`` wrote them."""
        path = self.root / REAL_VOTERS_FILE
        return [int(voter_id) for voter_id in path.read_text("ascii").split()] if path.exists() else []

    def keep_real_voters(self, voter_ids: Iterable[int]) -> None:
        """Write down which voters are real.

        The next start must query them for the leader. The log does not distinguish them from simulated voters.
        """
        try:
            write_atomically(
                self.root / REAL_VOTERS_FILE, "".join(f"{voter_id}\n" for voter_id in sorted(voter_ids)).encode()
            )
        except OSError as error:
            logger.error("%s can't be written: %s", self.root / REAL_VOTERS_FILE, os_reason(error))  # noqa: TRY400


def _locate(path: Path) -> tuple[Path, Path]:
    """The log directory and the partition."""
    if not path.exists():
        raise DirectoryError(path, "there is no such directory")
    if not path.is_dir():
        raise DirectoryError(path, "is not a directory")
    if (path / METADATA_PARTITION).is_dir():
        return path, path / METADATA_PARTITION
    if path.name == METADATA_PARTITION or snapshots(path) or log_segments(path):
        return path.resolve().parent, path
    below = sorted(child for child in path.iterdir() if (child / METADATA_PARTITION).is_dir())
    if len(below) == 1:
        return below[0], below[0] / METADATA_PARTITION
    if below:
        names = ", ".join(str(child) for child in below)
        raise DirectoryError(path, f"holds more than one metadata directory; name one of them: {names}")
    if (path / BOOTSTRAP_SNAPSHOT).exists():
        raise DirectoryError(path, f"was formatted, but no node has run on it: there is no {METADATA_PARTITION}")
    raise DirectoryError(path, f"is not a metadata directory: it has no {METADATA_PARTITION}")
