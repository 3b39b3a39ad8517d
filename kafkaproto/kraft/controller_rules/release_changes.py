"""The changes in each Kafka release that matter to an upgrade. Both the planner and the mock use them.

A constant that holds a release names the first release with the behaviour.

The sources are Kafka's upgrade notes and a comparison of the config definitions of 3.6 to 4.4.
``make long NAME=upgrade-test`` confirms them on real nodes.
The values that each release rejects are measured, and are in ``kafkaproto.config``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

KRAFT_ONLY = "4.0"
"""From this release on, there is no ZooKeeper migration and no metadata.version below `MINIMUM_LEVEL`."""
MINIMUM_LEVEL = 7
"""The level of metadata.version 3.3-IV3."""
ATOMIC_FEATURE_UPDATES = "4.0"
"""Earlier releases decide on each feature of a request separately, and ignore dependencies."""
KRAFT_VERSION_UPGRADE = "4.1"
"""Earlier releases store kraft.version like any other feature, and the quorum stays static."""
IGNORED_KRAFT_VERSION_RECORD = "4.0"
"""From this release on, as measured on 4.0.2, a node does not replay a FeatureLevelRecord of kraft.version."""
IGNORED_ZK_MIGRATION_READY = "4.0"
"""From this release on, a controller's registration is stored with ZkMigrationReady false, whatever it requests."""
FULL_BROKER_REGISTRATION = "3.9"
"""A broker that registers at an earlier controller omits every feature but metadata.version (KAFKA-17492)."""
STATIC_VOTER_EDITS = "3.8"
"""Earlier releases do not start if controller.quorum.voters differs from their quorum-state file."""
PRE_VOTES = "4.0"
"""A follower starts an election only if a majority would vote for it, and until then names its old leader."""
AUTO_JOINS = "4.2"
"""Earlier releases ignore controller.quorum.auto.join.enable."""
IGNORES_REMOVED_CONFIGS = "4.2"
"""From 4.0 to 4.2.0, a topic that has a removed config rejects every other config change. 4.2.1 accepts them."""
ALWAYS_IGNORES_REMOVED_CONFIGS = "4.3"
"""The first release line that ignores removed configs in all its patch releases, which no request can tell apart."""
CAPS_MIN_ISR = "3.7"
"""From this release on, a partition with fewer replicas than min.insync.replicas needs only all of them in sync."""
GROUP_CONFIGS = "4.0"
"""Earlier releases have no config resources of type GROUP."""
CLIENT_METRICS_DEFAULTS = "4.1"
"""Earlier releases describe only the values that a client metrics subscription sets."""
WRITABLE_THROTTLE_RATES = "4.3"
"""Earlier releases describe the replication throttle rates as read-only, although they accept changes."""
COMMIT_GROUP_NOT_FOUND = "4.0"
"""Earlier releases return ILLEGAL_GENERATION for a member's commit to an unknown group, in every version."""
TRIMS_STATE_FILTERS = "4.0"
"""Earlier releases do not strip whitespace from the state filters of ListGroups."""
GROUP_CONFIG_SYNONYMS = "4.3"
"""Earlier releases do not list broker configs as the synonyms of a group's configs."""
REGISTERED_CONTROLLER_CONFIGS = "4.3"
"""Earlier releases alter a controller's configs only if it is in controller.quorum.voters."""
CORDONING = "4.3"
"""Earlier releases do not know cordoned.log.dirs, and store any value of it."""
CORDONS_BLOCK_ASSIGNMENTS = "4.4"
"""Earlier releases, as measured on 4.3.1, accept a manual assignment or a reassignment to a cordoned broker."""
REJECTS_NON_FINITE_QUOTAS = "4.4"
"""Earlier releases accept NaN for any client quota, and infinity for a fractional one."""
INDEXES_QUOTAS = "4.4"
"""Earlier releases scan all quota entities for a filter, and so list the matches in another order."""
REJECTS_LONG_SESSIONS = "4.2"
"""Earlier releases serve a client whose SASL session would last over 292 years."""
TIMESTAMP_BOUNDS = "3.6"
"""Earlier releases lack the configs that replace message.timestamp.difference.max.ms."""


