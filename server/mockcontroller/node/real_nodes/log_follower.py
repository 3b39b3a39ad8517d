"""Follows the leader and the committed log of a real quorum, by Fetch requests that carry no replica id.

The quorum neither lists nor counts their sender. It polls, since a leader would answer a waiting Fetch at the append of
a record, and not at its commit.
"""

from __future__ import annotations

import logging
from bisect import bisect_right
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import groupby
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING

import trio

from kafkaproto.client import ClientConfig, ClientError, Connection
from kafkaproto.client.connect import open_connection, open_stream
from kafkaproto.client.observer import FETCH_BYTES
from kafkaproto.client.raft_fetch import get_partition, send_fetch
from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.kraft.log_reading.batches import BatchReader
from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.messages import NoOpRecord
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records import BatchCutShortError, iter_batches
from kafkaproto.sets import SchemaSet
from mockcontroller.state.raft import NO_LEADER

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.log import Batch
    from kafkaproto.messages.fetch_response import PartitionData
    from kafkaproto.protocol.addresses import Address

_POLL_S = 0.05
_RESPONSE_TIMEOUT_S = 2.0

_log = logging.getLogger("mockcontroller.real_nodes")


class LogFollower:
    """The last known leader, and the records that it has committed.

    ``list_controllers`` returns the addresses of the controllers that can respond, by id.
    """

    def __init__(self, cluster_id: str, list_controllers: Callable[[], Mapping[int, Address]]) -> None:
        self._cluster_id = cluster_id
        self._list_controllers = list_controllers
        self._connections: dict[int, Connection] = {}
        self._lock = trio.Lock()
        # A fork's own records must not stop the reading.
        self._reader = BatchReader(SchemaSet.bundled(), UnknownRecords())
        self.forget()

    def forget(self) -> None:
        """Start again with an empty log."""
        self.leader_id = NO_LEADER
        """The last leader, until it or another node shows that its epoch has ended."""
        self.epoch = 0
        self.image = Image()
        self._last_batch_epoch = 0
        self._batches: list[Batch] = []

    def list_batches(self, offset: int) -> Sequence[Batch]:
        """Return the batches from the one that holds the offset on, without the NoOpRecords."""
        return self._batches[bisect_right(self._batches, offset, key=attrgetter("end_offset")) :]

    async def run(self, on_poll: Callable[[], None]) -> None:
        """Follow the quorum until cancelled."""
        try:
            while True:
                await self.refresh()
                on_poll()
                await trio.sleep(_POLL_S)
        finally:
            for connection in self._connections.values():
                with trio.CancelScope(shield=True):
                    await connection.aclose()

    async def refresh(self) -> None:
        """Find the leader, and read all that it has committed by now."""
        async with self._lock:
            for node_id in sorted(self._list_controllers(), key=lambda node_id: node_id != self.leader_id):
                # A node that is busy, starts or has just ended shows nothing.
                with suppress(OSError, ClientError):
                    if await self._read_from(node_id):
                        return

    async def _read_from(self, node_id: int) -> bool:
        """Read up to the node's high watermark, and return whether it is the leader."""
        epoch = self.epoch
        while (partition := await self._fetch(node_id, epoch)) is not None:
            if partition.error_code == ErrorCode.FENCED_LEADER_EPOCH:
                epoch = partition.current_leader.leader_epoch
                continue
            if partition.error_code or partition.high_watermark < 0:
                has_successor = epoch > self.epoch and partition.current_leader.leader_id != NO_LEADER
                if node_id == self.leader_id or has_successor:
                    self.leader_id = NO_LEADER
                return False
            if partition.diverging_epoch.epoch >= 0:
                _log.warning("leader %d lacks committed records, so its log is read again", node_id)
                self.forget()
                continue

            self.leader_id = node_id
            self.epoch = epoch
            start_offset = self.image.end_offset
            self._apply(partition)
            if self.image.end_offset in (start_offset, partition.high_watermark):
                return True
        return False

    async def _fetch(self, node_id: int, epoch: int) -> PartitionData | None:
        """Return the node's response, or ``None`` if it has ended or was paused meanwhile."""
        address = self._list_controllers().get(node_id)
        if address is None:
            return None
        deadline = trio.current_time() + _RESPONSE_TIMEOUT_S
        connection = self._connections.get(node_id)
        if connection is None or connection.closed:
            config = ClientConfig()
            connection = self._connections[node_id] = await open_connection(
                open_stream, address, config, lambda stream: Connection(stream, address, config), deadline
            )
        response = await send_fetch(
            connection,
            deadline,
            epoch=epoch,
            offset=self.image.end_offset,
            last_epoch=self._last_batch_epoch,
            max_bytes=FETCH_BYTES,
            cluster_id=self._cluster_id,
        )
        return get_partition(response, connection)

    def _apply(self, partition: PartitionData) -> None:
        # A response may end inside a batch, and the next one then has the rest.
        with suppress(BatchCutShortError):
            for encoded_batch in iter_batches(partition.records or b""):
                if encoded_batch.last_offset >= partition.high_watermark:
                    return
                batch = self._reader.read(encoded_batch, Path(METADATA_PARTITION))
                self.image.replay(batch)
                self._last_batch_epoch = batch.epoch
                self._batches += _omit_no_ops(batch)


def _omit_no_ops(batch: Batch) -> Iterator[Batch]:
    """Yield the parts of a batch between its NoOpRecords, which a busy leader puts beside other records."""
    offset = batch.base_offset
    for is_no_op, group in groupby(batch.records, key=lambda record: isinstance(record.message, NoOpRecord)):
        records = tuple(group)
        if not is_no_op:
            yield batch._replace(base_offset=offset, records=records)
        offset += len(records)
