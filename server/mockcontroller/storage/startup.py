"""Opens the metadata log that a node, or several of one quorum, start with.

* With ``--data-dir``, the log is in that directory. A log that is there is continued, and otherwise a new one begins.
* With ``--from`` or ``--from-controller``, another cluster's metadata is copied. The copy is in memory, or in a new
  directory if there is a ``--data-dir`` too. It has no addresses of the other cluster's nodes, so that neither the mock
  nor a client of it connects to them.

Only one process at a time can use a data directory. The directory that is copied from isn't changed. A data directory
that is rejected stays as it is, except for its lock file. If the process is killed while it makes a new directory, the
same command can be run again.
"""

from __future__ import annotations

import logging
import random
import uuid
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kafkaproto.constants import METADATA_PARTITION, METADATA_TOPIC_ID
from kafkaproto.errors import SchemaError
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
from kafkaproto.uuids import random_uuid, uuid_to_text
from mockcontroller.metadata.features import FinalizedFeatures
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.log import InMemoryLog
from mockcontroller.metadata.snapshot import write_snapshot
from mockcontroller.options.node import NodeConfig
from mockcontroller.options.table import OptionError, default_of, flag
from mockcontroller.replication.snapshots import InitialImage
from mockcontroller.state.raft import Raft
from mockcontroller.storage.data_directory import UNFINISHED_COPY, lock_data_directory
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.disk_log import DiskLog
from mockcontroller.storage.effective_options import FIRST_START_OPTIONS, EffectiveOptions
from mockcontroller.storage.errors import DamagedLogError, DirectoryError, os_reason
from mockcontroller.storage.loader import formatted_level, load
from mockcontroller.storage.lock import DirectoryLock
from mockcontroller.storage.recovery import align, cut_command, remove_leftovers
from mockcontroller.storage.replay import LoadResult, Progress
from mockcontroller.storage.snapshot_generator import SnapshotLimits
from mockcontroller.storage.store import Store
from mockcontroller.storage.unknown_records import UnknownRecords

if TYPE_CHECKING:
    from kafkaproto.client import ClientConfig

logger = logging.getLogger("mockcontroller.storage")


@dataclass(frozen=True, slots=True)
class StorageOptions:
    """``data_dir`` is ``--data-dir``, ``source`` is ``--from``, ``controllers`` is ``--from-controller``, and
    ``segment_bytes`` is metadata.log.segment.bytes.
    """

    data_dir: Path | None = None
    source: Path | None = None
    controllers: str | None = None
    segment_bytes: int = default_of("metadata_log_segment_bytes")
    snapshots: SnapshotLimits = field(default_factory=SnapshotLimits)
    schemas: Path | None = None
    client: ClientConfig | None = None


def open_store(
    given: Mapping[str, Any],
    options: StorageOptions,
    *,
    seed: int | None = None,
    report: Callable[[Progress], None] | None = None,
) -> Store:
    """Lock and load the directory, and make what is missing. The caller has to close the store.

    ``given`` has the options of the node that the user gave. Raises ``OptionError`` if options contradict each other or
    the directory, and ``DirectoryError`` if a directory can't be used.
    """
    # The node draws the ids of other voters' directories from the plain seed. Its own must not be one of them.
    source = random.Random(None if seed is None else f"{seed}/storage")
    opening = _Opening(given, options, source, report)
    try:
        if options.source is not None or options.controllers is not None:
            return opening.copy()
        assert options.data_dir is not None
        return opening.go_on(options.data_dir)
    except OSError as error:
        opening.give_up()
        directory = options.data_dir or options.source
        raise DirectoryError(directory or Path(), f"can't be used: {os_reason(error)}") from None
    except BaseException:
        opening.give_up()
        raise


