"""Loads a metadata directory, and provides a raw record for logs that tests write by hand."""

from __future__ import annotations

from pathlib import Path

from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.loader import load
from mockcontroller.storage.replay import LoadResult

# A record value starts with its frame version, record type and record version. Type 0x14 is NoOpRecord.
NO_OP = bytes.fromhex("01140000")


def load_directory(root: Path) -> LoadResult:
    return load(MetadataDirectory.find(root))
