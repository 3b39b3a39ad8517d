"""The options that decide where the metadata log comes from and how it is stored."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from mockcontroller.options.table import default_of
from mockcontroller.storage.snapshot_generator import SnapshotLimits

if TYPE_CHECKING:
    from kafkaproto.client import ClientConfig


@dataclass(frozen=True, slots=True)
class StorageOptions:
    """The storage options of a mock, parsed."""

    data_dir: Path | None = None
    """``--data-dir``: the directory of the log on disk."""
    source: Path | None = None
    """``--from``: the directory or archive to copy."""
    controllers: str | None = None
    """``--from-controller``: the addresses of the running cluster to copy."""
    segment_bytes: int = default_of("metadata_log_segment_bytes")
    """``metadata.log.segment.bytes``."""
    snapshots: SnapshotLimits = field(default_factory=SnapshotLimits)
    schemas: Path | None = None
    """``--schemas``: the definitions of a fork's records in the copied log."""
    client: ClientConfig | None = None
    """The settings for connections to ``controllers``."""
    keeps_scram_keys: bool = False
    """Whether a copy may have its source's SCRAM keys, which is safe only if every listener authenticates."""
