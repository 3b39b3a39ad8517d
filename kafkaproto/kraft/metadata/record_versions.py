"""Selects the version in which a metadata record is written, as real controllers of 4.0 to 4.4 do.

Most records have only one version. For the others the metadata.version decides, except for changes of a broker's
registration and for static configs, where the record's content decides.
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

# The versions of BrokerRegistrationChangeRecord that introduce each field.
_CONTROLLED_SHUTDOWN_CHANGE_VERSION = 1
_LOG_DIRS_CHANGE_VERSION = 2
_CORDONED_LOG_DIRS_CHANGE_VERSION = 3

_PARTITION_VERSIONS = ((ELIGIBLE_LEADER_REPLICAS_LEVEL, 2), (DIRECTORY_ASSIGNMENT_LEVEL, 1))

_VERSIONS_BY_RECORD: Mapping[str, tuple[tuple[int, int], ...]] = {
    "RegisterBrokerRecord": (
        (CORDONED_LOG_DIRS_LEVEL, 4),
        (DIRECTORY_ASSIGNMENT_LEVEL, 3),
        (MIGRATION_LEVEL, 2),
        (CONTROLLED_SHUTDOWN_LEVEL, 1),
    ),
    "PartitionRecord": _PARTITION_VERSIONS,
    "PartitionChangeRecord": _PARTITION_VERSIONS,
}
"""For each record name, pairs of a metadata.version and the record version that it introduces, highest first."""


def record_version(record: Message, metadata_version: int) -> int:
    """Return the version in which the record is written at this metadata.version."""
    if record.NAME == "BrokerRegistrationChangeRecord":
        return _select_registration_change_version(record)
    if getattr(record, "static_configs", None):
        return STATIC_CONFIGS_VERSION
    for level, version in _VERSIONS_BY_RECORD.get(record.NAME, ()):
        if metadata_version >= level:
            return version
    return 0


def _select_registration_change_version(record: Message) -> int:
    """Return the lowest version of BrokerRegistrationChangeRecord that has the fields which the record sets."""
    if getattr(record, "cordoned_log_dirs", None) is not None:
        return _CORDONED_LOG_DIRS_CHANGE_VERSION
    if getattr(record, "log_dirs", None):
        return _LOG_DIRS_CHANGE_VERSION
    if getattr(record, "in_controlled_shutdown", 0):
        return _CONTROLLED_SHUTDOWN_CHANGE_VERSION
    # Fencing and unfencing are always written in version 0, whatever the metadata.version.
    return 0
