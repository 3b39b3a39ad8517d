"""Reads the metadata of a running cluster over the wire, as an observer does.

Example::

    cluster = read_cluster("127.0.0.1:9093")
    print(cluster.loaded.end_offset, cluster.runs(9990))
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import trio

from kafkaproto.client import AdminError, ClientConfig
from kafkaproto.client.committed_batches import StalledReadError, read_committed
from kafkaproto.client.connection import Connection
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.client.router import report_retries
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import LoadError
from kafkaproto.kraft.log_reading.record_copy import RecordCopy
from kafkaproto.kraft.log_reading.replay import LoadResult, Progress, Replay, pause_gc
from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords
from kafkaproto.messages import QuorumStateData
from kafkaproto.messages.quorum_state_data import Voter
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.batch import RecordBatch
from kafkaproto.records.errors import BatchError
from kafkaproto.records.snapshot import SnapshotId
from kafkaproto.records.state_files import MetaProperties
from kafkaproto.sets import SchemaSet


@dataclass(frozen=True, slots=True)
class LiveCluster:
    """The metadata and the quorum of a running cluster, as they were read from its leader."""

    directory: MetadataDirectory
    """The state files that the leader's directory would have. Its path is the bootstrap address, which errors name."""
    loaded: LoadResult
    quorum: QuorumInfo | None
    """The description of the quorum, or ``None`` without DESCRIBE permission."""
    leader_address: Address | None = None
    discovery: Discovery | None = field(default=None, compare=False, repr=False)
    """Opens further connections to the same cluster. It has no open connection."""


def read_cluster(
    bootstrap: str,
    *,
    codec: SchemaSet | None = None,
    config: ClientConfig | None = None,
    report: Callable[[Progress], None] | None = None,
    say: Callable[[str], object] = lambda _: None,
    unknown: UnknownRecords | None = None,
) -> LiveCluster:
    """Read the committed metadata from the leader, which any of the ``bootstrap`` addresses reports.

    The addresses are those of controllers. ``say`` is called with the reason for each retry. This blocks, and must not
    be called in a trio run. Raises ``ClientError`` if the cluster cannot be read, and ``LoadError`` if a record cannot
    be replayed.
    """
    config = config or ClientConfig()
    on_retry = report_retries(say, config)
    consumer = ImageConsumer(Path(bootstrap), codec or SchemaSet.bundled(), report, unknown)

    async def read() -> LiveCluster:
        async with MetadataObserver(bootstrap, config=config, on_retry=on_retry) as observer:
            return await _read_from_observer(observer, consumer)

    with pause_gc():
        return trio.run(read)


async def _read_from_observer(observer: MetadataObserver, consumer: ImageConsumer) -> LiveCluster:
    # The id comes first, so that the next leader can be verified if this one fails during the read.
    cluster_id = await observer.cluster_id()
    quorum = await describe_quorum_if_permitted(observer)
    load_result = await consumer.catch_up(observer)
    leader_address = await find_leader_address(observer)

    state = QuorumStateData(leader_id=observer.leader_id, leader_epoch=load_result.epoch)
    if quorum is not None:
        state.current_voters = [Voter(voter_id=voter.replica_id) for voter in quorum.voters]
    meta = None if cluster_id is None else MetaProperties(cluster_id, observer.leader_id)
    directory = MetadataDirectory(root=consumer.source, partition=consumer.source, meta=meta, quorum_state=state)
    return LiveCluster(directory, load_result, quorum, leader_address=leader_address, discovery=observer.discovery)


async def find_leader_address(observer: MetadataObserver) -> Address:
    """Return the address at which the observer reaches the leader."""
    return await observer.ask_leader(_get_address)


async def _get_address(connection: Connection, deadline: float) -> Address:
    """Return the connection's address. The signature is the one that ``ask_leader`` requires."""
    return connection.address


async def describe_quorum_if_permitted(observer: MetadataObserver) -> QuorumInfo | None:
    """Describe the metadata quorum, or return ``None`` if the principal lacks the permission."""
    try:
        return await describe_metadata_quorum(observer.router)
    except AdminError as error:
        if error.api == "DescribeQuorum" and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
            return None
        raise


class ImageConsumer:
    """Replays the batches that `read_committed` fetches into a metadata image.

    ``source`` is the path that errors name. `Replay` describes the other arguments.
    """

    def __init__(
        self,
        source: Path,
        codec: SchemaSet,
        report: Callable[[Progress], None] | None,
        unknown: UnknownRecords | None,
        copy: RecordCopy | None = None,
    ) -> None:
        self._copy = copy
        self.source = source
        self._codec = codec
        self._report = report
        self._unknown = unknown
        self.replay = self._create_replay()
        self._is_in_snapshot = False

    async def catch_up(self, observer: MetadataObserver) -> LoadResult:
        """Replay the batches committed since the last call. Raises ``ClientError`` or ``LoadError``."""
        if self._is_in_snapshot:
            # The last call failed within a snapshot, whose offsets are not those of the log.
            self.reset()
        try:
            await read_committed(observer, self, self.replay.end_offset, self.replay.epoch)
        except (BatchError, StalledReadError) as error:
            raise LoadError(self.source, str(error)) from None
        return self.replay.build_result()

    def reset(self) -> None:
        """Discard the image, and start again from an empty one."""
        self._is_in_snapshot = False
        self.replay = self._create_replay()

    def _create_replay(self) -> Replay:
        return Replay(
            self.source,
            self._codec,
            Progress(total_bytes=0),
            report=self._report,
            unknown=self._unknown,
            copy=self._copy,
        )

    def begin_snapshot(self, snapshot: SnapshotId) -> None:
        """Prepare for the batches of a snapshot."""
        self._is_in_snapshot = True
        self.replay.begin_snapshot(snapshot, self.source / snapshot.file_name)

    def apply_snapshot_batch(self, batch: RecordBatch, position: int, snapshot_size: int) -> None:
        """Replay the batch that begins at a byte position of the snapshot."""
        self.replay.progress.total_bytes = snapshot_size
        self.replay.apply_snapshot_batch(batch, position)

    def end_snapshot(self) -> None:
        """Finish the snapshot, and prepare for the batches of the log."""
        self.replay.end_snapshot()
        self._is_in_snapshot = False

    def apply_batch(self, batch: RecordBatch, high_watermark: int) -> None:
        """Replay a batch of the log."""
        self.replay.apply_log_batch(batch)
        # The size of the log is unknown. It is estimated as if all records had the same size.
        progress = self.replay.progress
        progress.total_bytes = progress.bytes * high_watermark // self.replay.end_offset
