"""The rules for the values of configs: Kafka's own, and those of the file that ``--config-constraints`` names.

The module is imported when the first value is checked.
"""

from __future__ import annotations

from functools import lru_cache
from typing import NamedTuple

from kafkaproto.config.builtin import definitions
from kafkaproto.config.constraints import Constraints
from kafkaproto.config.definitions import ConfigDef, ConfigKey, Violation
from kafkaproto.config.values import ConfigType
from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.releases import RELEASES
from mockcontroller.options.configs import ConfigSettings


class ReleaseConfigDef(ConfigDef):
    """The definitions of one release."""

    release: str


def release_of_definitions(configs: ConfigDef) -> str:
    return configs.release if isinstance(configs, ReleaseConfigDef) else RELEASES[-1]


class ConfigRules(NamedTuple):
    """Definitions of the configs of brokers and topics."""

    broker: ConfigDef
    topic: ConfigDef

    def of(self, resource_type: int) -> ConfigDef:
        """The definitions of topics, or those of brokers."""
        return self.topic if resource_type == ConfigResourceType.TOPIC else self.broker

    def violations(self, resource_type: int, name: str, value: str, metadata_version: int | None) -> list[Violation]:
        """The rules that the value violates. Without a metadata.version, only Kafka's own apply.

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
    return ConfigRules(*(_definitions(part, constraints, release) for part in ("broker", "topic")))


def _definitions(part: str, constraints: Constraints | None, release: str) -> ConfigDef:
    keys, is_broker = definitions(part, release).keys, part == "broker"
    if constraints is not None:
        # A constraint may name a config that only a later release has. Brokers of that release may report it.
        later = {name: key for name, key in definitions(part).keys.items() if name not in keys}
        constrain = constraints.broker if is_broker else constraints.topic
        keys = constrain(ConfigDef({**keys, **later}, listener_overrides=is_broker)).keys
        keys = {name: key for name, key in keys.items() if name not in later or (is_broker and key is not later[name])}
    configs = ReleaseConfigDef(keys, listener_overrides=is_broker)
    configs.release = release
    return configs
