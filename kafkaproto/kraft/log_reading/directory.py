"""Finds the files of a metadata directory, and reads the small ones. Kafka's own files are never changed here.

A *log directory* holds ``meta.properties`` and the *partition* directory ``__cluster_metadata-0``, which has the
segments, snapshots and quorum state. Controllers and brokers have the same files.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.kraft.log_reading.errors import DirectoryError, os_reason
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

if TYPE_CHECKING:
    from kafkaproto.kraft.log_reading.archives import Unpacked

REAL_VOTERS_FILE = "real-voters"
"""The file that lists the remote voters. Only a mock writes it, and real nodes ignore it."""

# Only a mock writes these files, so their errors belong in its log.
logger = logging.getLogger("mockcontroller.storage")


@dataclass(frozen=True, slots=True)
class MetadataDirectory:
    """The paths of a node's metadata, and the contents of its small state files."""

    root: Path
    """The log directory."""
    partition: Path
    """The directory of the segments and snapshots."""
    meta: MetaProperties | None = None
    """The contents of ``meta.properties``, or ``None`` if the file is missing."""
    quorum_state: QuorumStateData | None = None
    """The contents of ``quorum-state``, or ``None`` if the file is missing or empty."""
    unpacked: Unpacked | None = None
    """Set if ``root`` is an archive or a snapshot. ``partition`` is then temporary."""

    def describe(self, text: str) -> str:
        """Replace temporary paths in a message by the path that the user gave."""
        return text if self.unpacked is None else self.unpacked.describe(text)

    @property
    def meta_file(self) -> Path:
        """The path of ``meta.properties``, which may not exist."""
        return self.root / META_PROPERTIES_FILE

    @property
    def bootstrap_file(self) -> Path:
        """The path at which ``bootstrap.checkpoint`` can be read, if it exists."""
        root = self.root if self.unpacked is None else self.unpacked.root
        return root / BOOTSTRAP_SNAPSHOT

    @classmethod
    def find(cls, path: Path) -> MetadataDirectory:
        """Open a log directory, its parent, an archive of either, its metadata partition, or a snapshot.

        Raises ``DirectoryError`` if there is none, if there is more than one, or if a file can't be read.
        """
        try:
            if path.is_file():
                return cls._unpack(path)
            root, partition = _locate(path)
            return cls._read(root, partition)
        except OSError as error:
            raise DirectoryError(path, f"can't be read: {os_reason(error)}") from None

    @classmethod
    def _unpack(cls, path: Path) -> MetadataDirectory:
        from kafkaproto.kraft.log_reading.archives import Unpacked

        unpacked = Unpacked(path)
        try:
            return replace(cls._read(unpacked.root, unpacked.partition), root=path, unpacked=unpacked)
        except DirectoryError as error:
            unpacked.remove()
            raise DirectoryError(path / error.path.name, error.reason) from None

    @classmethod
    def of(cls, root: Path) -> MetadataDirectory:
        """Open the log directory at exactly this path. Its files need not exist yet.

        Raises ``DirectoryError`` if a file can't be read.
        """
        try:
            return cls._read(root, root / METADATA_PARTITION)
        except OSError as error:
            raise DirectoryError(root, f"can't be read: {os_reason(error)}") from None

    @classmethod
    def _read(cls, root: Path, partition: Path) -> MetadataDirectory:
        meta_file = root / META_PROPERTIES_FILE
        state_file = partition / QUORUM_STATE_FILE
        meta = None
        state = None
        try:
            if meta_file.exists():
                meta = read_meta_properties(meta_file)
            # The file is empty if there was a crash after it was created, and before it was written.
            if state_file.exists() and state_file.stat().st_size > 0:
                state, _ = read_quorum_state(state_file)
        except FileError as error:
            raise DirectoryError.of(error) from None
        return cls(root, partition, meta, state)

    @property
    def holds_records(self) -> bool:
        """Whether there is a log or a snapshot."""
        return self.partition.is_dir() and bool(snapshots(self.partition) or any(log_segments(self.partition)))

    def leader_epochs(self) -> list[EpochStart]:
        """Read the start of each epoch from the checkpoint file. Raises ``DirectoryError`` if that is invalid."""
        path = self.partition / LEADER_EPOCHS_FILE
        try:
            return read_leader_epochs(path) if path.exists() else []
        except FileError as error:
            raise DirectoryError.of(error) from None

    def real_voters(self) -> list[int]:
        """Read the ids of the remote voters, as `keep_real_voters` wrote them."""
        path = self.root / REAL_VOTERS_FILE
        if not path.exists():
            return []
        return [int(voter_id) for voter_id in path.read_text("ascii").split()]

    def keep_real_voters(self, voter_ids: Iterable[int]) -> None:
        """Persist the ids of the remote voters. A failure is only logged.

        The next start must query them for the leader. The log does not distinguish them from simulated voters.
        """
        path = self.root / REAL_VOTERS_FILE
        text = "".join(f"{voter_id}\n" for voter_id in sorted(voter_ids))
        try:
            write_atomically(path, text.encode())
        except OSError as error:
            logger.error("%s can't be written: %s", path, os_reason(error))  # noqa: TRY400


def _locate(path: Path) -> tuple[Path, Path]:
    """Return the log directory and the partition, given either of them or the log directory's parent."""
    if not path.exists():
        raise DirectoryError(path, "there is no such directory")
    if not path.is_dir():
        raise DirectoryError(path, "is not a directory")
    if (path / METADATA_PARTITION).is_dir():
        return path, path / METADATA_PARTITION
    if path.name == METADATA_PARTITION or snapshots(path) or log_segments(path):
        # The path is resolved first, because the parent of "." is "." again.
        return path.resolve().parent, path

    log_directories = sorted(child for child in path.iterdir() if (child / METADATA_PARTITION).is_dir())
    if len(log_directories) == 1:
        root = log_directories[0]
        return root, root / METADATA_PARTITION
    if log_directories:
        names = ", ".join(map(str, log_directories))
        raise DirectoryError(path, f"holds more than one metadata directory; name one of them: {names}")
    if (path / BOOTSTRAP_SNAPSHOT).exists():
        raise DirectoryError(path, f"was formatted, but no node has run on it: there is no {METADATA_PARTITION}")
    raise DirectoryError(path, f"is not a metadata directory: it has no {METADATA_PARTITION}")
