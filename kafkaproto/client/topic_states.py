"""Decides from a topic's states whether an attempt that got no response made its change.

Each ``judge_*`` function handles the rejection of one kind of retry. It returns true if the earlier attempt made the
change, false if the state before the change explains the rejection, and ``None`` if the states don't show which.

``before`` is the topic before the change. ``after`` is the latest topic of that name since the change began, even if it
has been deleted. Either is ``None`` if there was no such topic.
"""

from __future__ import annotations

import uuid
from dataclasses import dataclass, field

from kafkaproto.client.config import format_value
from kafkaproto.client.topic_views import NewTopic

_DEFAULT_COUNTS = (None, -1)
"""The partition counts and replication factors that select the cluster's default. -1 is the value on the wire."""


@dataclass(slots=True)
class TopicState:
    """The state of a topic in the metadata log.

    ``replicas`` has the broker ids by partition, and ``configs`` has the configs that are set on the topic itself.
    """

    topic_id: uuid.UUID
    replicas: dict[int, tuple[int, ...]] = field(default_factory=dict)
    configs: dict[str, str | None] = field(default_factory=dict, repr=False)


def judge_creation(topic: NewTopic, before: TopicState | None, after: TopicState | None) -> bool | None:
    """Return whether an earlier attempt created the topic, after a retry got TOPIC_ALREADY_EXISTS."""
    if after is None:
        return None
    if before is not None and before.topic_id == after.topic_id:
        return False
    if _is_as_requested(topic, after):
        return True
    # A new topic that differs may come from another client or from automatic creation. It may also have been created by
    # the earlier attempt and altered since.
    return None


def judge_deletion(before: TopicState | None, after: TopicState | None) -> bool | None:
    """Return whether an earlier attempt deleted the topic, after a retry got UNKNOWN_TOPIC_OR_PARTITION.

    That error itself shows that the topic is gone.
    """
    if before is not None:
        return True
    if after is None:
        return False
    # Another client may have created the topic just in time for the earlier attempt to delete it.
    return None


def judge_growth(count: int, before: TopicState | None, after: TopicState | None) -> bool | None:
    """Return whether an earlier attempt raised the partition count, after a retry got INVALID_PARTITIONS."""
    if before is None or after is None or before.topic_id != after.topic_id:
        return None
    if len(before.replicas) >= count:
        return False
    if len(after.replicas) == count:
        return True
    return None


def _is_as_requested(topic: NewTopic, state: TopicState) -> bool:
    """Return whether a topic has the requested configs, partitions and replicas."""
    if any(state.configs.get(name) != format_value(value) for name, value in topic.configs.items()):
        return False

    if topic.assignments:
        requested_replicas = {index: tuple(broker_ids) for index, broker_ids in enumerate(topic.assignments)}
        return state.replicas == requested_replicas

    if topic.num_partitions not in _DEFAULT_COUNTS and topic.num_partitions != len(state.replicas):
        return False
    if topic.replication_factor in _DEFAULT_COUNTS:
        return True
    return all(len(replicas) == topic.replication_factor for replicas in state.replicas.values())
