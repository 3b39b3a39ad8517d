"""Decides whether the value of a removed config can move to the configs that replace it."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from kafkaproto.config.builtin import broker_synonym, definitions
from kafkaproto.config.values import whole_number
from kafkaproto.constants import ConfigResourceType
from mockcontroller.decisions.release_changes import Removal
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.upgrade.facts import DynamicConfigs, Properties
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.static_validation import is_whole_file
from mockcontroller.upgrade.unknown import Unknown

_LAST_WITH_BOTH = "3.9"
"""The last release that defines both the removed topic configs and their successors."""


def is_valid_for_successors(owner: Resource, value: str, removal: Removal) -> bool:
    """Only numbers move. The successors of other configs hold a secret or have another syntax."""
    configs = definitions("topic" if owner.type == ConfigResourceType.TOPIC else "broker", removal.release)
    is_rejected = any(configs.violations(successor, value, None) for successor in removal.successors)
    return whole_number(value, 64) is not None and not is_rejected


def may_shadow_topics(configs: DynamicConfigs, brokers: Collection[Member], name: str, removal: Removal) -> bool:
    """Whether a broker's config may take precedence over this removed topic config.

    Kafka 3.6 to 3.9 prefer a successor even if it is only inherited. A broker passes its own removed config on to
    topics as the successors.
    """
    if not removal.successors:
        return False
    owners = [ALL_BROKERS, *(Resource(ConfigResourceType.BROKER, str(broker.node_id)) for broker in brokers)]
    levels = [configs.get(owner, {}) for owner in owners]
    synonyms = [broker_synonym(each, release=_LAST_WITH_BOTH) for each in (name, *removal.successors)]
    return _may_set_any(levels, brokers, list(filter(None, synonyms)))


def may_shadow_broker(configs: DynamicConfigs, brokers: Collection[Member], owner: Resource, removal: Removal) -> bool:
    """Whether a successor that the owner inherits may take precedence over its removed dynamic config."""
    if owner == ALL_BROKERS:
        return _may_set_any([], brokers, removal.successors)
    own = [broker for broker in brokers if str(broker.node_id) == owner.name]
    return _may_set_any([configs.get(ALL_BROKERS, {})], own, removal.successors)


def _may_set_any(dynamic_levels: Iterable[Properties], brokers: Iterable[Member], names: Collection[str]) -> bool:
    """Whether one of the names may be among these dynamic configs, or the brokers' static ones."""
    levels = list(dynamic_levels)
    for broker in brokers:
        static = broker.config.current
        if isinstance(static, Unknown) or (broker.config.is_from_file and not is_whole_file(static)):
            # The part that was not read may set it.
            return bool(names)
        levels.append(static)
    return any(name in level for name in names for level in levels)
