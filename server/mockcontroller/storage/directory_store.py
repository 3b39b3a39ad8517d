"""Opens the store in a ``--data-dir``: continues the log that is there, or begins a new one.

A directory that is rejected stays as it is, except for its lock file.
"""

from __future__ import annotations

import logging
import shlex
from pathlib import Path

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import METADATA_TOPIC_ID
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.kraft.log_reading.loader import formatted_level, load
from kafkaproto.kraft.log_reading.replay import LoadResult
from kafkaproto.kraft.metadata.features import FinalizedFeatures
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.records.state_files import PARTITION_METADATA_FILE, MetaProperties, write_partition_metadata
from mockcontroller.options.node import NodeConfig
from mockcontroller.options.table import flag
from mockcontroller.state.raft import Raft
from mockcontroller.storage.data_directory import KEPT_SCRAM_KEYS
from mockcontroller.storage.disk_log import DiskLog
from mockcontroller.storage.effective_options import EffectiveOptions
from mockcontroller.storage.high_watermark import read_high_watermark
from mockcontroller.storage.recovery import align, remove_leftovers
from mockcontroller.storage.store import Store
from mockcontroller.storage.store_builder import (
    StoreBuilder,
    create_partition,
    list_own_directory,
    list_voter_directories,
    log_load_result,
)

logger = logging.getLogger("mockcontroller.storage")


def open_data_directory(builder: StoreBuilder, path: Path) -> Store:
    """Lock a data directory, and return the store for its log."""
    builder.acquire_lock(path, copying=False)
    if (path / KEPT_SCRAM_KEYS).exists() and not builder.options.keeps_scram_keys:
        raise DirectoryError(
            path,
            "has the SCRAM keys of a copied cluster, which any client could fetch: require SASL or a client "
            "certificate on every listener, or copy it with --from, which then replaces the keys",
        )
    directory = MetadataDirectory.of(path)
    _adopt_ids(builder, directory)
    if directory.holds_records:
        return _continue_log(builder, directory)
    return _begin_log(builder, directory, path)


def _begin_log(builder: StoreBuilder, directory: MetadataDirectory, path: Path) -> Store:
    _adopt_formatted_version(builder, directory)
    config = NodeConfig.of(**builder.node_options)
    if directory.meta is not None:
        config = config._replace(cluster_id=directory.meta.cluster_id)
    config = builder.ensure_cluster_id(config)

    meta = _ensure_meta(builder, directory, config)
    partition = create_partition(path)
    log = DiskLog(
        partition,
        start_offset=0,
        end_offset=0,
        kraft_version=int(config.dynamic),
        static_voters=config.voters,
        segment_bytes=builder.options.segment_bytes,
        codec=builder.codec,
    )
    logger.info("new log in %s", partition)
    raft = Raft(log, directories=list_own_directory(meta), snapshots=partition)
    raft.persist_remote_voters = directory.keep_real_voters
    return Store(config, raft, limits=builder.options.snapshots, lock=builder.lock)


def _continue_log(builder: StoreBuilder, directory: MetadataDirectory) -> Store:
    checkpointed_epochs = directory.leader_epochs()
    load_result = builder.load(directory)
    has_finalized_features = load_result.image.features.epoch >= 0
    if not has_finalized_features:
        _adopt_formatted_version(builder, directory, load_result.image)
    effective = EffectiveOptions.of(directory, load_result)
    config = builder.ensure_cluster_id(effective.build_config(builder.node_options))
    remote_voter_ids = directory.real_voters()
    # With remote voters this node need not be a voter: one may lead, and this node reports it.
    if not remote_voter_ids:
        _check_role(directory, effective, config)
    _check_directory_id(directory, load_result)
    # Simulated voters acknowledge the whole log at once, so only without them can its tail stay uncommitted.
    committed_image = None
    if remote_voter_ids or not config.absent_voters_up:
        committed_image = _load_committed_image(builder, directory, load_result)

    # All checks come before this line, and all changes to the directory after it.
    meta = _ensure_meta(builder, directory, config)
    start_offset = align(directory, load_result)
    remove_leftovers(directory)
    log_load_result(f"continuing {directory.partition}", load_result, directory)
    ignored_flags = [flag(option) for option in effective.list_ignored_options(builder.node_options)]
    if ignored_flags and effective.level is not None:
        logger.info("%s: ignored, since it applies only to a new log", ", ".join(ignored_flags))
    partition_metadata = directory.partition / PARTITION_METADATA_FILE
    if not partition_metadata.exists():
        write_partition_metadata(partition_metadata, METADATA_TOPIC_ID)

    log = builder.open_disk_log(
        directory.partition, config, load_result, start_offset=start_offset, checkpointed_epochs=checkpointed_epochs
    )
    store = builder.build(config, effective, load_result, log, meta, committed_image=committed_image)
    store.raft.remote_voter_ids |= set(remote_voter_ids)
    return store


