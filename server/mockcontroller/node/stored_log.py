"""Opens the store that ``--data-dir``, ``--from`` or ``--from-controller`` names."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.log_reading.progress import progress_text
from kafkaproto.protocol.addresses import parse_addresses
from kafkaproto.tools.status_line import StatusLine
from mockcontroller.options.table import get_or_default
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.snapshot_generator import SnapshotLimits
from mockcontroller.storage.startup import open_store

if TYPE_CHECKING:
    from kafkaproto.client import ClientConfig
    from mockcontroller.storage.store import Store


def load_store(options: Mapping[str, Any], node_options: Mapping[str, Any], *, keeps_scram_keys: bool) -> Store:
    """Open the store. On a terminal, a line shows the progress of a long load.

    ``keeps_scram_keys`` is as in `StorageOptions`.
    """
    source = options.get("from_controller") or options.get("from_") or options.get("data_dir")
    line = StatusLine()
    progress = line.follow(partial(progress_text, f"loading {source}"))

    def erase_line(_record: logging.LogRecord) -> bool:
        line.erase()
        return True

    storage_logger = logging.getLogger("mockcontroller.storage")
    storage_logger.addFilter(erase_line)
    try:
        storage_options = _build_storage_options(options, keeps_scram_keys=keeps_scram_keys)
        return open_store(node_options, storage_options, seed=options.get("seed"), report=progress)
    finally:
        storage_logger.removeFilter(erase_line)
        line.erase()


def _build_storage_options(options: Mapping[str, Any], *, keeps_scram_keys: bool) -> StorageOptions:
    def get_path(name: str) -> Path | None:
        return Path(options[name]) if name in options else None

    if {"from_", "from_controller"} <= options.keys():
        raise OptionError("--from-controller cannot be used with --from")
    client = None
    if "from_controller" in options:
        try:
            parse_addresses(options["from_controller"])
        except ValueError as error:
            raise OptionError(f"--from-controller: {error}") from None
        client = _read_client_config(options)

    return StorageOptions(
        data_dir=get_path("data_dir"),
        source=get_path("from_"),
        controllers=options.get("from_controller"),
        segment_bytes=get_or_default(options, "metadata_log_segment_bytes"),
        snapshots=SnapshotLimits(
            bytes_between=get_or_default(options, "metadata_log_max_record_bytes_between_snapshots"),
            interval_ms=get_or_default(options, "metadata_log_max_snapshot_interval_ms"),
            retention_bytes=get_or_default(options, "metadata_max_retention_bytes"),
        ),
        schemas=get_path("schemas"),
        client=client,
        keeps_scram_keys=keeps_scram_keys,
    )


def _read_client_config(options: Mapping[str, Any]) -> ClientConfig:
    """Read the settings for the connections of ``--from-controller``."""
    from kafkaproto.client import ClientConfig, ConfigError
    from kafkaproto.tools.runner import read_config

    config = ClientConfig()
    if "command_config" in options:
        try:
            config = read_config(str(options["command_config"]), "mock-controller")
        except ConfigError as error:
            raise OptionError(f"--command-config: {error}") from None
    try:
        return replace(
            config, connect_to=options.get("connect_to", ()), expect_cluster_id=options.get("expect_cluster_id")
        )
    except ConfigError as error:
        raise OptionError(f"--connect-to: {error.reason}") from None
    except TypeError:
        raise OptionError("--connect-to: expected ADVERTISED=LOCAL, both as HOST:PORT") from None