class Removal(NamedTuple):
    """A config that has no effect from ``release`` on. Its value belongs in each of ``successors``."""

    release: str
    successors: tuple[str, ...] = ()


_TIMESTAMP_BOUND_CONFIGS = ("message.timestamp.before.max.ms", "message.timestamp.after.max.ms")

REMOVED_TOPIC_CONFIGS: Mapping[str, Removal] = {
    "message.format.version": Removal("4.0"),
    "message.downconversion.enable": Removal("4.0"),
    "message.timestamp.difference.max.ms": Removal("4.0", _TIMESTAMP_BOUND_CONFIGS),
}
REMOVED_BROKER_CONFIGS: Mapping[str, Removal] = {
    "log.message.format.version": Removal("4.0"),
    "log.message.downconversion.enable": Removal("4.0"),
    "log.message.timestamp.difference.max.ms": Removal(
        "4.0", tuple(f"log.{name}" for name in _TIMESTAMP_BOUND_CONFIGS)
    ),
    "delegation.token.master.key": Removal("4.0", ("delegation.token.secret.key",)),
    "metrics.jmx.blacklist": Removal("4.0", ("metrics.jmx.exclude",)),
    "metrics.jmx.whitelist": Removal("4.0", ("metrics.jmx.include",)),
    "auto.include.jmx.reporter": Removal("4.0"),
    "inter.broker.protocol.version": Removal("4.0"),
    "offsets.commit.required.acks": Removal("4.0"),
    "zookeeper.connect": Removal("4.0"),
    "group.coordinator.new.enable": Removal("4.1"),
    "group.share.enable": Removal("4.3"),
}

_OAUTH = "org.apache.kafka.common.security.oauthbearer"
REMOVED_CLASSES: Mapping[str, Removal] = {
    f"{_OAUTH}.secured.{name}": Removal("4.0", (f"{_OAUTH}.{name}",))
    for name in ("OAuthBearerLoginCallbackHandler", "OAuthBearerValidatorCallbackHandler")
}

JWKS_URL = "sasl.oauthbearer.jwks.endpoint.url"


class Requirement(NamedTuple):
    """A config that requires another one.

    From ``release`` on, a node that sets ``config`` starts only if it also sets ``needs``, or sets ``waiver`` to true.
    """

    release: str
    config: str
    needs: str
    waiver: str


REQUIREMENTS = tuple(
    Requirement(
        "4.4",
        config=JWKS_URL,
        needs=f"sasl.oauthbearer.expected.{claim}",
        waiver=f"sasl.oauthbearer.allow.unverified.{claim}",
    )
    for claim in ("audience", "issuer")
)

FEATURE_EFFECTS: Mapping[str, str] = {
    "kraft.version": "makes the quorum dynamic for good; only after that may controller.quorum.bootstrap.servers "
    "replace controller.quorum.voters",
    "transaction.version": "bumps the producer epoch with each transaction",
    "group.version": "enables the new consumer rebalance protocol",
    "eligible.leader.replicas.version": "makes min.insync.replicas cluster-wide and deletes per-broker values; "
    "disabling it restores nothing",
    "share.version": "enables share groups, whose state topic needs 3 brokers by default",
    "streams.version": "enables the streams rebalance protocol",
}
"""What enabling each feature does, as a phrase that follows the feature's name."""

FEATURE_LOSSES: Mapping[str, str] = {
    "transaction.version": "returns to the old transaction protocol",
    "group.version": "stops the consumers that have group.protocol=consumer",
    "eligible.leader.replicas.version": "stops tracking eligible leaders, and keeps min.insync.replicas cluster-wide",
    "share.version": "stops all share groups",
    "streams.version": "stops the streams groups: applications that have group.protocol=streams",
}
"""What disabling each feature does, in the same form."""
