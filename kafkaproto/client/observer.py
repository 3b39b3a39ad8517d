"""Reads the metadata log of a running cluster over the wire, as an observer of the quorum does (KIP-595, KIP-630).

    async with MetadataObserver(bootstrap_controllers="127.0.0.1:9093") as observer:
        fetched = await observer.fetch(offset=0, last_epoch=0)

The requests carry no replica id, so the quorum doesn't list this observer. All calls go to the current leader.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from typing import Any, Self, TypeVar

from kafkaproto.client.connection import Connection, check
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError, NotReadyError, ProtocolError
from kafkaproto.client.raft_fetch import check_log_permission, get_partition, send_fetch
from kafkaproto.client.router import RequestRouter
from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.messages import FetchSnapshotRequest, FetchSnapshotResponse
from kafkaproto.messages.fetch_snapshot_request import PartitionSnapshot, TopicSnapshot
from kafkaproto.messages.fetch_snapshot_request import SnapshotId as WireSnapshotId
from kafkaproto.protocol.addresses import Address
from kafkaproto.records.snapshot import SnapshotId

T = TypeVar("T")

FETCH_BYTES = 8 * 1024 * 1024
"""The maximum response size. A larger batch is still returned whole."""
_WAIT_MS = 500
"""How long the leader may delay its response if it has no new records."""


@dataclass(frozen=True, slots=True)
class Fetched:
    """The result of a fetch: the leader's log from the requested offset on.

    The last batch in ``records`` may be truncated. Offsets from ``high_watermark`` on are uncommitted. With a
    ``snapshot`` there are no records, and reading must restart from it.
    """

    records: bytes
    high_watermark: int
    snapshot: SnapshotId | None = None
    log_start_offset: int = -1


class SnapshotGoneError(ClientError):
    """The leader no longer serves a snapshot, because the snapshot was replaced or the leader changed."""

    def __init__(self, snapshot: SnapshotId, address: Address) -> None:
        self.snapshot = snapshot
        self.address = address
        super().__init__(snapshot, address)

    def __str__(self) -> str:
        return f"{self.address} no longer serves the snapshot {self.snapshot.file_name}"


class MetadataObserver:
    """Reads the metadata log from the leader. It takes the arguments of `RequestRouter`."""

    def __init__(self, bootstrap_controllers: str | Iterable[str], **options: Any) -> None:
        self.router = RequestRouter(bootstrap_controllers=bootstrap_controllers, finds_leader_by_fetch=True, **options)
        """The router for other calls to the same leader."""

    async def __aenter__(self) -> Self:
        await self.router.__aenter__()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.router.__aexit__()

    @property
    def discovery(self) -> Discovery:
        """The client's `Discovery`, for connecting to the cluster's other nodes."""
        return self.router.discovery

    @property
    def leader_id(self) -> int:
        """The id of the last known leader, or -1."""
        return self.router.discovery.book.leader_id

    async def ask_leader(self, ask: Callable[[Connection, float], Awaitable[T]]) -> T:
        """Call ``ask`` with a connection to the leader and the deadline, and retry like any other call."""

        async def attempt(deadline: float) -> T:
            connection = await self.router.connect_for_writing(deadline)
            return await ask(connection, deadline)

        return await self.router.call_with_retries(attempt)

    async def cluster_id(self) -> str | None:
        """Return the cluster's id, or ``None`` if it is not known and the leader does not reveal it.

        The leader does not reveal it below metadata.version 3.7-IV0, or without ALTER permission.
        """
        await self.ask_leader(self.router.discovery.learn_from)
        return self.router.discovery.identity.cluster_id

    async def fetch(self, offset: int, last_epoch: int) -> Fetched:
        """Fetch the log from ``offset`` on.

        ``last_epoch`` is the leader epoch of the batch before that offset. The error can be
        CLUSTER_AUTHORIZATION_FAILED.
        """

        async def attempt(deadline: float) -> Fetched:
            connection = await self.router.connect_for_writing(deadline)
            response = await send_fetch(
                connection,
                deadline,
                epoch=self.router.leader.epoch,
                offset=offset,
                last_epoch=last_epoch,
                max_wait_ms=_WAIT_MS,
                max_bytes=FETCH_BYTES,
            )

            partition = get_partition(response, connection)
            check("Fetch", partition.error_code, message=None, connection=connection)
            if partition.diverging_epoch.epoch >= 0:
                raise ProtocolError(connection.address, f"its log diverges before offset {offset}")

            snapshot = None
            if partition.snapshot_id.end_offset >= 0:
                snapshot = SnapshotId(partition.snapshot_id.end_offset, partition.snapshot_id.epoch)
            elif partition.high_watermark < 0:
                raise NotReadyError(connection.address, "the new leader has no high watermark yet")
            return Fetched(partition.records or b"", partition.high_watermark, snapshot, partition.log_start_offset)

        return await self.router.call_with_retries(attempt)

    async def fetch_snapshot(self, snapshot: SnapshotId, position: int) -> tuple[bytes, int]:
        """Return a chunk of a snapshot from byte ``position`` on, and the size of the whole snapshot.

        The chunk may end inside a batch. Raises ``SnapshotGoneError`` if reading must restart with ``fetch``.
        """

        async def attempt(deadline: float) -> tuple[bytes, int]:
            connection = await self.router.connect_for_writing(deadline)
            requested_partition = PartitionSnapshot(
                current_leader_epoch=self.router.leader.epoch,
                snapshot_id=WireSnapshotId(end_offset=snapshot.end_offset, epoch=snapshot.epoch),
                position=position,
            )
            request = FetchSnapshotRequest(
                max_bytes=FETCH_BYTES, topics=[TopicSnapshot(name=METADATA_TOPIC, partitions=[requested_partition])]
            )
            response = await connection.read(request, FetchSnapshotResponse, deadline)
            check_log_permission("FetchSnapshot", response.error_code, connection)

            partitions = []
            for topic in response.topics:
                partitions.extend(topic.partitions)
            # Real controllers return UNKNOWN_SERVER_ERROR for every cause, so any failure restarts the read.
            if response.error_code or not partitions:
                raise SnapshotGoneError(snapshot, connection.address)
            partition = partitions[0]
            if partition.error_code or not partition.unaligned_records:
                raise SnapshotGoneError(snapshot, connection.address)
            return partition.unaligned_records, partition.size

        return await self.router.call_with_retries(attempt)