def _check_role(directory: MetadataDirectory, effective: EffectiveOptions, config: NodeConfig) -> None:
    """Raise `OptionError` unless the directory's owner can run: as a voter, or as an observer of a dynamic quorum."""
    if config.node_id in config.voters:
        return
    if config.voters != effective.voters:
        effective.check_voter(config)

    problem = f"node {config.node_id} is not one of the voters {', '.join(map(str, config.voters))}"
    remedy = f"to run a voter on a copy of its metadata, use --from {shlex.quote(str(directory.root))}"
    if not effective.dynamic or config.node_id not in effective.image.registrations:
        raise OptionError(f"--data-dir {directory.root}: {problem}, so it can't lead; {remedy}")
    logger.warning("%s, so it starts as an observer and accepts no writes; %s", problem, remedy)


def _load_committed_image(builder: StoreBuilder, directory: MetadataDirectory, loaded: LoadResult) -> Image | None:
    """Return the image at the stored high watermark, or ``None`` if the whole log counts as committed."""
    high_watermark = read_high_watermark(directory.root, loaded.epoch)
    if high_watermark is None or high_watermark >= loaded.end_offset:
        return None
    image = load(directory, codec=builder.codec, report=builder.report, end_offset=high_watermark).image
    # A node needs a metadata.version, so the records that begin a log always count.
    return image if image.features.epoch >= 0 else None


def _adopt_ids(builder: StoreBuilder, directory: MetadataDirectory) -> None:
    """Use the node id of ``meta.properties``, after checking that no option contradicts that file."""
    meta = directory.meta
    if meta is None:
        return
    if not meta.cluster_id:
        raise DirectoryError(directory.meta_file, "cluster.id is empty, and a mock needs one; start a copy with --from")
    _check_option_matches(builder, directory, option="node_id", key="node.id", stored_value=str(meta.node_id))
    _check_option_matches(builder, directory, option="cluster_id", key="cluster.id", stored_value=meta.cluster_id)
    builder.node_options["node_id"] = meta.node_id


def _check_option_matches(
    builder: StoreBuilder, directory: MetadataDirectory, *, option: str, key: str, stored_value: str
) -> None:
    """Raise `OptionError` if an option is set to another value than its key in ``meta.properties`` has."""
    requested = builder.node_options.get(option)
    if requested is not None and str(requested).strip() != stored_value:
        remedy = "; to run another node on a copy of its metadata, use --from" if option == "node_id" else ""
        raise OptionError(f"{flag(option)} {requested}: {directory.meta_file} says {key}={stored_value}{remedy}")


def _adopt_formatted_version(builder: StoreBuilder, directory: MetadataDirectory, image: Image | None = None) -> None:
    """Use the metadata.version that the directory was formatted with, since no node has finalized one in the log.

    From 4.3 on, that version is in a snapshot before the log. A node writes it into the log at its first start, and
    never reads that snapshot again. So it is removed from ``image`` here.
    """
    level = formatted_level(directory)
    if image is not None and image.features.metadata_version is not None:
        level = image.features.metadata_version
        image.features = FinalizedFeatures()
    if level is not None:
        builder.node_options.setdefault("metadata_version", level)


def _ensure_meta(builder: StoreBuilder, directory: MetadataDirectory, config: NodeConfig) -> MetaProperties:
    """Return the contents of ``meta.properties``, which is written first if it or its directory id is missing."""
    if directory.meta is not None and directory.meta.directory_id is not None:
        return directory.meta
    return builder.write_meta(directory.root, config)


def _check_directory_id(directory: MetadataDirectory, load_result: LoadResult) -> None:
    """Raise `DirectoryError` if the log has another directory id for this node."""
    meta = directory.meta
    assert meta is not None, "a log without meta.properties is rejected earlier"
    recorded_id = list_voter_directories(load_result).get(meta.node_id)
    if recorded_id is None or recorded_id == meta.directory_id:
        return
    stored = "no directory.id" if meta.directory_id is None else f"directory.id={uuid_to_text(meta.directory_id)}"
    raise DirectoryError(
        directory.meta_file,
        f"has {stored}, but the voter {meta.node_id} in the log has {uuid_to_text(recorded_id)}: this "
        "is a different directory of that node",
    )
