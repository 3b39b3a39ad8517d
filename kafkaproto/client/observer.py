"""Reads the metadata log of a running cluster over the wire, as an observer of the quorum does (KIP-595, KIP-630).

    async with MetadataObserver(bootstrap_controllers="127.0.0.1:9093") as observer:
        found = await observer.fetch(offset=0, last_epoch=0)

The requests carry no replica id, so the quorum doesn't list this observer. All calls go to the current leader.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import AdminError, ClientError, NotReadyError, ProtocolError, UnsupportedByServerError
from kafkaproto.client.quorum import QuorumAdmin, QuorumInfo
from kafkaproto.client.router import CONTROLLERS, check
from kafkaproto.constants import METADATA_TOPIC, METADATA_TOPIC_ID
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
    FetchRequest,
    FetchResponse,
    FetchSnapshotRequest,
    FetchSnapshotResponse,
)
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.fetch_response import PartitionData
from kafkaproto.messages.fetch_snapshot_request import PartitionSnapshot, TopicSnapshot
from kafkaproto.messages.fetch_snapshot_request import SnapshotId as WantedSnapshot
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.snapshot import SnapshotId

FETCH_BYTES = 8 * 1024 * 1024
"""The maximum response size. A larger batch is still returned whole."""
_WAIT_MS = 500
"""How long the leader waits if it has nothing new."""

_NOT_YET = 0
"""An epoch before the first one. A node rejects it and returns the current epoch."""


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

    def __init__(self, bootstrap_controllers: str | Iterable[str], **options: Any) -> None:
        super().__init__(bootstrap_controllers=bootstrap_controllers, **options)
        self.leader_id = -1
        """The last known leader."""
        self._epoch = _NOT_YET
        self._addresses: dict[int, Address] = {}

    async def describe_metadata_quorum(self) -> QuorumInfo:
        quorum = await super().describe_metadata_quorum()
        if len(quorum.listeners()) == 1:
            # With several listeners, only Fetch shows which one this client uses.
            endpoints = {voter_id: listeners[0] for voter_id, listeners in quorum.endpoints.items() if listeners}
            self._learn_addresses(
                {voter_id: Address(listeners.host, listeners.port) for voter_id, listeners in endpoints.items()}
            )
        return quorum

    async def cluster_id(self) -> str | None:
        """``None`` below metadata.version 3.7-IV0, where controllers don't return it."""

        async def attempt(deadline: float) -> str | None:
            connection = await self._for_writing(deadline)
            if connection.version_of(DescribeClusterRequest) == 0:
                return None
            request = DescribeClusterRequest(endpoint_type=CONTROLLERS)
            response = await connection.request(request, DescribeClusterResponse, deadline)
            return None if response.error_code else response.cluster_id

        return await self._call(attempt)

    async def fetch(self, offset: int, last_epoch: int) -> Fetched:
        """What follows in the log after ``offset``, where the last batch before it was written in ``last_epoch``.

        The error can be CLUSTER_AUTHORIZATION_FAILED.
        """

        async def attempt(deadline: float) -> Fetched:
            connection = await self._for_writing(deadline)
            found = await self._fetch(connection, offset, last_epoch, deadline)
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
                current_leader_epoch=self._epoch,
                snapshot_id=WantedSnapshot(end_offset=snapshot.end_offset, epoch=snapshot.epoch),
                position=position,
            )
            request = FetchSnapshotRequest(
                max_bytes=FETCH_BYTES, topics=[TopicSnapshot(name=METADATA_TOPIC, partitions=[wanted])]
            )
            response = await connection.request(request, FetchSnapshotResponse, deadline)
            _check_permission("FetchSnapshot", response.error_code, connection)
            found = [partition for topic in response.topics for partition in topic.partitions]
            # Real controllers return UNKNOWN_SERVER_ERROR for every cause.
            if response.error_code or not found or found[0].error_code or not found[0].unaligned_records:
                raise SnapshotGoneError(snapshot, connection.address)
            return found[0].unaligned_records, found[0].size

        return await self._call(attempt)

    async def _find_active(self, deadline: float) -> Address:
        connection = await self._any(deadline)
        if ApiKey.METADATA in connection.versions.apis:
            reason = "it is a broker, not a controller; give it as a bootstrap server"
            raise UnsupportedByServerError(connection.address, "Fetch of the metadata log", reason)
        await self._learn_leader(connection, deadline)
        # Controllers before 3.9 don't return the leader's address. If this one doesn't lead, the next one is asked.
        return self._addresses.get(self.leader_id, connection.address)

    async def _learn_leader(self, connection: Connection, deadline: float) -> None:
        self._epoch = _NOT_YET
        found = await self._fetch(connection, 0, 0, deadline)
        if found.current_leader.leader_id < 0:
            raise NotReadyError(connection.address, "no controller leads")
        self.leader_id, self._epoch = found.current_leader.leader_id, found.current_leader.leader_epoch

    async def _fetch(self, connection: Connection, offset: int, last_epoch: int, deadline: float) -> PartitionData:
        wanted = FetchPartition(current_leader_epoch=self._epoch, fetch_offset=offset, last_fetched_epoch=last_epoch)
        request = FetchRequest(
            max_wait_ms=_WAIT_MS,
            max_bytes=FETCH_BYTES,
            topics=[FetchTopic(topic=METADATA_TOPIC, topic_id=METADATA_TOPIC_ID, partitions=[wanted])],
        )
        response = await connection.request(request, FetchResponse, deadline)
        _check_permission("Fetch", response.error_code, connection)
        check("Fetch", response.error_code, None, connection)
        self._learn_addresses(
            {endpoint.node_id: Address(endpoint.host, endpoint.port) for endpoint in response.node_endpoints}
        )
        found = [partition for topic in response.responses for partition in topic.partitions]
        if len(found) != 1:
            raise ProtocolError(connection.address, f"Fetch has {len(found)} partitions instead of 1")
        return found[0]

    def _learn_addresses(self, addresses: Mapping[int, Address]) -> None:
        """Keep them as fallbacks for the bootstrap addresses."""
        self._addresses |= addresses
        self._order += [address for address in addresses.values() if address not in self._order]


def _check_permission(api: str, code: int, connection: Connection) -> None:
    """Raise an ``AdminError`` that names the missing permission, which the response does not."""
    if code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
        reason = "reading the metadata log needs the permission CLUSTER_ACTION on the cluster"
        raise AdminError(api, code, reason, connection.address)