class _Opening:
    def __init__(
        self,
        given: Mapping[str, Any],
        options: StorageOptions,
        source: random.Random,
        report: Callable[[Progress], None] | None,
    ) -> None:
        self._given = {name: value for name, value in given.items() if value is not None and value != []}
        self._options = options
        self._random = source
        self._report = report
        self._lock: DirectoryLock | None = None
        self._unknown: UnknownRecords | None = None
        self._codec = SchemaSet.bundled(*(("static-configs",) if given.get("static_configs") else ()))

    def give_up(self) -> None:
        if self._lock is not None:
            self._lock.release()

    # -- A copy of another cluster's metadata

    def copy(self) -> Store:
        target = self._options.data_dir
        for option in FIRST_START_OPTIONS:
            # Voters may be given, since the log doesn't have those of a static quorum.
            if option in self._given and option != "voters":
                raise self._given_by_copy(option)
        try:
            self._unknown = UnknownRecords(SchemaSet.from_path(path) if (path := self._options.schemas) else None)
        except SchemaError as error:
            raise OptionError(f"--schemas: {error}") from None
        source, loaded = self._copied_cluster() if self._options.source is None else self._copied_directory()
        for line in self._unknown.lines():
            logger.warning("%s", line)
        if loaded.end_offset == 0:
            raise DirectoryError(source.root, "was formatted, but no node has run on it: its log is empty")
        if loaded.image.in_transaction:
            logger.info("the log of %s ends inside a transaction, whose leader is gone: it is aborted", source.root)
            loaded.image.abort_transaction()
        loaded.image.leave_addresses_out()
        facts = EffectiveOptions.of(source, loaded)
        for option in facts.unheard(self._given):
            raise self._given_by_copy(option)
        config = facts.config(self._given)
        if facts.lacks(config.node_id) and config.voters == facts.voters:
            logger.info("node %d takes the place of the voters %s", config.node_id, ", ".join(map(str, facts.voters)))
            facts = facts.led_by(config.node_id, random_uuid(self._random))
            config = facts.config(self._given)
        if config.cluster_id is None:
            config = self._named(config)
            option = "--cluster-id" if self._options.controllers is None else "--expect-cluster-id"
            if source.meta is None:
                message = "%s does not reveal its cluster id, so %s was generated; set the real one with %s"
            else:
                message, option = "%s has an empty cluster id, so %s was generated; set another with %s", "--cluster-id"
            logger.warning(message, self._options.source or source.root, config.cluster_id, option)
        facts.check_voter(config)
        _reported(f"copied {source.partition}, which is left as it is", loaded, source)
        if target is None:
            return self._store(config, facts, loaded, InMemoryLog(loaded.end_offset, loaded.epoch), {})
        return self._copy_into(target, config, facts, loaded)

    def _given_by_copy(self, option: str) -> OptionError:
        copying = flag("from_controller" if self._options.source is None else "from_")
        return OptionError(f"{flag(option)}: with {copying}, the copied log determines this")

    def _copied_directory(self) -> tuple[MetadataDirectory, LoadResult]:
        assert self._options.source is not None
        source = MetadataDirectory.find(self._options.source)
        try:
            if self._options.data_dir is not None:
                self._take_target(source, self._options.data_dir)
            return source, self._load(source)
        except DirectoryError as error:
            if source.unpacked is None:
                raise
            raise DirectoryError(Path(source.describe(str(error.path))), source.describe(error.reason)) from None
        finally:
            if source.unpacked is not None:
                source.unpacked.remove()

    def _copied_cluster(self) -> tuple[MetadataDirectory, LoadResult]:
        # Imported only here, because the client takes time to import.
        from mockcontroller.storage.remote_log import read_cluster

        assert self._options.controllers is not None
        if self._options.data_dir is not None:
            self._lock = lock_data_directory(self._options.data_dir, copying=True)
        live = read_cluster(
            self._options.controllers,
            config=self._options.client,
            codec=self._codec,
            report=self._report,
            say=logger.warning,
            unknown=self._unknown,
        )
        if live.directory.meta is None:
            logger.warning(
                "the copy from %s is unverified: the controllers return no cluster id; pass --expect-cluster-id",
                live.leader_address,
            )
        return live.directory, live.loaded

    def _take_target(self, source: MetadataDirectory, target: Path) -> None:
        inside = {source.root.resolve(), source.partition.resolve()}
        if target.resolve() in inside or inside & set(target.resolve().parents):
            raise OptionError(f"--data-dir {target}: must not be inside the directory that --from copies")
        self._lock = lock_data_directory(target, copying=True)

    def _copy_into(self, target: Path, config: NodeConfig, facts: EffectiveOptions, loaded: LoadResult) -> Store:
        voters = {voter.voter_id: voter.directory_id for voter in loaded.image.quorum.recorded_voters}
        own = facts.directory.meta
        same_node = own is not None and own.node_id == config.node_id
        directory_id = voters.get(config.node_id) or (own.directory_id if own is not None and same_node else None)
        unfinished = target / UNFINISHED_COPY
        if unfinished.exists():
            for path in (target / METADATA_PARTITION).glob("*"):
                path.unlink()
        unfinished.touch(0o600)
        partition = self._make_partition(target)
        write_snapshot(partition, loaded.image, epoch=loaded.epoch, timestamp=loaded.timestamp, codec=self._codec)
        meta = self._write_meta(target, config, directory_id)
        log = self._disk_log(partition, config, loaded, loaded.end_offset)
        unfinished.unlink()
        sync_directory(target)
        return self._store(config, facts, loaded, log, _own(meta))

    # -- A data directory alone

    def go_on(self, target: Path) -> Store:
        self._lock = lock_data_directory(target, copying=False)
        found = MetadataDirectory.of(target)
        if found.holds_records:
            return self._continue(found)
        self._check_ids(found)
        self._heed_format(found)
        config = NodeConfig.of(**self._given)
        meta = found.meta
        if meta is not None:
            config = config._replace(cluster_id=meta.cluster_id)
        config = self._named(config)
        meta = self._complete(found, config)
        partition = self._make_partition(target)
        log = DiskLog(
            partition, start_offset=0, end_offset=0, kraft_version=int(config.dynamic),
            static_voters=config.voters, segment_bytes=self._options.segment_bytes, codec=self._codec,
        )  # fmt: skip
        logger.info("new log in %s", partition)
        raft = Raft(log, directories=_own(meta), snapshots=partition)
        raft.keep_real = found.keep_real_voters
        return Store(config, raft, limits=self._options.snapshots, lock=self._lock)

    def _continue(self, found: MetadataDirectory) -> Store:
        self._check_ids(found)
        epochs = found.leader_epochs()
        loaded = self._load(found)
        if loaded.image.features.epoch < 0:
            self._heed_format(found, loaded.image)
        facts = EffectiveOptions.of(found, loaded)
        config = self._named(facts.config(self._given))
        real = found.real_voters()
        if not real:
            # Otherwise one of them may lead, and this node reports it.
            facts.check_voter(config)
        _check_directory_id(found, loaded)
        # All checks come before this line, and all changes to the directory after it.
        meta = self._complete(found, config)
        start = align(found, loaded)
        remove_leftovers(found)
        _reported(f"continuing {found.partition}", loaded, found)
        unheard = [f"--{name.replace('_', '-')}" for name in facts.unheard(self._given)]
        if unheard and facts.level is not None:
            logger.info("%s: ignored, since it applies only to a new log", ", ".join(unheard))
        if not (found.partition / PARTITION_METADATA_FILE).exists():
            write_partition_metadata(found.partition / PARTITION_METADATA_FILE, METADATA_TOPIC_ID)
        log = self._disk_log(found.partition, config, loaded, start, epochs)
        store = self._store(config, facts, loaded, log, _own(meta))
        store.raft.real |= set(real)
        return store

    def _heed_format(self, found: MetadataDirectory, image: Image | None = None) -> None:
        """Use the metadata.version that the directory was formatted with, since no node has finalized one in the log.

        From 4.3 on it is in a snapshot before the log. A node writes it into the log at its first start, and never
        reads that snapshot again. So it is removed from ``image`` here.
        """
        level = formatted_level(found)
        if image is not None and image.features.metadata_version is not None:
            level = image.features.metadata_version
            image.features = FinalizedFeatures()
        if level is not None:
            self._given.setdefault("metadata_version", level)

    def _check_ids(self, found: MetadataDirectory) -> None:
        if found.meta is None:
            return
        if not found.meta.cluster_id:
            raise DirectoryError(found.meta_file, "cluster.id is empty, and a mock needs one; start a copy with --from")
        for option, name, value in (
            ("node_id", "node.id", str(found.meta.node_id)),
            ("cluster_id", "cluster.id", found.meta.cluster_id),
        ):
            requested = self._given.get(option)
            if requested is not None and str(requested).strip() != value:
                raise OptionError(f"--{option.replace('_', '-')} {requested}: {found.meta_file} says {name}={value}")
        self._given["node_id"] = found.meta.node_id

    # -- Steps that both have

    def _load(self, directory: MetadataDirectory) -> LoadResult:
        """Load the directory. If its log is damaged, the error explains how to continue without the rest."""
        try:
            return load(directory, codec=self._codec, report=self._report, unknown=self._unknown)
        except DamagedLogError as error:
            if self._options.source is None:
                way_on = f"keep a copy of the directory, and run: {cut_command(error)}"
            else:
                way_on = "start with a copy of the directory as --data-dir, which prints the command"
            raise DirectoryError(
                error.path, f"{error.reason}. To continue without the rest of the log, {way_on}"
            ) from None

    def _named(self, config: NodeConfig) -> NodeConfig:
        """Draw a cluster id if there is none yet."""
        return config._replace(cluster_id=config.cluster_id or uuid_to_text(random_uuid(self._random)))

    def _complete(self, found: MetadataDirectory, config: NodeConfig) -> MetaProperties:
        """The contents of ``meta.properties``, which is written first if it or its directory id is missing."""
        if found.meta is not None and found.meta.directory_id is not None:
            return found.meta
        return self._write_meta(found.root, config, None)

    def _write_meta(self, root: Path, config: NodeConfig, directory_id: uuid.UUID | None) -> MetaProperties:
        assert config.cluster_id is not None
        meta = MetaProperties(config.cluster_id, config.node_id, directory_id or random_uuid(self._random))
        write_meta_properties(root / META_PROPERTIES_FILE, meta)
        return meta

    def _make_partition(self, root: Path) -> Path:
        partition = root / METADATA_PARTITION
        make_directory(partition)
        write_partition_metadata(partition / PARTITION_METADATA_FILE, METADATA_TOPIC_ID)
        sync_directory(root)
        return partition

    def _disk_log(
        self,
        partition: Path,
        config: NodeConfig,
        loaded: LoadResult,
        start_offset: int,
        epochs: Sequence[EpochStart] = (),
    ) -> DiskLog:
        log = DiskLog(
            partition,
            start_offset=start_offset,
            end_offset=loaded.end_offset,
            kraft_version=loaded.image.quorum.kraft_version,
            static_voters=config.voters,
            epochs=_whole(epochs, loaded),
            segment_bytes=self._options.segment_bytes,
            codec=self._codec,
        )
        log.bytes_since_snapshot = 0 if start_offset == loaded.end_offset else loaded.log_bytes
        return log

    def _store(
        self,
        config: NodeConfig,
        facts: EffectiveOptions,
        loaded: LoadResult,
        log: InMemoryLog,
        own: Mapping[int, uuid.UUID],
    ) -> Store:
        voted = facts.directory.quorum_state
        directories = {voter.voter_id: voter.directory_id for voter in loaded.image.quorum.recorded_voters}
        copied = InitialImage(loaded.image, loaded.epoch, loaded.timestamp)
        voted_for = None
        if voted is not None and voted.voted_id >= 0 and voted.leader_epoch >= loaded.epoch:
            voted_for = voted.voted_id, voted.voted_directory_id
        raft = Raft(
            log,
            epoch=max(loaded.epoch, 0 if voted is None else voted.leader_epoch),
            voted_for=voted_for,
            high_watermark=loaded.end_offset,
            image=loaded.image,
            directories={**directories, **own},
            snapshots=log.partition if isinstance(log, DiskLog) else copied,
        )
        if self._options.data_dir is not None:
            raft.keep_real = MetadataDirectory.of(self._options.data_dir).keep_real_voters
        return Store(config, raft, limits=self._options.snapshots, lock=self._lock, settled=facts)


