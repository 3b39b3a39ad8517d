"""Opens a store with a copy of another cluster's metadata (``--from`` or ``--from-controller``).

The copy is in memory, or in a new directory with ``--data-dir``. It has no addresses of the other cluster's nodes, so
that neither the mock nor its clients connect to them, and none of its secrets. The source is never changed.
"""

from __future__ import annotations

import logging
import uuid
from pathlib import Path

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.common.uuids import random_uuid
from kafkaproto.errors import SchemaError
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.kraft.log_reading.replay import LoadResult
from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords
from kafkaproto.kraft.metadata.log import InMemoryLog
from kafkaproto.kraft.metadata.snapshot import write_snapshot
from kafkaproto.records.files import sync_directory
from kafkaproto.sets import SchemaSet
from mockcontroller.options.node import NodeConfig
from mockcontroller.options.table import flag
from mockcontroller.storage.copied_secrets import has_scram_keys, replace_secrets
from mockcontroller.storage.data_directory import KEPT_SCRAM_KEYS, UNFINISHED_COPY
from mockcontroller.storage.effective_options import FIRST_START_OPTIONS, EffectiveOptions
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.store import Store
from mockcontroller.storage.store_builder import StoreBuilder, create_partition, list_voter_directories, log_load_result

logger = logging.getLogger("mockcontroller.storage")


def open_copy(builder: StoreBuilder) -> Store:
    """Copy the metadata that the builder's options name, and return the store that begins with it."""
    options = builder.options
    for option in FIRST_START_OPTIONS:
        # Voters may be set, since the log does not record those of a static quorum.
        if option in builder.node_options and option != "voters":
            raise _build_conflict_error(option, options)

    source, load_result = _load_source(builder)
    effective = EffectiveOptions.of(source, load_result)
    ignored_options = effective.list_ignored_options(builder.node_options)
    if ignored_options:
        raise _build_conflict_error(ignored_options[0], options)

    config = effective.build_config(builder.node_options)
    # A node that the cluster does not know becomes its only voter, unless the options name other voters.
    if effective.is_unknown_node(config.node_id) and config.voters == effective.voters:
        logger.info("node %d takes the place of the voters %s", config.node_id, ", ".join(map(str, effective.voters)))
        effective = effective.replace_voters(config.node_id, random_uuid(builder.random))
        config = effective.build_config(builder.node_options)
    if config.cluster_id is None:
        config = builder.ensure_cluster_id(config)
        _warn_about_generated_cluster_id(config, source, options)
    effective.check_voter(config)

    log_load_result(f"copied {source.partition}, which is left as it is", load_result, source)
    if options.data_dir is None:
        return builder.build(config, effective, load_result, InMemoryLog(load_result.end_offset, load_result.epoch))
    return _write_copy(builder, config, effective, load_result, target=options.data_dir)


def _build_conflict_error(option: str, options: StorageOptions) -> OptionError:
    copy_option = "from_controller" if options.source is None else "from_"
    return OptionError(f"{flag(option)}: with {flag(copy_option)}, the copied log determines this")


def _load_source(builder: StoreBuilder) -> tuple[MetadataDirectory, LoadResult]:
    """Load the other cluster's metadata, without its addresses, its secrets and any open transaction."""
    unknown_records = _prepare_unknown_records(builder.options.schemas)
    if builder.options.source is None:
        source, load_result = _load_running_cluster(builder, unknown_records)
    else:
        source = MetadataDirectory.find(builder.options.source)
        load_result = _load_directory(builder, source, unknown_records)
    for line in unknown_records.lines():
        logger.warning("%s", line)

    if load_result.end_offset == 0:
        raise DirectoryError(source.root, "was formatted, but no node has run on it: its log is empty")
    if load_result.image.in_transaction:
        logger.info("the log of %s ends inside a transaction, whose leader is gone: it is aborted", source.root)
        load_result.image.abort_transaction()
    load_result.image.leave_addresses_out()
    replace_secrets(load_result.image, keeps_scram_keys=builder.options.keeps_scram_keys)
    return source, load_result


