"""The topics that ``--topic`` names. They can have configs before there is a broker."""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto import messages
from kafkaproto.messages.base import Message
from kafkaproto.uuids import random_uuid
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.options.configs import InitialTopic
from mockcontroller.state.node import NodeState

NO_LEADER = -1


def topic_batch(node: NodeState, topics: Iterable[InitialTopic]) -> PendingBatch:
    """The records of these topics. No broker can have a replica yet, so no partition has a leader."""
    records: list[Message] = []
    for topic in topics:
        topic_id = random_uuid(node.random)
        records.append(messages.TopicRecord(name=topic.name, topic_id=topic_id))
        records += [
            messages.PartitionRecord(
                topic_id=topic_id, partition_id=index, leader=NO_LEADER, leader_epoch=0, partition_epoch=0
            )
            for index in range(topic.partitions)
        ]
    return data_batch(node, *records)
