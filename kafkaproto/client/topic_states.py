"""Decides from a topic's state before and after a change whether an attempt without a response made that change.

Each judge returns true if the change was made, false if the server's rejection is about the earlier state, and ``None``
if the states don't show which. ``after`` is the last topic of that name since the change began, even if it is deleted.
"""

from __future__ import annotations

import uuid
from dataclasses import dataclass, field

from kafkaproto.client.config import format_value
from kafkaproto.client.topic_views import NewTopic


@dataclass(slots=True)
class TopicState:
    """An existing topic. ``replicas`` has the broker ids by partition, and ``configs`` the topic's own configs."""

    topic_id: uuid.UUID
    replicas: dict[int, tuple[int, ...]] = field(default_factory=dict)
    configs: dict[str, str | None] = field(default_factory=dict, repr=False)


def judge_creation(topic: NewTopic, before: TopicState | None, after: TopicState | None) -> bool | None:
    """Judge TOPIC_ALREADY_EXISTS."""
    if after is None:
        return None
    if before is not None and before.topic_id == after.topic_id:
        return False
    # A new topic that differs may be another client's, or a broker's automatic one. It may also be ours, and altered.
    return True if _is_as_requested(topic, after) else None


def judge_deletion(before: TopicState | None, after: TopicState | None) -> bool | None:
    """Judge UNKNOWN_TOPIC_OR_PARTITION, which itself shows that the topic is gone."""
    if before is not None:
        return True
    # Another client's new topic may have been there just in time to be deleted.
    return False if after is None else None


def judge_growth(count: int, before: TopicState | None, after: TopicState | None) -> bool | None:
    """Judge INVALID_PARTITIONS."""
    if before is None or after is None or before.topic_id != after.topic_id:
        return None
    if len(before.replicas) >= count:
        return False
    return True if len(after.replicas) == count else None


def _is_as_requested(topic: NewTopic, state: TopicState) -> bool:
    if any(state.configs.get(name) != format_value(value) for name, value in topic.configs.items()):
        return False
    if topic.assignments:
        return state.replicas == dict(enumerate(map(tuple, topic.assignments)))
    # On the wire, -1 selects the default too.
    defaults = (None, -1)
    if topic.num_partitions not in (*defaults, len(state.replicas)):
        return False
    return all(topic.replication_factor in (*defaults, len(replicas)) for replicas in state.replicas.values())