def _prepare_unknown_records(schemas_path: Path | None) -> UnknownRecords:
    try:
        schemas = SchemaSet.from_path(schemas_path) if schemas_path else None
        return UnknownRecords(schemas)
    except SchemaError as error:
        raise OptionError(f"--schemas: {error}") from None


def _load_directory(builder: StoreBuilder, source: MetadataDirectory, unknown_records: UnknownRecords) -> LoadResult:
    target = builder.options.data_dir
    try:
        if target is not None:
            # This precedes the lock, which would otherwise create a file inside the source.
            _check_target_is_outside(source, target)
            builder.acquire_lock(target, copying=True)
        return builder.load(source, unknown_records)
    except DirectoryError as error:
        if source.unpacked is None:
            raise
        # The error names the archive, not the temporary directory that it was unpacked into.
        raise DirectoryError(Path(source.describe(str(error.path))), source.describe(error.reason)) from None
    finally:
        if source.unpacked is not None:
            source.unpacked.remove()


def _check_target_is_outside(source: MetadataDirectory, target: Path) -> None:
    resolved_target = target.resolve()
    for source_path in (source.root, source.partition):
        if resolved_target.is_relative_to(source_path.resolve()):
            raise OptionError(f"--data-dir {target}: must not be inside the directory that --from copies")


def _load_running_cluster(
    builder: StoreBuilder, unknown_records: UnknownRecords
) -> tuple[MetadataDirectory, LoadResult]:
    # Imported only here, because the client takes time to import.
    from kafkaproto.client.remote_log import read_cluster

    options = builder.options
    assert options.controllers is not None
    if options.data_dir is not None:
        builder.acquire_lock(options.data_dir, copying=True)
    cluster = read_cluster(
        options.controllers,
        config=options.client,
        codec=builder.codec,
        report=builder.report,
        say=logger.warning,
        unknown=unknown_records,
    )
    if cluster.directory.meta is None:
        logger.warning(
            "the copy from %s is unverified: the controllers return no cluster id; pass --expect-cluster-id",
            cluster.leader_address,
        )
    return cluster.directory, cluster.loaded


def _warn_about_generated_cluster_id(config: NodeConfig, source: MetadataDirectory, options: StorageOptions) -> None:
    if source.meta is None:
        message = "%s does not reveal its cluster id, so %s was generated; set the real one with %s"
        option = "--cluster-id" if options.controllers is None else "--expect-cluster-id"
    else:
        message = "%s has an empty cluster id, so %s was generated; set another with %s"
        option = "--cluster-id"
    logger.warning(message, options.source or source.root, config.cluster_id, option)


def _write_copy(
    builder: StoreBuilder, config: NodeConfig, effective: EffectiveOptions, load_result: LoadResult, *, target: Path
) -> Store:
    """Write the copy into a data directory as a snapshot.

    A marker file exists until the copy is complete, so that the same command can be run again after a kill.
    """
    marker = target / UNFINISHED_COPY
    if marker.exists():
        for leftover in (target / METADATA_PARTITION).glob("*"):
            leftover.unlink()
    marker.touch(mode=0o600)
    if has_scram_keys(load_result.image):
        (target / KEPT_SCRAM_KEYS).touch(mode=0o600)
    else:
        # An unfinished copy may have left the file.
        (target / KEPT_SCRAM_KEYS).unlink(missing_ok=True)

    partition = create_partition(target)
    write_snapshot(
        partition, load_result.image, epoch=load_result.epoch, timestamp=load_result.timestamp, codec=builder.codec
    )
    directory_id = _find_directory_id(config.node_id, effective.directory, load_result)
    meta = builder.write_meta(target, config, directory_id)
    log = builder.open_disk_log(partition, config, load_result, start_offset=load_result.end_offset)

    marker.unlink()
    sync_directory(target)
    return builder.build(config, effective, load_result, log, meta)


def _find_directory_id(node_id: int, source: MetadataDirectory, load_result: LoadResult) -> uuid.UUID | None:
    """Return the directory id that the node has in the copied cluster, since a voter is known by both ids."""
    voter_directories = list_voter_directories(load_result)
    if node_id in voter_directories:
        return voter_directories[node_id]
    if source.meta is not None and source.meta.node_id == node_id:
        return source.meta.directory_id
    return None
