"""Reads the metadata of a running cluster over the wire, as an observer does.

live = read_cluster("127.0.0.1:9093")
live.loaded.image, live.runs(9990)
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import trio

from kafkaproto.client import (
    AdminError,
    ClientConfig,
)
from kafkaproto.client.committed_batches import MAX_STALLS, StalledReadError, read_committed
from kafkaproto.client.connection import Connection
from kafkaproto.client.controller_lookup import ControllerLookup
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum_info import RUNNING_MS, QuorumInfo
from kafkaproto.client.router import report_retries
from kafkaproto.messages import QuorumStateData
from kafkaproto.messages.quorum_state_data import Voter
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.batch import RecordBatch
from kafkaproto.records.errors import BatchError
from kafkaproto.records.snapshot import SnapshotId
from kafkaproto.records.state_files import MetaProperties
from kafkaproto.sets import SchemaSet
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import LoadError
from mockcontroller.storage.record_copy import RecordCopy
from mockcontroller.storage.replay import LoadResult, Progress, Replay, pause_gc
from mockcontroller.storage.unknown_records import UnknownRecords

# Released names.
RUNS_MS = RUNNING_MS
TRIES = MAX_STALLS


@dataclass(frozen=True, slots=True)
class LiveCluster:
    """What was read.

    ``directory`` says what the leader's own directory would say beside the log. Its path is the address that was given,
    since errors name that. ``quorum`` is ``None`` if DESCRIBE permission is missing.
    """

    directory: MetadataDirectory
    loaded: LoadResult
    quorum: QuorumInfo | None
    leader_address: Address | None = None
    discovery: Discovery | None = field(default=None, compare=False, repr=False)
    """For further connections to the same cluster. It has none open."""

    def runs(self, controller_id: int) -> bool:
        """Whether the process of that controller runs. It counts what the leader knew when the read began."""
        assert self.quorum is not None, "the quorum was not described"
        return controller_id == self.quorum.leader_id or self.quorum.is_fetching(controller_id)


def read_cluster(
    bootstrap: str,
    *,
    brokers: bool = False,
    codec: SchemaSet | None = None,
    config: ClientConfig | None = None,
    report: Callable[[Progress], None] | None = None,
    say: Callable[[str], object] = lambda _: None,
    unknown: UnknownRecords | None = None,
) -> LiveCluster:
    """Read everything from the leader, which any of the ``bootstrap`` addresses reports.

    These are controllers, or ``brokers``, which know the controllers. ``say`` gets the reason for each retry.
    This blocks, and must not be called in a trio run. Raises ``ClientError`` if the cluster can't be read, and
    ``LoadError`` if a record can't be replayed.
    """
    config = config or ClientConfig()
    on_retry = report_retries(say, config)
    consumer = ImageConsumer(Path(bootstrap), codec or SchemaSet.bundled(), report, unknown)

    async def read() -> LiveCluster:
        if brokers:
            async with ControllerLookup(bootstrap_servers=bootstrap, config=config, on_retry=on_retry) as lookup:
                observer = await lookup.make_observer()
        else:
            observer = MetadataObserver(bootstrap, config=config, on_retry=on_retry)
        async with observer:
            return await _read(observer, consumer)

    with pause_gc():
        return trio.run(read)


async def _read(observer: MetadataObserver, consumer: ImageConsumer) -> LiveCluster:
    # The id comes first, so that the next leader can be verified if this one fails during the read.
    cluster_id = await observer.cluster_id()
    quorum = await describe_quorum_if_permitted(observer)
    loaded = await consumer.catch_up(observer)
    leader_address = await find_leader_address(observer)
    state = QuorumStateData(leader_id=observer.leader_id, leader_epoch=loaded.epoch)
    if quorum is not None:
        state.current_voters = [Voter(voter_id=voter.replica_id) for voter in quorum.voters]
    meta = None if cluster_id is None else MetaProperties(cluster_id, observer.leader_id)
    directory = MetadataDirectory(consumer.where, consumer.where, meta, state)
    return LiveCluster(directory, loaded, quorum, leader_address, observer.discovery)


async def find_leader_address(observer: MetadataObserver) -> Address:
    """The address at which the observer reaches the leader."""
    return await observer.ask_leader(_get_address)


async def _get_address(connection: Connection, deadline: float) -> Address:
    return connection.address


async def describe_quorum_if_permitted(observer: MetadataObserver) -> QuorumInfo | None:
    try:
        return await observer.describe_metadata_quorum()
    except AdminError as error:
        if error.api == "DescribeQuorum" and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
            return None
        raise


class ImageConsumer:
    """Replays committed batches into a metadata image. Errors name ``where``."""

    def __init__(
        self,
        where: Path,
        codec: SchemaSet,
        report: Callable[[Progress], None] | None,
        unknown: UnknownRecords | None,
        copy: RecordCopy | None = None,
    ) -> None:
        self._copy = copy
        self.where = where
        self._codec = codec
        self._report = report
        self._unknown = unknown
        self.reset()

    async def catch_up(self, observer: MetadataObserver) -> LoadResult:
        """Replay what has been committed since the last call. Raises ``ClientError`` or ``LoadError``."""
        try:
            await read_committed(observer, self, self.replay.end_offset, self.replay.epoch)
        except (BatchError, StalledReadError) as error:
            raise LoadError(self.where, str(error)) from None
        return self.replay.loaded()

    def reset(self) -> None:
        self.replay = Replay(self.where, self._codec, Progress(0), self._report, self._unknown, self._copy)

    def begin_snapshot(self, snapshot: SnapshotId) -> None:
        self.replay.begin_snapshot(snapshot, self.where / snapshot.file_name)

    def apply_snapshot_batch(self, batch: RecordBatch, position: int, snapshot_size: int) -> None:
        self.replay.progress.total_bytes = snapshot_size
        self.replay.take_of_snapshot(batch, position)

    def end_snapshot(self) -> None:
        self.replay.end_snapshot()

    def apply_batch(self, batch: RecordBatch, high_watermark: int) -> None:
        self.replay.take(batch)
        # The size of the log is unknown. It is estimated as if all records had the same size.
        progress = self.replay.progress
        progress.total_bytes = progress.bytes * high_watermark // self.replay.end_offset
