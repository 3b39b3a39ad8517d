"""Loads a metadata directory, and provides a raw record for logs that tests write by hand."""

from __future__ import annotations

from pathlib import Path

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.log_reading.replay import LoadResult

# A record value starts with its frame version, record type and record version. Type 0x14 is NoOpRecord.
NO_OP = bytes.fromhex("01140000")


def load_directory(root: Path) -> LoadResult:
    return load(MetadataDirectory.find(root))
