"""The Java class that each of Kafka's scripts runs, by release."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kafkaproto.kraft.binaries.distribution import parse_version

_TOOLS = "org.apache.kafka.tools"


class _MainClass(NamedTuple):
    """A Java class, and the major and minor version of the oldest supported release whose script runs it."""

    name: str
    since: tuple[int, int]


# The classes of each script, newest first.
_MAIN_CLASSES: Mapping[str, Sequence[_MainClass]] = {
    "kafka-cluster": [_MainClass(f"{_TOOLS}.ClusterTool", since=(3, 7))],
    "kafka-features": [_MainClass(f"{_TOOLS}.FeatureCommand", since=(3, 7))],
    "kafka-metadata-quorum": [_MainClass(f"{_TOOLS}.MetadataQuorumCommand", since=(3, 7))],
    "kafka-configs": [
        _MainClass(f"{_TOOLS}.ConfigCommand", since=(4, 4)),
        _MainClass("kafka.admin.ConfigCommand", since=(3, 7)),
    ],
    "kafka-acls": [
        _MainClass(f"{_TOOLS}.AclCommand", since=(4, 0)),
        _MainClass("kafka.admin.AclCommand", since=(3, 7)),
    ],
    "kafka-storage": [_MainClass("kafka.tools.StorageTool", since=(3, 3))],
    "kafka-dump-log": [
        _MainClass(f"{_TOOLS}.DumpLogSegments", since=(4, 3)),
        _MainClass("kafka.tools.DumpLogSegments", since=(3, 7)),
    ],
    "kafka-topics": [_MainClass(f"{_TOOLS}.TopicCommand", since=(3, 7))],
    "kafka-get-offsets": [_MainClass(f"{_TOOLS}.GetOffsetShell", since=(3, 7))],
    "kafka-console-producer": [
        _MainClass(f"{_TOOLS}.ConsoleProducer", since=(4, 0)),
        _MainClass("kafka.tools.ConsoleProducer", since=(3, 7)),
    ],
    "kafka-console-consumer": [
        _MainClass(f"{_TOOLS}.consumer.ConsoleConsumer", since=(3, 8)),
        _MainClass("kafka.tools.ConsoleConsumer", since=(3, 7)),
    ],
    "kafka-consumer-groups": [
        _MainClass(f"{_TOOLS}.consumer.group.ConsumerGroupCommand", since=(3, 8)),
        _MainClass("kafka.admin.ConsumerGroupCommand", since=(3, 7)),
    ],
    "kafka-leader-election": [_MainClass(f"{_TOOLS}.LeaderElectionCommand", since=(3, 7))],
    "kafka-server-start": [_MainClass("kafka.Kafka", since=(3, 3))],
}


def main_class(tool: str, version: str) -> str:
    """Return the Java class that a script, such as `kafka-configs`, runs in that release.

    Raises ValueError for an unknown tool, a malformed version, or a release that is too old.
    """
    classes = _MAIN_CLASSES.get(tool)
    if classes is None:
        raise ValueError(f"unknown Kafka tool: {tool!r} (known: {', '.join(sorted(_MAIN_CLASSES))})")
    major, minor, _ = parse_version(version)
    for candidate in classes:
        if (major, minor) >= candidate.since:
            return candidate.name
    oldest_major, oldest_minor = min(candidate.since for candidate in classes)
    raise ValueError(f"Kafka {version} is too old: {tool} is supported from {oldest_major}.{oldest_minor} on")
