"""Bounds the record data that a request history keeps, since a producer sends any amount of it."""

from __future__ import annotations

import copy
from collections import deque
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from kafkaproto.messages.produce_request import PartitionProduceData

MAX_RETAINED_BYTES = 16 * 2**20


class RetainedRecords:
    """The partitions of the newest Produce requests. In older ones, ``records`` becomes ``None``."""

    def __init__(self) -> None:
        self._partitions: deque[tuple[PartitionProduceData, int]] = deque()
        """Each partition that still has its records, with their size, oldest first."""
        self._retained_bytes = 0

    def retain(self, request: Any) -> Any:
        """Return a copy of a Produce request's body. The original must keep its records while a fault holds it.

        The type is ``Any`` because removed versions and overlays have request classes of their own.
        """
        retained = copy.copy(request)
        retained.topic_data = [copy.copy(topic) for topic in request.topic_data]
        for topic in retained.topic_data:
            topic.partition_data = [copy.copy(partition) for partition in topic.partition_data]
            for partition in topic.partition_data:
                self._add(partition)
        return retained

    def _add(self, partition: PartitionProduceData) -> None:
        """Retain a partition's records, and drop the oldest records that exceed the limit."""
        if not partition.records:
            return
        self._partitions.append((partition, len(partition.records)))
        self._retained_bytes += len(partition.records)
        while self._retained_bytes > MAX_RETAINED_BYTES:
            oldest, size = self._partitions.popleft()
            oldest.records = None
            self._retained_bytes -= size