def _whole(epochs: Iterable[EpochStart], loaded: LoadResult) -> list[EpochStart]:
    """The start of each epoch: from the checkpoint file, completed by the loaded batches."""
    begins = {epoch.epoch: epoch for epoch in loaded.epochs}
    begins |= {epoch.epoch: epoch for epoch in epochs if epoch.offset < loaded.end_offset}
    return [begins[epoch] for epoch in sorted(begins)]


def _own(meta: MetaProperties) -> dict[int, uuid.UUID]:
    return {} if meta.directory_id is None else {meta.node_id: meta.directory_id}


def _check_directory_id(found: MetadataDirectory, loaded: LoadResult) -> None:
    """Raise ``DirectoryError`` if the log has another directory id for this node."""
    assert found.meta is not None, "no log is gone on with without it"
    own = found.meta.directory_id
    for voter in loaded.image.quorum.recorded_voters:
        if voter.voter_id == found.meta.node_id and voter.directory_id != own:
            given = "no directory.id" if own is None else f"directory.id={uuid_to_text(own)}"
            raise DirectoryError(
                found.meta_file,
                f"has {given}, but the voter {voter.voter_id} in the log has {uuid_to_text(voter.directory_id)}: this "
                "is a different directory of that node",
            )


def _reported(what: str, loaded: LoadResult, directory: MetadataDirectory) -> None:
    progress = loaded.progress
    snapshot = f"snapshot to {loaded.snapshot.end_offset}, " if loaded.snapshot else ""
    logger.info(
        "%s: %slog to offset %d, epoch %d; %s records in %.1f s (%s a second)",
        directory.describe(what), snapshot, loaded.end_offset, loaded.epoch, f"{progress.records:,}", progress.seconds,
        f"{progress.records_per_second:,.0f}",
    )  # fmt: skip
    if loaded.dropped is not None:
        logger.warning("%s", directory.describe(str(loaded.dropped)))
