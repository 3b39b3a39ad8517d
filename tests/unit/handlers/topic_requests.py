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
from tests.unit.controller.harness import Peer


def topic(name: str, partitions: int = 1, replicas: int = 1, **configs: str | None) -> CreatableTopic:
    return CreatableTopic(
        name=name, num_partitions=partitions, replication_factor=replicas,
        configs=[CreatableTopicConfig(name=key.replace("_", "."), value=value) for key, value in configs.items()],
    )  # fmt: skip


def assigned(name: str, *replicas: list[int], start: int = 0, partitions: int = -1) -> CreatableTopic:
    places = [
        CreatableReplicaAssignment(partition_index=index, broker_ids=ids) for index, ids in enumerate(replicas, start)
    ]
    return CreatableTopic(name=name, num_partitions=partitions, replication_factor=-1, assignments=places)


async def create(
    peer: Peer, *topics: CreatableTopic, validate_only: bool = False, timeout_ms: int = 30_000, **more: object
) -> list[int]:
    body = CreateTopicsRequest(topics=list(topics), validate_only=validate_only, timeout_ms=timeout_ms)
    return [one.error_code for one in (await peer.ask(CreateTopicsResponse, body, 7, **more)).topics]
