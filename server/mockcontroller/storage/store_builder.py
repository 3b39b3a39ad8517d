"""The steps of opening a store that a copy and a data directory have in common."""

from __future__ import annotations

import logging
import random
import uuid
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from kafkaproto.common.constants import METADATA_PARTITION, METADATA_TOPIC_ID
from kafkaproto.common.uuids import random_uuid, uuid_to_text
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DamagedLogError, DirectoryError
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.log_reading.replay import LoadResult, Progress
from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.log import InMemoryLog
from kafkaproto.kraft.metadata.quorum import ReplicaKey
from kafkaproto.records.files import make_directory, sync_directory
from kafkaproto.records.state_files import (
    META_PROPERTIES_FILE,
    PARTITION_METADATA_FILE,
    EpochStart,
    MetaProperties,
    write_meta_properties,
    write_partition_metadata,
)
from kafkaproto.sets import SchemaSet
from mockcontroller.options.node import NodeConfig
from mockcontroller.replication.snapshots import InitialImage
from mockcontroller.state.raft import Raft
from mockcontroller.storage.data_directory import lock_data_directory
from mockcontroller.storage.disk_log import DiskLog
from mockcontroller.storage.effective_options import EffectiveOptions
from mockcontroller.storage.lock import DirectoryLock
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.recovery import cut_command
from mockcontroller.storage.store import Store

logger = logging.getLogger("mockcontroller.storage")


class StoreBuilder:
    """Holds the options and the directory lock while a store is opened, and assembles the store.

    The lock passes to the store. If opening fails, the caller must call `release_lock`.
    """

    def __init__(
        self,
        node_options: Mapping[str, Any],
        options: StorageOptions,
        *,
        seed: int | None,
        report: Callable[[Progress], None] | None,
    ) -> None:
        self.node_options = {name: value for name, value in node_options.items() if value is not None and value != []}
        """The node options that the user set, and those that the directory determines."""
        self.options = options
        self.report = report
        self.lock: DirectoryLock | None = None
        overlays = ["static-configs"] if node_options.get("static_configs") else []
        self.codec = SchemaSet.bundled(*overlays)
        # The node draws the directory ids of other voters from the plain seed. Its own must not be one of them.
        storage_seed = None if seed is None else f"{seed}/storage"
        self.random = random.Random(storage_seed)

    def acquire_lock(self, data_dir: Path, *, copying: bool) -> None:
        """Lock the data directory against other processes."""
        self.lock = lock_data_directory(data_dir, copying=copying)

    def release_lock(self) -> None:
        """Release the data directory, if it was locked."""
        if self.lock is not None:
            self.lock.release()

    def load(self, directory: MetadataDirectory, unknown_records: UnknownRecords | None = None) -> LoadResult:
        """Load a directory. If its log is damaged, the error explains how to continue without the rest."""
        try:
            return load(directory, codec=self.codec, report=self.report, unknown=unknown_records)
        except DamagedLogError as error:
            if self.options.source is None:
                remedy = f"keep a copy of the directory, and run: {cut_command(error)}"
            else:
                remedy = "start with a copy of the directory as --data-dir, which prints the command"
            reason = f"{error.reason}. To continue without the rest of the log, {remedy}"
            raise DirectoryError(error.path, reason) from None

    def ensure_cluster_id(self, config: NodeConfig) -> NodeConfig:
        """Return the config with a random cluster id, unless it has one."""
        if config.cluster_id:
            return config
        return config._replace(cluster_id=uuid_to_text(random_uuid(self.random)))

    def write_meta(self, root: Path, config: NodeConfig, directory_id: uuid.UUID | None = None) -> MetaProperties:
        """Write ``meta.properties``, with a random directory id unless one is passed."""
        assert config.cluster_id is not None
        meta = MetaProperties(config.cluster_id, config.node_id, directory_id or random_uuid(self.random))
        write_meta_properties(root / META_PROPERTIES_FILE, meta)
        return meta

    def open_disk_log(
        self,
        partition: Path,
        config: NodeConfig,
        loaded: LoadResult,
        *,
        start_offset: int,
        checkpointed_epochs: Sequence[EpochStart] = (),
    ) -> DiskLog:
        """Open the log that continues after the loaded records."""
        log = DiskLog(
            partition,
            start_offset=start_offset,
            end_offset=loaded.end_offset,
            kraft_version=loaded.image.quorum.kraft_version,
            static_voters=config.voters,
            epochs=_merge_epochs(checkpointed_epochs, loaded),
            segment_bytes=self.options.segment_bytes,
            codec=self.codec,
        )
        # The log of a copy begins empty, after a snapshot that contains everything loaded.
        log.bytes_since_snapshot = 0 if start_offset == loaded.end_offset else loaded.log_bytes
        return log

    def build(
        self,
        config: NodeConfig,
        effective: EffectiveOptions,
        loaded: LoadResult,
        log: InMemoryLog,
        meta: MetaProperties | None = None,
        *,
        committed_image: Image | None = None,
    ) -> Store:
        """Return the store for loaded records. ``meta`` is this node's ``meta.properties``, if the log is on disk.

        With ``committed_image``, the records after that image are the uncommitted tail.
        """
        image = loaded.image if committed_image is None else committed_image
        epoch = loaded.epoch
        voted_for = None
        # The node may have seen a later epoch than its last record has, and must not vote twice in it.
        quorum_state = effective.directory.quorum_state
        if quorum_state is not None:
            epoch = max(epoch, quorum_state.leader_epoch)
            if quorum_state.voted_id >= 0 and quorum_state.leader_epoch >= loaded.epoch:
                voted_for = ReplicaKey(quorum_state.voted_id, quorum_state.voted_directory_id)

        snapshots: Path | InitialImage
        if isinstance(log, DiskLog):
            snapshots = log.partition
        else:
            snapshots = InitialImage(loaded.image, loaded.epoch, loaded.timestamp)

        raft = Raft(
            log,
            epoch=epoch,
            voted_for=voted_for,
            high_watermark=image.end_offset,
            image=image,
            directories=list_voter_directories(loaded) | list_own_directory(meta),
            snapshots=snapshots,
        )
        raft.acknowledged_end = loaded.end_offset
        if self.options.data_dir is not None:
            raft.persist_remote_voters = MetadataDirectory.of(self.options.data_dir).keep_real_voters
        return Store(config, raft, limits=self.options.snapshots, lock=self.lock, settled=effective)


