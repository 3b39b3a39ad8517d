"""The searches of ``wait_for`` for a request and for a record.

A wait repeats its search after each change, so a search continues where it has stopped. It starts over if the last
entry that it has seen is no longer in its place, as after a clear, an eviction or a reset.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.log import Batch
    from kafkaproto.messages.base import Message
    from mockcontroller.embedded.request_history import ReceivedRequests
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.node.base_cluster import BaseCluster


class RequestSearch:
    """Finds the first request of an API in a history, to which the mock's thread may append meanwhile."""

    def __init__(self, received: ReceivedRequests, api_key: int) -> None:
        self._received = received
        self._api_key = api_key
        self._last_request: ReceivedRequest | None = None
        self._last_index = 0

    def find(self) -> ReceivedRequest | None:
        """Return the request, or ``None`` if it has not arrived yet."""
        requests = self._received[self._last_index :]
        if not requests or requests[0] is not self._last_request:
            self._last_index = 0
            requests = self._received[:]

        found = next((request for request in requests if request.api_key == self._api_key), None)
        if found is None and requests:
            self._last_request = requests[-1]
            self._last_index += len(requests) - 1
        return found


class RecordSearch:
    """Finds the first committed record of a type since the history was cleared. Use it only in the mock's trio run."""

    def __init__(self, cluster: BaseCluster, received: ReceivedRequests, record_type: str) -> None:
        self._cluster = cluster
        self._received = received
        self._record_type = record_type
        self._last_batch: Batch | None = None

    def find(self) -> Message | None:
        """Return the record, or ``None`` if it has not been committed yet."""
        first_offset = self._received.records_since
        batches = () if self._last_batch is None else self._cluster.list_batches(self._last_batch.base_offset)
        if not batches or batches[0] is not self._last_batch:
            batches = self._cluster.list_batches(first_offset)

        for batch in batches:
            if batch.base_offset >= first_offset:
                for record in batch.records:
                    if self._record_type == record.message.NAME:
                        return record.message
            self._last_batch = batch
        return None
