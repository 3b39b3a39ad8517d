"""Decides whether a cluster uses the features that the defects of patch releases concern.

A condition holds unless the facts rule it out. A feature that the plan enables counts as used, since the cluster keeps
its binaries afterwards. No condition reads topic configs, since each planned restart evaluates them all.
"""

from __future__ import annotations

from collections.abc import Callable

from kafkaproto.common.constants import OFFSETS_TOPIC, TRANSACTIONS_TOPIC
from kafkaupgrade.checks.static_validation import is_whole_file
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

TIERED_TOPIC = "remote.storage.enable"
RETENTION_BYTES = "retention.bytes"
PATCH_TOPIC_CONFIGS = (TIERED_TOPIC, RETENTION_BYTES)
"""The topic configs that an inspection through brokers must request, so that a warning can name topics."""

QUOTA_CALLBACK = "client.quota.callback.class"
TIERED_BROKER = "remote.log.storage.system.enable"
_MIGRATION_POLICY = "group.consumer.migration.policy"
_EXCERPT = Unknown("the file is an excerpt", inherent=True)


def may_use_tiered_storage(situation: Situation) -> bool:
    """Return whether a broker may have tiered storage enabled."""
    return _may_have_setting(situation, TIERED_BROKER, lambda value: value == "true")


def may_use_quota_callback(situation: Situation) -> bool:
    """Return whether a broker may have a custom quota callback."""
    return _may_have_setting(situation, QUOTA_CALLBACK, bool)


def may_have_followers(situation: Situation) -> bool:
    """Return whether a node may replicate a log from another. Brokers do so with the metadata log too."""
    return len(situation.members) > 1 or _may_hide_brokers(situation)


def may_use_transactions(situation: Situation) -> bool:
    """Return whether a transactional producer may have used the cluster."""
    return _may_have_topic(situation, TRANSACTIONS_TOPIC)


def may_have_groups(situation: Situation) -> bool:
    """Return whether a group of any protocol may exist."""
    return _may_have_topic(situation, OFFSETS_TOPIC)


def may_have_consumer_groups(situation: Situation) -> bool:
    """Return whether a group may use the consumer protocol (KIP-848)."""
    return may_have_groups(situation) and _may_enable(situation, "group.version")


def may_have_share_groups(situation: Situation) -> bool:
    """Return whether a group may use the share protocol (KIP-932)."""
    return may_have_groups(situation) and _may_enable(situation, "share.version")


def may_have_streams_groups(situation: Situation) -> bool:
    """Return whether a group may use the streams protocol (KIP-1071)."""
    return may_have_groups(situation) and _may_enable(situation, "streams.version")


def may_downgrade_groups(situation: Situation) -> bool:
    """Return whether a group may use the consumer protocol, and return to the classic one while online."""
    if not may_have_consumer_groups(situation):
        return False
    return _may_have_setting(situation, _MIGRATION_POLICY, lambda policy: policy not in ("upgrade", "disabled"))


def may_forbid_group_migration(situation: Situation) -> bool:
    """Return whether a group may use the consumer protocol on a broker that allows no change of protocol."""
    if not may_have_consumer_groups(situation):
        return False
    return _may_have_setting(situation, _MIGRATION_POLICY, lambda policy: policy == "disabled")


def _may_hide_brokers(situation: Situation) -> bool:
    """Return whether the source may omit brokers. Only the metadata log shows them all."""
    return isinstance(situation.facts.log, Unknown)


def _may_have_topic(situation: Situation, name: str) -> bool:
    """Return whether an internal topic, which Kafka creates on first use, exists. Without the log, ACLs may hide it."""
    return isinstance(situation.facts.log, Unknown) or name in situation.facts.topic_names


def _may_enable(situation: Situation, feature: str) -> bool:
    """Return whether the feature may be enabled, now or by the plan."""
    if isinstance(situation.facts.levels, Unknown):
        return True
    return situation.get_level(feature) > 0 or situation.raises(feature)


def _may_have_setting(situation: Situation, name: str, matches: Callable[[str], bool]) -> bool:
    """Return whether a broker may start with a matching value, which is in lower case, and empty if it is not set."""
    if not situation.broker_members:
        return _may_hide_brokers(situation)
    values = (read_next_value(member, name) for member in situation.broker_members)
    return any(isinstance(value, Unknown) or matches(value.strip().lower()) for value in values)


def read_next_value(member: Member, name: str, default: str = "") -> str | Unknown:
    """Return the static value that a node starts with. An excerpt of its file does not show that a config is unset."""
    properties = member.config.next
    if isinstance(properties, Unknown) or name in properties or is_whole_file(properties):
        return read_setting(properties, name, default)
    return _EXCERPT if member.config.is_from_file else read_setting(member.config.current, name, default)
