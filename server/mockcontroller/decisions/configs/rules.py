"""The rules for the values of configs: Kafka's own, and those of the file that ``--config-constraints`` names.

The module is imported when the first value is checked.
"""

from __future__ import annotations

from dataclasses import replace
from functools import lru_cache
from typing import NamedTuple

from kafkaproto.config.builtin import NEW_TOPIC_CONFIGS, broker_configs, topic_configs
from kafkaproto.config.constraints import Constraints
from kafkaproto.config.definitions import ConfigDef, ConfigKey, Violation
from kafkaproto.config.validators import at_least, regex
from kafkaproto.config.values import ConfigType
from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions.release_changes import BOUNDS, KRAFT_ONLY
from mockcontroller.options.configs import ConfigSettings


class ConfigRules(NamedTuple):
    """Definitions of the configs of brokers and topics."""

    broker: ConfigDef
    topic: ConfigDef

    def of(self, resource_type: int) -> ConfigDef:
        """The definitions of topics, or those of brokers."""
        return self.topic if resource_type == ConfigResourceType.TOPIC else self.broker

    def violations(self, resource_type: int, name: str, value: str, metadata_version: int | None) -> list[Violation]:
        """The rules that the value breaks. Without a metadata.version only Kafka's own rules are looked at.

        A config that has no definition breaks none.
        """
        return self.of(resource_type).violations(name, value, metadata_version)

    def list_of(self, resource_type: int, name: str) -> ConfigKey | None:
        """The config of exactly that name, if its values are lists, to which entries can be added.

        ``None`` for all others. As at a real controller, this includes configs with the prefix of a listener.
        """
        key = self.of(resource_type).keys.get(name)
        return key if key is not None and key.type is ConfigType.LIST else None


def rules_of(settings: ConfigSettings) -> ConfigRules:
    """The rules of a node."""
    return _rules(settings.constraints, settings.release)


# In one process, few nodes at a time have rules of their own.
@lru_cache(maxsize=16)
def _rules(constraints: Constraints | None, release: str) -> ConfigRules:
    broker, topic = broker_configs(), _topic_configs(release)
    if constraints is not None:
        broker, topic = constraints.broker(broker), constraints.topic(topic)
    later = {name for since, names in NEW_TOPIC_CONFIGS.items() if not is_since(release, since) for name in names}
    topic = ConfigDef({name: key for name, key in topic.keys.items() if name not in later})
    return ConfigRules(broker, topic)


def _topic_configs(release: str) -> ConfigDef:
    """The newest definitions, with the bounds and the since removed configs of that release."""
    keys = dict(topic_configs().keys)
    for name, bound in BOUNDS.items():
        if bound.old_lowest is not None and not is_since(release, bound.release):
            keys[name] = replace(keys[name], validator=at_least(bound.old_lowest))
    configs = ConfigDef(keys)
    if not is_since(release, KRAFT_ONLY):
        configs.define("message.format.version", ConfigType.STRING, "3.0-IV1", regex(r"\d\.\d+(\.\d+)*(-IV\d)?"))
        configs.define("message.downconversion.enable", ConfigType.BOOLEAN, "true")
        configs.define("message.timestamp.difference.max.ms", ConfigType.LONG, 2**63 - 1, at_least(0))
    return configs
