"""Parses and validates the options for topics, static configs and config validation."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import DEFAULT_MIN_INSYNC_REPLICAS, MIN_INSYNC_REPLICAS, PARTITIONS_MAX
from kafkaproto.kraft.controller_rules.options import parse_validation_options
from kafkaproto.protocol.releases import release_of
from mockcontroller.options.table import DEFAULT_RELEASE

if TYPE_CHECKING:
    from kafkaproto.config.constraints import Constraints

TOTAL_PARTITIONS_MAX = 500_000
"""The limit for all ``--topic`` options together. Copied or stored metadata has none."""
TOPIC_NAME_MAX = 249
_COUNT_LIMITS = {"partitions": PARTITIONS_MAX, "replicas": 2**15 - 1}
"""The upper limit of each number in ``--topic``, in order. The protocol's replication factor is an int16."""
_TOPIC_NAME_PATTERN = r"[a-zA-Z0-9._-]+"

AUTO_CREATE_TOPICS = "auto.create.topics.enable"
APPLIED_CONFIGS = (AUTO_CREATE_TOPICS, MIN_INSYNC_REPLICAS)
"""The properties of ``--config`` and ``--override`` that take effect, besides those of listeners and options."""


class InitialTopic(NamedTuple):
    """A topic that the log begins with. Without ``replicas``, the first broker gets all its partitions."""

    name: str
    partitions: int = 1
    replicas: int | None = None


class ConfigSettings(NamedTuple):
    """The config and topic settings of a node."""

    static_configs: bool = False
    """Whether brokers may report their static configs."""
    validation: bool = False
    """Whether values are checked by the rules of the finalized metadata.version, instead of as in Kafka 4.4."""
    constraints: Constraints | None = None
    """The contents of the constraints file."""
    topics: tuple[InitialTopic, ...] = ()
    """The topics that the log begins with."""
    release: str = DEFAULT_RELEASE
    """The release whose config definitions apply."""
    properties: tuple[tuple[str, str], ...] = ()
    """The name and canonical value of each of the `APPLIED_CONFIGS` that the node was started with."""

    @property
    def auto_creates_topics(self) -> bool:
        """Whether a Metadata request may create topics."""
        return dict(self.properties).get(AUTO_CREATE_TOPICS) != "false"

    @property
    def min_insync_replicas(self) -> str:
        """The static value, which applies unless the topic or the cluster has a dynamic one."""
        return dict(self.properties).get(MIN_INSYNC_REPLICAS, DEFAULT_MIN_INSYNC_REPLICAS)

    @classmethod
    def of(cls, options: Mapping[str, Any]) -> ConfigSettings:
        """Build the settings from a node's options. Raises ``OptionError``."""
        validates, constraints = parse_validation_options(options)
        return cls(
            static_configs=bool(options.get("static_configs")),
            validation=validates,
            constraints=constraints,
            topics=_parse_topics(options.get("topic") or ()),
            release=release_of(str(options.get("release") or DEFAULT_RELEASE)),
        )


def _parse_topics(texts: str | Iterable[str]) -> tuple[InitialTopic, ...]:
    if isinstance(texts, str):
        texts = [texts]
    topics: dict[str, InitialTopic] = {}
    for text in texts:
        topic = _parse_topic(text)
        if topic.name in topics:
            raise OptionError(f"--topic {text}: duplicate topic {topic.name}")
        topics[topic.name] = topic

    total = sum(topic.partitions for topic in topics.values())
    if total > TOTAL_PARTITIONS_MAX:
        raise OptionError(f"--topic: {total:,} partitions in total; the limit is {TOTAL_PARTITIONS_MAX:,}")
    return tuple(topics.values())


def _parse_topic(text: str) -> InitialTopic:
    name, *counts = text.split(":")
    problem = check_topic_name(name)
    if problem is not None:
        raise OptionError(f"--topic {text}: {problem}")
    if len(counts) > len(_COUNT_LIMITS):
        raise OptionError(f"--topic {text}: expected NAME[:PARTITIONS[:REPLICAS]]")
    for count, (meaning, limit) in zip(counts, _COUNT_LIMITS.items(), strict=False):
        if not (re.fullmatch("[0-9]{1,10}", count) and 1 <= int(count) <= limit):
            raise OptionError(f"--topic {text}: {meaning} must be a number from 1 to {limit}")
    return InitialTopic(name, *map(int, counts))


def check_replicas(topics: Iterable[InitialTopic], brokers: int) -> None:
    """Raise `OptionError` if a topic has more replicas than the mock starts brokers."""
    for name, partitions, replicas in topics:
        if replicas is None or replicas <= brokers:
            continue
        option = f"--topic {name}:{partitions}:{replicas}"
        if not brokers:
            raise OptionError(f"{option}: replicas require --broker-listen or --real-brokers, or the broker role")
        raise OptionError(f"{option}: replicas must not exceed the number of brokers, which is {brokers}")


def check_topic_name(name: str) -> str | None:
    """Return the reason why a topic name is invalid, or ``None`` if it is valid (Kafka's ``Topic.validate``)."""
    if not name:
        return "the name of a topic may not be empty"
    if name in (".", ".."):
        return "the name of a topic may not be . or .."
    if len(name) > TOPIC_NAME_MAX:
        return f"the name of a topic has at most {TOPIC_NAME_MAX} characters"
    if re.fullmatch(_TOPIC_NAME_PATTERN, name) is None:
        return f"invalid topic name {name!r}: expected only ASCII letters, digits, '.', '_' and '-'"
    return None
