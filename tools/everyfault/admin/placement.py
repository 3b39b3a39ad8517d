"""Finds the partitions whose replicas the controller has chosen, so that a comparison can ignore that choice.

The choice depends on which brokers are fenced, so a fault can change it although the client is correct.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from kafkaproto import messages

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.messages.base import Message
    from mockcontroller.exchange.received import ReceivedRequest

_BROKER_FIELDS = frozenset({"replicas", "isr", "leader", "directories", "eligibleLeaderReplicas", "lastKnownElr"})


class Placement:
    """Removes the controller's choice of replicas from partition records, so that the states of runs can be compared.

    ``base`` is the metadata before the client ran, and ``image`` is the metadata afterwards. The controller has chosen
    the replicas of each partition that ``base`` lacks, unless one of the client's ``requests`` has named them.
    """

    def __init__(self, image: Image, base: Image, requests: Iterable[ReceivedRequest]) -> None:
        self._topics = image.topics
        self._base = base.topics
        self._assigned = {partition for request in requests for partition in _list_assigned(request.body)}

    def normalize(self, record: Message, data: dict[str, Any]) -> dict[str, Any]:
        """Return the JSON form ``data`` of a record, with a replication factor in place of the chosen brokers."""
        if not isinstance(record, messages.PartitionRecord) or not self._is_placed_by_controller(record):
            return data
        other_fields = {name: value for name, value in data.items() if name not in _BROKER_FIELDS}
        return {**other_fields, "replicationFactor": len(record.replicas)}

    def _is_placed_by_controller(self, partition: messages.PartitionRecord) -> bool:
        name = self._topics[partition.topic_id]
        base_topic = self._base.find(name) if partition.topic_id in self._base else None
        existed = base_topic is not None and partition.partition_id in base_topic.partitions
        return not existed and (name, partition.partition_id) not in self._assigned


def _list_assigned(body: Message) -> Iterator[tuple[str, int]]:
    """Yield the topic and index of each partition for which the request names replicas."""
    if isinstance(body, messages.CreateTopicsRequest):
        for new_topic in body.topics:
            yield from ((new_topic.name, assignment.partition_index) for assignment in new_topic.assignments)
    elif isinstance(body, messages.CreatePartitionsRequest):
        for extended_topic in body.topics:
            first_index = extended_topic.count - len(extended_topic.assignments or ())
            yield from ((extended_topic.name, index) for index in range(first_index, extended_topic.count))
    elif isinstance(body, messages.AlterPartitionReassignmentsRequest):
        for moved_topic in body.topics:
            yield from (
                (moved_topic.name, target.partition_index) for target in moved_topic.partitions if target.replicas
            )
