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
    levels = [configs.get(ALL_BROKERS, {}), *_list_static_levels(brokers)]
    levels += [configs.get(Resource(ConfigResourceType.BROKER, str(broker.node_id)), {}) for broker in brokers]
    names = [broker_synonym(each, release=_LAST_WITH_BOTH) for each in (name, *removal.successors)]
    return _sets_any(levels, filter(None, names))


def may_shadow_broker(configs: DynamicConfigs, brokers: Collection[Member], owner: Resource, removal: Removal) -> bool:
    """Whether a successor that the owner inherits may take precedence over its removed dynamic config."""
    if owner == ALL_BROKERS:
        return _sets_any(_list_static_levels(brokers), removal.successors)
    own = [broker for broker in brokers if str(broker.node_id) == owner.name]
    return _sets_any([configs.get(ALL_BROKERS, {}), *_list_static_levels(own)], removal.successors)


def _list_static_levels(brokers: Iterable[Member]) -> list[Properties]:
    return [broker.config.current for broker in brokers if not isinstance(broker.config.current, Unknown)]


def _sets_any(levels: Collection[Properties], names: Iterable[str]) -> bool:
    return any(name in level for name in names for level in levels)
