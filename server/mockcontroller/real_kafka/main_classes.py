"""The Java class that each of Kafka's scripts runs, by release."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from mockcontroller.real_kafka.distribution import parse_version

_TOOLS = "org.apache.kafka.tools"

# For each script, newest first: the first release that uses a class, and that class.
_MAIN_CLASSES: Mapping[str, Sequence[tuple[tuple[int, int], str]]] = {
    "kafka-cluster": (((3, 7), f"{_TOOLS}.ClusterTool"),),
    "kafka-features": (((3, 7), f"{_TOOLS}.FeatureCommand"),),
    "kafka-metadata-quorum": (((3, 7), f"{_TOOLS}.MetadataQuorumCommand"),),
    "kafka-configs": (((4, 4), f"{_TOOLS}.ConfigCommand"), ((3, 7), "kafka.admin.ConfigCommand")),
    "kafka-acls": (((4, 0), f"{_TOOLS}.AclCommand"), ((3, 7), "kafka.admin.AclCommand")),
    "kafka-storage": (((3, 3), "kafka.tools.StorageTool"),),
    "kafka-dump-log": (((4, 3), f"{_TOOLS}.DumpLogSegments"), ((3, 7), "kafka.tools.DumpLogSegments")),
    "kafka-topics": (((3, 7), f"{_TOOLS}.TopicCommand"),),
    "kafka-get-offsets": (((3, 7), f"{_TOOLS}.GetOffsetShell"),),
    "kafka-console-producer": (((4, 0), f"{_TOOLS}.ConsoleProducer"), ((3, 7), "kafka.tools.ConsoleProducer")),
    "kafka-console-consumer": (((3, 8), f"{_TOOLS}.consumer.ConsoleConsumer"), ((3, 7), "kafka.tools.ConsoleConsumer")),
    "kafka-consumer-groups": (
        ((3, 8), f"{_TOOLS}.consumer.group.ConsumerGroupCommand"),
        ((3, 7), "kafka.admin.ConsumerGroupCommand"),
    ),
    "kafka-leader-election": (((3, 7), f"{_TOOLS}.LeaderElectionCommand"),),
    "kafka-server-start": (((3, 3), "kafka.Kafka"),),
}


def main_class(tool: str, version: str) -> str:
    """Return the Java class that a script, such as `kafka-configs`, runs in that release.

    Raises ValueError for an unknown tool, a malformed version, or a release that is too old.
    """
    classes = _MAIN_CLASSES.get(tool)
    if classes is None:
        raise ValueError(f"unknown Kafka tool: {tool!r} (known: {', '.join(sorted(_MAIN_CLASSES))})")
    major, minor, _ = parse_version(version)
    for first_release, class_name in classes:
        if (major, minor) >= first_release:
            return class_name
    oldest_major, oldest_minor = min(first_release for first_release, _ in classes)
    raise ValueError(f"Kafka {version} is too old: {tool} is supported from {oldest_major}.{oldest_minor} on")
