"""The topics that ``--topic`` names. They can have configs before there is a broker."""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto import messages
from kafkaproto.messages.base import Message
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL
from kafkaproto.uuids import random_uuid
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.options.configs import InitialTopic
from mockcontroller.state.node import NodeState

NO_LEADER = -1


def topic_batch(node: NodeState, topics: Iterable[InitialTopic]) -> PendingBatch:
    """The records of these topics. Partitions have no replica and no leader until a mock broker is unfenced."""
    brokers = [broker for broker in node.pending.brokers.values() if node.is_own(broker) and not broker.fenced][:1]
    replicas = [broker.broker_id for broker in brokers]
    has_directories = node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL)
    records: list[Message] = []
    for topic in topics:
        topic_id = random_uuid(node.random)
        records.append(messages.TopicRecord(name=topic.name, topic_id=topic_id))
        records += [
            messages.PartitionRecord(
                topic_id=topic_id,
                partition_id=index,
                replicas=replicas,
                isr=replicas,
                leader=replicas[0] if replicas else NO_LEADER,
                leader_epoch=0,
                partition_epoch=0,
                directories=[broker.incarnation_id for broker in brokers if has_directories],
            )
            for index in range(topic.partitions)
        ]
    return data_batch(node, *records)
