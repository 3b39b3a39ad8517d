"""Reads the metadata log of a running cluster over the wire, as an observer of the quorum does (KIP-595, KIP-630).

    async with MetadataObserver(bootstrap_controllers="127.0.0.1:9093") as observer:
        found = await observer.fetch(offset=0, last_epoch=0)

The requests carry no replica id, so the quorum doesn't list this observer. All calls go to the current leader.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from typing import Any, TypeVar

from kafkaproto.client.connection import Connection, check
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError, NotReadyError, ProtocolError
from kafkaproto.client.quorum import QuorumAdmin
from kafkaproto.client.raft_fetch import check_log_permission, get_partition, send_fetch
from kafkaproto.constants import METADATA_TOPIC
from kafkaproto.messages import (
    FetchSnapshotRequest,
    FetchSnapshotResponse,
)
from kafkaproto.messages.fetch_snapshot_request import PartitionSnapshot, TopicSnapshot
from kafkaproto.messages.fetch_snapshot_request import SnapshotId as WantedSnapshot
from kafkaproto.protocol.addresses import Address
from kafkaproto.records.snapshot import SnapshotId

T = TypeVar("T")

FETCH_BYTES = 8 * 1024 * 1024
"""The maximum response size. A larger batch is still returned whole."""
_WAIT_MS = 500
"""How long the leader waits if it has nothing new."""


@dataclass(frozen=True, slots=True)
class Fetched:
    """The leader's log from an offset on.

    The last batch in ``records`` may be truncated. Offsets from ``high_watermark`` on are uncommitted. With a
    ``snapshot`` there are no records, and reading must restart from it.
    """

    records: bytes
    high_watermark: int
    snapshot: SnapshotId | None = None


class SnapshotGoneError(ClientError):
    """The snapshot was replaced, or the leader changed."""

    def __init__(self, snapshot: SnapshotId, address: Address) -> None:
        self.snapshot, self.address = snapshot, address
        super().__init__(snapshot, address)

    def __str__(self) -> str:
        return f"{self.address} no longer serves the snapshot {self.snapshot.file_name}"


class MetadataObserver(QuorumAdmin):
    """An admin client that reads the log of controllers. Its other calls go to the leader too."""

    _FINDS_LEADER_BY_FETCH = True

    def __init__(self, bootstrap_controllers: str | Iterable[str], **options: Any) -> None:
        super().__init__(bootstrap_controllers=bootstrap_controllers, **options)

    @property
    def discovery(self) -> Discovery:
        """For connections to the cluster's other nodes."""
        return self._discovery

    @property
    def leader_id(self) -> int:
        """The last known leader, or -1."""
        return self._discovery.book.leader_id

    @leader_id.setter
    def leader_id(self, leader_id: int) -> None:
        self._discovery.book.leader_id = leader_id

    async def ask_leader(self, ask: Callable[[Connection, float], Awaitable[T]]) -> T:
        """Call ``ask`` with a connection to the leader and the deadline, and retry like any other call."""

        async def attempt(deadline: float) -> T:
            return await ask(await self._for_writing(deadline), deadline)

        return await self._call(attempt)

    async def cluster_id(self) -> str | None:
        """The cluster's id. ``None`` below metadata.version 3.7-IV0 or without ALTER, unless it is known otherwise."""
        await self.ask_leader(self._discovery.learn_from)
        return self._discovery.identity.cluster_id

    async def fetch(self, offset: int, last_epoch: int) -> Fetched:
        """What follows in the log after ``offset``, where the last batch before it was written in ``last_epoch``.

        The error can be CLUSTER_AUTHORIZATION_FAILED.
        """

        async def attempt(deadline: float) -> Fetched:
            connection = await self._for_writing(deadline)
            response = await send_fetch(
                connection,
                deadline,
                epoch=self._leader.epoch,
                offset=offset,
                last_epoch=last_epoch,
                max_wait_ms=_WAIT_MS,
                max_bytes=FETCH_BYTES,
            )
            found = get_partition(response, connection)
            check("Fetch", found.error_code, None, connection)
            if found.diverging_epoch.epoch >= 0:
                raise ProtocolError(connection.address, f"its log diverges before offset {offset}")
            snapshot = SnapshotId(found.snapshot_id.end_offset, found.snapshot_id.epoch)
            if snapshot.end_offset < 0 and found.high_watermark < 0:
                raise NotReadyError(connection.address, "the new leader has no high watermark yet")
            return Fetched(found.records or b"", found.high_watermark, snapshot if snapshot.end_offset >= 0 else None)

        return await self._call(attempt)

    async def fetch_snapshot(self, snapshot: SnapshotId, position: int) -> tuple[bytes, int]:
        """The bytes of a snapshot from ``position`` on, and the size of the whole. Batches may be cut anywhere.

        Raises ``SnapshotGoneError`` if reading must restart with ``fetch``.
        """

        async def attempt(deadline: float) -> tuple[bytes, int]:
            connection = await self._for_writing(deadline)
            wanted = PartitionSnapshot(
                current_leader_epoch=self._leader.epoch,
                snapshot_id=WantedSnapshot(end_offset=snapshot.end_offset, epoch=snapshot.epoch),
                position=position,
            )
            request = FetchSnapshotRequest(
                max_bytes=FETCH_BYTES, topics=[TopicSnapshot(name=METADATA_TOPIC, partitions=[wanted])]
            )
            response = await connection.request(request, FetchSnapshotResponse, deadline)
            check_log_permission("FetchSnapshot", response.error_code, connection)
            found = [partition for topic in response.topics for partition in topic.partitions]
            # Real controllers return UNKNOWN_SERVER_ERROR for every cause.
            if response.error_code or not found or found[0].error_code or not found[0].unaligned_records:
                raise SnapshotGoneError(snapshot, connection.address)
            return found[0].unaligned_records, found[0].size

        return await self._call(attempt)
