"""Numbers and names in Kafka's messages that the message definitions don't explain.

API keys and error codes are in ``protocol.api_keys`` and ``protocol.error_codes``, which are generated.
"""

from __future__ import annotations

import uuid
from enum import IntEnum
from typing import Final

SUBSCRIPTION: Final = "ConsumerProtocolSubscription"
ASSIGNMENT: Final = "ConsumerProtocolAssignment"
CONSUMER_MESSAGES: Final = (SUBSCRIPTION, ASSIGNMENT)
"""The names of the messages that the members of a consumer group exchange with each other."""

TOPIC_NAME_PATTERN: Final = r"[A-Za-z0-9._-]{1,249}"
"""The characters and the length that Kafka allows."""
RECORDS_MAX: Final = 10_000
"""The most metadata records that a controller writes for one request."""
PARTITIONS_MAX: Final = 10_000
"""The most partitions that one request may create on a real controller."""

METADATA_TOPIC: Final = "__cluster_metadata"
METADATA_TOPIC_ID: Final = uuid.UUID(int=1)
METADATA_PARTITION: Final = f"{METADATA_TOPIC}-0"
"""The name of the directory of the metadata topic's only partition."""

DEBUGGING_REPLICA_ID: Final = -2
"""With this replica id, any replica responds to ListOffsets, and with its log end offset."""

# The topics of the coordinators.
OFFSETS_TOPIC: Final = "__consumer_offsets"
TRANSACTIONS_TOPIC: Final = "__transaction_state"
SHARE_STATE_TOPIC: Final = "__share_group_state"
COORDINATOR_TOPICS: Final = (OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC)
"""In the order of the key types of FindCoordinator."""

# The endpoint types of DescribeCluster.
BROKER_ENDPOINTS: Final = 1
CONTROLLER_ENDPOINTS: Final = 2

# Names of node configs.
PROCESS_ROLES = "process.roles"
STATIC_VOTERS = "controller.quorum.voters"
QUORUM_BOOTSTRAP_SERVERS = "controller.quorum.bootstrap.servers"
AUTO_JOIN = "controller.quorum.auto.join.enable"
PRINCIPAL_MAPPING_RULES = "ssl.principal.mapping.rules"
MIN_INSYNC_REPLICAS = "min.insync.replicas"
CORDONED_LOG_DIRS = "cordoned.log.dirs"
LISTENER_PREFIX = "listener.name."
"""The prefix of a config that applies to one listener."""

DEFAULT_MIN_INSYNC_REPLICAS = "1"
ANONYMOUS = "User:ANONYMOUS"
"""The principal of a client that has not authenticated."""


class SecurityProtocol(IntEnum):
    """The security protocol of a listener."""

    PLAINTEXT = 0
    SSL = 1
    SASL_PLAINTEXT = 2
    SASL_SSL = 3


class UpgradeType(IntEnum):
    """The kind of a feature update. Only an unsafe downgrade may lose metadata."""

    UPGRADE = 1
    SAFE_DOWNGRADE = 2
    UNSAFE_DOWNGRADE = 3


class ConfigResourceType(IntEnum):
    """The type of a config resource."""

    TOPIC = 2
    BROKER = 4
    BROKER_LOGGER = 8
    CLIENT_METRICS = 16
    GROUP = 32


class ConfigOperation(IntEnum):
    """An IncrementalAlterConfigs operation. APPEND and SUBTRACT apply to lists."""

    SET = 0
    DELETE = 1
    APPEND = 2
    SUBTRACT = 3


class ConfigSource(IntEnum):
    """The source of a config's value. Any other number is read as UNKNOWN."""

    UNKNOWN = 0
    DYNAMIC_TOPIC_CONFIG = 1
    DYNAMIC_BROKER_CONFIG = 2
    DYNAMIC_DEFAULT_BROKER_CONFIG = 3
    STATIC_BROKER_CONFIG = 4
    DEFAULT_CONFIG = 5
    DYNAMIC_BROKER_LOGGER_CONFIG = 6
    DYNAMIC_CLIENT_METRICS_CONFIG = 7
    DYNAMIC_GROUP_CONFIG = 8

    @classmethod
    def _missing_(cls, value: object) -> ConfigSource:
        return cls.UNKNOWN


class AclResourceType(IntEnum):
    """The resource type of an ACL. ANY is only for filters."""

    UNKNOWN = 0
    ANY = 1
    TOPIC = 2
    GROUP = 3
    CLUSTER = 4
    TRANSACTIONAL_ID = 5
    DELEGATION_TOKEN = 6
    USER = 7


class PatternType(IntEnum):
    """The way in which an ACL matches resource names. ANY and MATCH are only for filters."""

    UNKNOWN = 0
    ANY = 1
    MATCH = 2
    LITERAL = 3
    PREFIXED = 4


class AclOperation(IntEnum):
    """The operation of an ACL. ANY is only for filters. TWO_PHASE_COMMIT exists since Kafka 4.1."""

    UNKNOWN = 0
    ANY = 1
    ALL = 2
    READ = 3
    WRITE = 4
    CREATE = 5
    DELETE = 6
    ALTER = 7
    DESCRIBE = 8
    CLUSTER_ACTION = 9
    DESCRIBE_CONFIGS = 10
    ALTER_CONFIGS = 11
    IDEMPOTENT_WRITE = 12
    CREATE_TOKENS = 13
    DESCRIBE_TOKENS = 14
    TWO_PHASE_COMMIT = 15


class AclPermission(IntEnum):
    """Whether an ACL allows or denies its operation. ANY is only for filters."""

    UNKNOWN = 0
    ANY = 1
    DENY = 2
    ALLOW = 3
