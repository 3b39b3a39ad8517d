"""Builds and sends CreateTopics requests."""

from __future__ import annotations

from kafkaproto.messages import (
    CreateTopicsRequest,
    CreateTopicsResponse,
)
from kafkaproto.messages.create_topics_request import (
    CreatableReplicaAssignment,
    CreatableTopic,
    CreatableTopicConfig,
)
from tests.support.mocks.controller_harness import Peer

_UNSPECIFIED = -1
"""The partition count and replication factor that Kafka requires along with a manual assignment."""


def build_topic(name: str, partitions: int = 1, replicas: int = 1, **configs: str | None) -> CreatableTopic:
    """Build a topic for CreateTopics. In the names of ``configs``, underscores stand in for dots."""
    entries = [CreatableTopicConfig(name=key.replace("_", "."), value=value) for key, value in configs.items()]
    return CreatableTopic(name=name, num_partitions=partitions, replication_factor=replicas, configs=entries)


def build_assigned_topic(
    name: str, *replicas: list[int], start: int = 0, partitions: int = _UNSPECIFIED
) -> CreatableTopic:
    """Build a topic with a manual assignment: one partition for each list of replicas, numbered from ``start``."""
    assignments = [
        CreatableReplicaAssignment(partition_index=index, broker_ids=ids) for index, ids in enumerate(replicas, start)
    ]
    return CreatableTopic(
        name=name, num_partitions=partitions, replication_factor=_UNSPECIFIED, assignments=assignments
    )


async def create_topics(
    peer: Peer,
    *topics: CreatableTopic,
    validate_only: bool = False,
    timeout_ms: int = 30_000,
    **context_options: object,
) -> list[int]:
    """Send CreateTopics, and return each topic's error code. ``context_options`` are passed to `Peer.context`."""
    body = CreateTopicsRequest(topics=list(topics), validate_only=validate_only, timeout_ms=timeout_ms)
    response = await peer.send(CreateTopicsResponse, body, version=7, **context_options)
    return [result.error_code for result in response.topics]
