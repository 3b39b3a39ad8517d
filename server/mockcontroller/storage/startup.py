"""Opens the metadata log that a node, or several nodes of one quorum, start with.

The log is a copy of another cluster's metadata (``copied_store``), or the content of a data directory
(``directory_store``). Only one process at a time can use a data directory. If the process is killed while it creates
one, the same command can be run again.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from kafkaproto.kraft.log_reading.errors import DirectoryError, os_reason
from kafkaproto.kraft.log_reading.replay import Progress
from mockcontroller.storage.copied_store import open_copy
from mockcontroller.storage.directory_store import open_data_directory
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.store import Store
from mockcontroller.storage.store_builder import StoreBuilder


def open_store(
    given: Mapping[str, Any],
    options: StorageOptions,
    *,
    seed: int | None = None,
    report: Callable[[Progress], None] | None = None,
) -> Store:
    """Lock and load the directory, and create what is missing. The caller must close the store.

    ``given`` has the node options that the user set. Raises `OptionError` if options contradict each other or the
    directory, and `DirectoryError` if a directory cannot be used.
    """
    builder = StoreBuilder(given, options, seed=seed, report=report)
    try:
        if options.source is not None or options.controllers is not None:
            return open_copy(builder)
        assert options.data_dir is not None
        return open_data_directory(builder, options.data_dir)
    except OSError as error:
        builder.release_lock()
        directory = options.data_dir or options.source or Path()
        raise DirectoryError(directory, f"can't be used: {os_reason(error)}") from None
    except BaseException:
        builder.release_lock()
        raise
