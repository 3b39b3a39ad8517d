"""Decides whether a cluster uses the features that the defects of patch releases concern.

A condition holds unless the facts rule it out. Those named ``may_`` read no topic configs, since each planned
restart asks.
"""

from __future__ import annotations

from collections.abc import Callable

from kafkaproto.config.values import whole_number
from kafkaproto.constants import OFFSETS_TOPIC, ConfigResourceType
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.upgrade.checks.static_validation import is_whole_file
from mockcontroller.upgrade.facts.dynamic_configs import DynamicConfigs
from mockcontroller.upgrade.facts.members import Member
from mockcontroller.upgrade.facts.node_settings import read_setting
from mockcontroller.upgrade.facts.situation import Situation
from mockcontroller.upgrade.facts.unknown import Unknown

_TIERED_TOPIC = "remote.storage.enable"
_RETENTION_BYTES = "retention.bytes"
PATCH_TOPIC_CONFIGS = (_TIERED_TOPIC, _RETENTION_BYTES)
"""The topic configs that an inspection through brokers must request for these conditions."""

QUOTA_CALLBACK = "client.quota.callback.class"
_TIERED_BROKER = "remote.log.storage.system.enable"
_BROKER_RETENTION_BYTES = "log.retention.bytes"
_NO_LIMIT = "-1"
_MIGRATION_POLICY = "group.consumer.migration.policy"
_GROUP_VERSION = "group.version"
_EXCERPT = Unknown("the file is an excerpt", inherent=True)


def may_use_tiered_storage(situation: Situation) -> bool:
    """Return whether a broker may have tiered storage enabled."""
    return _may_have_setting(situation, _TIERED_BROKER, lambda value: value == "true")


def may_use_quota_callback(situation: Situation) -> bool:
    """Return whether a broker may have a custom quota callback."""
    return _may_have_setting(situation, QUOTA_CALLBACK, bool)


def may_downgrade_groups(situation: Situation) -> bool:
    """Return whether a group may use the consumer protocol (KIP-848), and return to the classic one while online."""
    if not _may_have_consumer_protocol(situation):
        return False
    return _may_have_setting(situation, _MIGRATION_POLICY, lambda policy: policy not in ("upgrade", "disabled"))


def may_forbid_group_migration(situation: Situation) -> bool:
    """Return whether a group may use the consumer protocol on a broker that allows no change of protocol."""
    if not _may_have_consumer_protocol(situation):
        return False
    return _may_have_setting(situation, _MIGRATION_POLICY, lambda policy: policy == "disabled")


def _may_have_consumer_protocol(situation: Situation) -> bool:
    facts = situation.facts
    # Kafka creates this topic for the first group. Without the log, ACLs may hide it.
    may_have_groups = isinstance(facts.log, Unknown) or OFFSETS_TOPIC in facts.topic_names
    return may_have_groups and (isinstance(facts.levels, Unknown) or situation.get_level(_GROUP_VERSION) > 0)


def _may_have_setting(situation: Situation, name: str, matches: Callable[[str], bool]) -> bool:
    """Return whether a broker may start with a matching value, which is in lower case, and empty if it is not set."""
    if not situation.broker_members:
        # Only the log shows that there are no brokers.
        return isinstance(situation.facts.log, Unknown)
    values = (_read_next_value(member, name) for member in situation.broker_members)
    return any(isinstance(value, Unknown) or matches(value.strip().lower()) for value in values)


def _read_next_value(member: Member, name: str, default: str = "") -> str | Unknown:
    """Return the static value that a node starts with. An excerpt of its file does not show that a config is unset."""
    properties = member.config.next
    if isinstance(properties, Unknown) or name in properties or is_whole_file(properties):
        return read_setting(properties, name, default)
    return _EXCERPT if member.config.is_from_file else read_setting(member.config.current, name, default)


def list_size_limited_tiered_topics(situation: Situation, configs: DynamicConfigs) -> list[str]:
    """Return the tiered topics that have a ``retention.bytes``, or may inherit one."""
    broker_limits = [_read_broker_limit(member, configs) for member in situation.broker_members]
    inherits_limit = not broker_limits or any(map(_is_limit, broker_limits))

    names = []
    for owner in configs.find_owners(_TIERED_TOPIC):
        values = configs[owner]
        is_tiered = owner.type == ConfigResourceType.TOPIC and values[_TIERED_TOPIC].strip().lower() == "true"
        has_limit = _is_limit(values[_RETENTION_BYTES]) if _RETENTION_BYTES in values else inherits_limit
        if is_tiered and has_limit:
            names.append(owner.name)
    return sorted(names)


def _read_broker_limit(member: Member, configs: DynamicConfigs) -> str | Unknown:
    for owner in (Resource(ConfigResourceType.BROKER, str(member.node_id)), ALL_BROKERS):
        if _BROKER_RETENTION_BYTES in configs.get(owner, {}):
            return configs[owner][_BROKER_RETENTION_BYTES]
    return _read_next_value(member, _BROKER_RETENTION_BYTES, _NO_LIMIT)


def _is_limit(value: str | Unknown) -> bool:
    size = None if isinstance(value, Unknown) else whole_number(value.strip(), bits=64)
    return size is None or size >= 0
