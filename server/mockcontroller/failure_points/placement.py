"""Finds the partitions whose brokers the controller chose. Its choice depends on which brokers are fenced."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from kafkaproto import messages

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.metadata.image import Image

_BROKER_FIELDS = frozenset({"replicas", "isr", "leader", "directories", "eligibleLeaderReplicas", "lastKnownElr"})


class Placement:
    """The controller placed each partition that ``base`` lacks, unless one of the requests named its replicas."""

    def __init__(self, image: Image, base: Image, requests: Iterable[ReceivedRequest]) -> None:
        self._topics = image.topics
        self._base = base.topics
        self._assigned = {partition for request in requests for partition in _list_assigned(request.body)}

    def normalize(self, record: Message, data: dict[str, Any]) -> dict[str, Any]:
        """The JSON form ``data`` of a record, with a replication factor in place of brokers that were chosen."""
        if not isinstance(record, messages.PartitionRecord) or not self._is_chosen(record):
            return data
        kept = {name: value for name, value in data.items() if name not in _BROKER_FIELDS}
        return {**kept, "replicationFactor": len(record.replicas)}

    def _is_chosen(self, partition: messages.PartitionRecord) -> bool:
        name = self._topics[partition.topic_id]
        before = self._base.find(name) if partition.topic_id in self._base else None
        existed = before is not None and partition.partition_id in before.partitions
        return not existed and (name, partition.partition_id) not in self._assigned


def _list_assigned(body: Message) -> Iterator[tuple[str, int]]:
    """The topic and index of each partition for which the request names replicas."""
    if isinstance(body, messages.CreateTopicsRequest):
        for created in body.topics:
            yield from ((created.name, assignment.partition_index) for assignment in created.assignments)
    elif isinstance(body, messages.CreatePartitionsRequest):
        for grown in body.topics:
            first = grown.count - len(grown.assignments or ())
            yield from ((grown.name, index) for index in range(first, grown.count))
    elif isinstance(body, messages.AlterPartitionReassignmentsRequest):
        for moved in body.topics:
            yield from ((moved.name, target.partition_index) for target in moved.partitions if target.replicas)
