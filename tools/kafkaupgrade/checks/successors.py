"""Decides whether the value of a removed config can move to its successors, the configs that replace it."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.builtin import broker_synonym, definitions
from kafkaproto.config.values import whole_number
from kafkaproto.kraft.controller_rules.release_changes import Removal
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaupgrade.checks.static_validation import is_whole_file
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.unknown import Unknown

_LAST_RELEASE_BEFORE_REMOVAL = "3.9"
"""The last release that defines both the removed topic configs and their successors."""


def is_valid_for_successors(owner: Resource, value: str, removal: Removal) -> bool:
    """Return whether the value is a number that every successor accepts.

    Only numbers are moved, because the successors of the other removed configs hold a secret or have another syntax.
    """
    config_type = "topic" if owner.type == ConfigResourceType.TOPIC else "broker"
    config_definitions = definitions(config_type, removal.release)
    is_rejected = any(
        config_definitions.violations(successor, value, metadata_version=None) for successor in removal.successors
    )
    return whole_number(value, bits=64) is not None and not is_rejected


def may_shadow_topics(configs: DynamicConfigs, brokers: Collection[Member], name: str, removal: Removal) -> bool:
    """Return whether a broker's config may take precedence over this removed topic config.

    Kafka 3.6 to 3.9 prefer a successor even if the topic only inherits it. A broker passes its own value of the removed
    config on to topics as the value of the successors.
    """
    if not removal.successors:
        return False

    dynamic_configs = [configs.get(ALL_BROKERS, {})]
    for broker in brokers:
        owner = Resource(ConfigResourceType.BROKER, str(broker.node_id))
        dynamic_configs.append(configs.get(owner, {}))

    topic_config_names = (name, *removal.successors)
    synonyms = [
        broker_synonym(topic_config, release=_LAST_RELEASE_BEFORE_REMOVAL) for topic_config in topic_config_names
    ]
    broker_config_names = [synonym for synonym in synonyms if synonym]
    return _may_set_any(broker_config_names, dynamic_configs=dynamic_configs, brokers=brokers)


def may_shadow_broker(configs: DynamicConfigs, brokers: Collection[Member], owner: Resource, removal: Removal) -> bool:
    """Return whether a successor that the owner inherits may take precedence over its removed dynamic config."""
    if owner == ALL_BROKERS:
        return _may_set_any(removal.successors, dynamic_configs=[], brokers=brokers)
    cluster_wide_configs = configs.get(ALL_BROKERS, {})
    owning_brokers = [broker for broker in brokers if str(broker.node_id) == owner.name]
    return _may_set_any(removal.successors, dynamic_configs=[cluster_wide_configs], brokers=owning_brokers)


def _may_set_any(names: Collection[str], *, dynamic_configs: Iterable[Properties], brokers: Iterable[Member]) -> bool:
    """Return whether any of the names may be set in these dynamic configs, or in the brokers' static configs."""
    if not names:
        return False

    all_configs = list(dynamic_configs)
    for broker in brokers:
        static_configs = broker.config.current
        if isinstance(static_configs, Unknown) or (broker.config.is_from_file and not is_whole_file(static_configs)):
            # The part that was not read may set any name.
            return True
        all_configs.append(static_configs)
    return any(not configs.keys().isdisjoint(names) for configs in all_configs)
