"""Creates the topics that ``--topic`` names, so that they can have configs before there is a broker."""

from __future__ import annotations

import logging
from collections.abc import Iterable
from functools import partial

from kafkaproto import messages
from kafkaproto.common.uuids import random_uuid
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages.base import Message
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL
from mockcontroller.controller.combined_nodes import reconcile
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.replica_placement import ReplicaPlacer
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.options.configs import InitialTopic
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NotLeaderError, Raft

logger = logging.getLogger("mockcontroller.controller")

NO_LEADER = -1


def topic_batch(node: NodeState, topics: Iterable[InitialTopic]) -> PendingBatch:
    """Build the batch that creates these topics.

    The first unfenced mock broker is the only replica of every partition. Without such a broker, the partitions have no
    replica and no leader until a mock broker is unfenced.
    """
    usable_brokers = [broker for broker in node.pending.brokers.values() if node.is_own(broker) and not broker.fenced]
    replica_brokers = usable_brokers[:1]
    replicas = [broker.broker_id for broker in replica_brokers]
    leader = replicas[0] if replicas else NO_LEADER
    directories = []
    if node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL):
        # A mock broker registers its incarnation id as the id of its only log directory.
        directories = [broker.incarnation_id for broker in replica_brokers]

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
                leader=leader,
                leader_epoch=0,
                partition_epoch=0,
                directories=list(directories),
            )
            for index in range(topic.partitions)
        ]
    return data_batch(node, *records)


async def create_replicated_topics(raft: Raft, topics: Iterable[InitialTopic]) -> None:
    """Create the missing topics, placed as CreateTopics places them. Call it once all brokers have started."""
    await reconcile(raft)
    for topic in topics:
        try:
            await _write_replicated_topic(raft, topic)
        except NotLeaderError:
            logger.warning("--topic %s was not created: no node of this mock is the active controller", topic.name)
        except ApiError as error:
            logger.warning("--topic %s was not created: %s", topic.name, error)


async def _write_replicated_topic(raft: Raft, topic: InitialTopic) -> None:
    if raft.leader is None:
        raise NotLeaderError
    await raft.leader.write(partial(_build_replicated_topic, topic))


def _build_replicated_topic(topic: InitialTopic, node: NodeState) -> list[PendingBatch]:
    """Return the batch that creates the topic, or no batch if the topic exists."""
    if node.pending.topics.id_of(topic.name) is not None:
        return []

    placer = ReplicaPlacer(node)
    assignments = placer.place(first=0, partitions=topic.partitions, replicas=topic.replicas or 1)
    topic_id = random_uuid(node.random)
    topic_record = messages.TopicRecord(name=topic.name, topic_id=topic_id)
    partition_records = placer.records(topic_id, first=0, placed=assignments)
    return [data_batch(node, topic_record, *partition_records)]
