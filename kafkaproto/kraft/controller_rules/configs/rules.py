"""The rules for config values: Kafka's own rules, and the constraints of ``--config-constraints``.

The module is imported when the first value is checked.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.builtin import definitions
from kafkaproto.config.constraints import Constraints
from kafkaproto.config.definitions import ConfigDef, ConfigKey, Violation
from kafkaproto.config.values import ConfigType
from kafkaproto.kraft.controller_rules.options import ValidationSettings
from kafkaproto.protocol.releases import RELEASES


class ReleaseConfigDef(ConfigDef):
    """Config definitions that record which Kafka release they belong to."""

    release: str


def release_of_definitions(configs: ConfigDef) -> str:
    """Return the release that the definitions belong to, or the latest release if they do not record one."""
    return configs.release if isinstance(configs, ReleaseConfigDef) else RELEASES[-1]


class ConfigRules(NamedTuple):
    """Definitions of the configs of brokers and topics."""

    broker: ConfigDef
    topic: ConfigDef

    def of(self, resource_type: int) -> ConfigDef:
        """Return the topic definitions for a topic resource, and the broker definitions for any other type."""
        return self.topic if resource_type == ConfigResourceType.TOPIC else self.broker

    def violations(self, resource_type: int, name: str, value: str, metadata_version: int | None) -> list[Violation]:
        """Return the rules that the value violates.

        Without a metadata.version, only Kafka's own rules apply. A config without a definition has no rules.
        """
        return self.of(resource_type).violations(name, value, metadata_version)

    def list_of(self, resource_type: int, name: str) -> ConfigKey | None:
        """Return the definition of a config of type LIST, or ``None`` for any other config.

        The name must match exactly. As on a real controller, a name with a listener prefix does not match.
        """
        key = self.of(resource_type).keys.get(name)
        if key is None or key.type is not ConfigType.LIST:
            return None
        return key


def rules_of(settings: ValidationSettings) -> ConfigRules:
    """Return the rules of a node with these settings."""
    return build_rules(settings.constraints, settings.release)


# A small cache is enough, because few nodes in one process have different rules at the same time.
@lru_cache(maxsize=16)
def build_rules(constraints: Constraints | None, release: str = RELEASES[-1]) -> ConfigRules:
    """Return the rules of a release, with the constraints applied."""
    return ConfigRules(
        broker=_build_definitions("broker", constraints, release),
        topic=_build_definitions("topic", constraints, release),
    )


def _build_definitions(part: str, constraints: Constraints | None, release: str) -> ConfigDef:
    """Build the release's definitions for ``part``, which is ``broker`` or ``topic``, with the constraints added."""
    keys = definitions(part, release).keys
    if constraints is not None:
        keys = _add_constraints(keys, part, constraints)
    configs = ReleaseConfigDef(keys, listener_overrides=part == "broker")
    configs.release = release
    return configs


def _add_constraints(keys: Mapping[str, ConfigKey], part: str, constraints: Constraints) -> dict[str, ConfigKey]:
    """Return the keys of a release with the constraints applied."""
    is_broker = part == "broker"
    # A constraint may name a config that only a later release has, so those configs must be defined too.
    newer_keys = {name: key for name, key in definitions(part).keys.items() if name not in keys}
    constrain = constraints.broker if is_broker else constraints.topic
    constrained = constrain(ConfigDef({**keys, **newer_keys}, listener_overrides=is_broker))

    result: dict[str, ConfigKey] = {}
    for name, key in constrained.keys.items():
        if name in newer_keys:
            # Only a constrained broker config stays defined, because brokers of the later release may report it.
            is_constrained = key is not newer_keys[name]
            if not (is_broker and is_constrained):
                continue
        result[name] = key
    return result