def create_partition(root: Path) -> Path:
    """Create the metadata partition's directory durably, and return its path."""
    partition = root / METADATA_PARTITION
    make_directory(partition)
    write_partition_metadata(partition / PARTITION_METADATA_FILE, METADATA_TOPIC_ID)
    sync_directory(root)
    return partition


def list_voter_directories(loaded: LoadResult) -> dict[int, uuid.UUID]:
    """Return the directory id of each voter that the log records, by node id."""
    return {voter.voter_id: voter.directory_id for voter in loaded.image.quorum.recorded_voters}


def list_own_directory(meta: MetaProperties | None) -> dict[int, uuid.UUID]:
    """Return this node's directory id by its node id, or nothing if it has none."""
    if meta is None or meta.directory_id is None:
        return {}
    return {meta.node_id: meta.directory_id}


def log_load_result(action: str, loaded: LoadResult, directory: MetadataDirectory) -> None:
    """Log what was loaded and how fast, and warn about a torn tail that was dropped."""
    progress = loaded.progress
    snapshot = f"snapshot to {loaded.snapshot.end_offset}, " if loaded.snapshot else ""
    logger.info(
        "%s: %slog to offset %d, epoch %d; %s records in %.1f s (%s a second)",
        directory.describe(action),
        snapshot,
        loaded.end_offset,
        loaded.epoch,
        f"{progress.records:,}",
        progress.seconds,
        f"{progress.records_per_second:,.0f}",
    )
    if loaded.dropped is not None:
        logger.warning("%s", directory.describe(str(loaded.dropped)))


def _merge_epochs(checkpointed_epochs: Iterable[EpochStart], loaded: LoadResult) -> list[EpochStart]:
    """Return the start of each epoch, from the checkpoint file where it has one, and else from the loaded batches."""
    starts = {start.epoch: start for start in loaded.epochs}
    starts |= {start.epoch: start for start in checkpointed_epochs if start.offset < loaded.end_offset}
    return [starts[epoch] for epoch in sorted(starts)]
