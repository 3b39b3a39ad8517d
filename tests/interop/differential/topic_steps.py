"""Generates random requests that create and delete topics.

Value lists mix valid and invalid values, and repeat the more likely ones.
"""

import random
from collections.abc import Callable, Sequence

from kafkaproto.messages import CreateTopicsRequest, DeleteTopicsRequest, create_topics_request, delete_topics_request
from kafkaproto.messages.base import ZERO_UUID, Message
from tests.interop.differential.config_steps import TOPIC, draw_configs, draw_topic_name
from tests.support.differential.steps import UNKNOWN_TOPIC_ID, View

_FIRST_VERSION_WITH_DEFAULTS = 4
_FIRST_VERSION_WITH_TOPIC_IDS = 6

_UNSET = -1
"""The partition count or replication factor that defers to the assignments, or else to the node's default."""
_TOO_MANY_PARTITIONS = 10_001
_PARTITION_COUNTS = (1, 1, 1, 2, 3, 0, _UNSET, -2, _TOO_MANY_PARTITIONS)
_PARTITION_COUNTS_BEFORE_DEFAULTS = (1, 1, 1, 2, 3, 0, -2)
_REPLICATION_FACTORS = (1, 1, 1, 2, 0, _UNSET, 3, -2, 4)
_BROKER_IDS = (0, 1, 2, 7, -1)
"""Ids that `registration_steps` also draws, so that some of them are registered."""


def draw_create_topics(rng: random.Random, version: int) -> Message:
    topics = [_draw_topic(rng, version) for _ in range(rng.choice([0, 1, 1, 1, 2, 3]))]
    if topics and rng.random() < 0.05:
        topics.append(topics[0])
    return CreateTopicsRequest(topics=topics, timeout_ms=30_000, validate_only=rng.random() < 0.2)


def _draw_topic(rng: random.Random, version: int) -> create_topics_request.CreatableTopic:
    partition_counts = _PARTITION_COUNTS
    if version < _FIRST_VERSION_WITH_DEFAULTS:
        partition_counts = _PARTITION_COUNTS_BEFORE_DEFAULTS
    has_assignments = rng.random() < 0.25
    topic = create_topics_request.CreatableTopic(
        name=draw_topic_name(rng),
        num_partitions=_draw_count(rng, partition_counts, has_assignments=has_assignments),
        replication_factor=_draw_count(rng, _REPLICATION_FACTORS, has_assignments=has_assignments),
    )
    if has_assignments:
        topic.assignments = _draw_assignments(rng)
    if rng.random() < 0.4:
        topic.configs = [
            create_topics_request.CreatableTopicConfig(name=name, value=value)
            for name, value in draw_configs(rng, TOPIC)
        ]
    return topic


def _draw_count(rng: random.Random, candidates: Sequence[int], *, has_assignments: bool) -> int:
    # A topic with assignments is valid only if both of its counts are unset.
    if has_assignments and rng.random() < 0.9:
        return _UNSET
    return rng.choice(candidates)


def _draw_assignments(rng: random.Random) -> list[create_topics_request.CreatableReplicaAssignment]:
    indexes = rng.choice([[0], [0], [0, 1], [1, 0], [1], [0, 0], [0, 2], [-1]])
    replica_count = rng.choice([1, 1, 1, 2, 0, 3])
    return [
        create_topics_request.CreatableReplicaAssignment(
            partition_index=index,
            broker_ids=_draw_replicas(rng, replica_count),
        )
        for index in indexes
    ]


def _draw_replicas(rng: random.Random, count: int) -> list[int]:
    """Draw broker ids, sometimes one too few."""
    if rng.random() < 0.05:
        count -= 1
    return [rng.choice(_BROKER_IDS) for _ in range(count)]


def draw_delete_topics(rng: random.Random, version: int) -> Message | Callable[[View], Message]:
    names = [draw_topic_name(rng) for _ in range(rng.choice([0, 1, 1, 1, 2, 3]))]
    if version < _FIRST_VERSION_WITH_TOPIC_IDS:
        return DeleteTopicsRequest(topic_names=names, timeout_ms=30_000)
    forms = [rng.choice(["name", "name", "id", "id", "both", "neither", "unknown id"]) for _ in names]

    def build_request(view: View) -> Message:
        topics = []
        for name, form in zip(names, forms, strict=True):
            topic = delete_topics_request.DeleteTopicState(name=None, topic_id=ZERO_UUID)
            if form in ("name", "both"):
                topic.name = name
            if form in ("id", "both"):
                topic.topic_id = view.topic_ids.get(name, ZERO_UUID)
            if form == "unknown id":
                topic.topic_id = UNKNOWN_TOPIC_ID
            topics.append(topic)
        return DeleteTopicsRequest(topics=topics, timeout_ms=30_000)

    return build_request
