"""Opens a node's storage as a start does, with seed 1 and without running the node."""

from __future__ import annotations

import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.startup import open_store
from mockcontroller.storage.store import Store
from tests.support.kraft.metadata_directories import CLUSTER_ID


@contextmanager
def using_store(data_dir: Path | None = None, *, source: Path | None = None, **options: object) -> Iterator[Store]:
    """Open the store as a start with ``--data-dir``, ``--from`` and these node options does, then close it."""
    store = open_store(options, StorageOptions(data_dir, source=source), seed=1)
    try:
        yield store
    finally:
        store.close()


def expect_open_error(data_dir: Path | None = None, *, source: Path | None = None, **options: object) -> str:
    """Return the one-line error with which opening the store fails."""
    with pytest.raises((OptionError, DirectoryError)) as raised, using_store(data_dir, source=source, **options):
        pass
    assert "\n" not in str(raised.value)
    return str(raised.value)


def write_identity(root: Path, *, node_id: int, directory_id: uuid.UUID) -> None:
    write_meta_properties(root / "meta.properties", MetaProperties(CLUSTER_ID, node_id, directory_id))
