"""In which version a metadata record is written at a metadata.version, as real controllers of 4.0 to 4.4 do it.

Most records have only one version. For the others the metadata.version decides, except for changes of a broker's
registration and for static configs, where the content decides.
"""

from __future__ import annotations

from collections.abc import Mapping

from kafkaproto.messages.base import Message
from kafkaproto.protocol.levels import (
    CONTROLLED_SHUTDOWN_LEVEL,
    CORDONED_LOG_DIRS_LEVEL,
    DIRECTORY_ASSIGNMENT_LEVEL,
    ELIGIBLE_LEADER_REPLICAS_LEVEL,
    MIGRATION_LEVEL,
)

STATIC_CONFIGS_VERSION = 5
"""The draft KIP's RegisterBrokerRecord version with static configs. No Kafka release reads it."""

_PARTITION = ((ELIGIBLE_LEADER_REPLICAS_LEVEL, 2), (DIRECTORY_ASSIGNMENT_LEVEL, 1))

_STEPS: Mapping[str, tuple[tuple[int, int], ...]] = {
    "RegisterBrokerRecord": (
        (CORDONED_LOG_DIRS_LEVEL, 4),
        (DIRECTORY_ASSIGNMENT_LEVEL, 3),
        (MIGRATION_LEVEL, 2),
        (CONTROLLED_SHUTDOWN_LEVEL, 1),
    ),
    "PartitionRecord": _PARTITION,
    "PartitionChangeRecord": _PARTITION,
}
"""For each record: a metadata.version, and the record's version from there on. The highest comes first."""


def record_version(record: Message, metadata_version: int) -> int:
    """The version to write the record in."""
    if record.NAME == "BrokerRegistrationChangeRecord":
        return _change_version(record)
    if getattr(record, "static_configs", None):
        return STATIC_CONFIGS_VERSION
    for level, version in _STEPS.get(record.NAME, ()):
        if metadata_version >= level:
            return version
    return 0


def _change_version(record: Message) -> int:
    # Fencing and unfencing are always written in version 0, whatever the level.
    if getattr(record, "cordoned_log_dirs", None) is not None:
        return 3
    if getattr(record, "log_dirs", None):
        return 2
    return 1 if getattr(record, "in_controlled_shutdown", 0) else 0
