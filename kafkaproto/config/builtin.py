"""Definitions of Kafka's built-in configs for brokers, topics, groups and client metrics.

The definitions are those of the bundled release, from ``kafkaproto.schema.config_facts``. There, ``valid`` is the
description that Kafka's own validator prints. The limits of broker and topic configs are measured, and the limits of
the other configs are parsed from that description. ``builtin_validators`` has the rules that no limit can express.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any

from kafkaproto.config import validators
from kafkaproto.config.builtin_validators import CLIENT_MATCH, VALIDATORS_BY_DESCRIPTION
from kafkaproto.config.definitions import NO_DEFAULT, ConfigDef, Importance
from kafkaproto.config.limits import SWEPT_PARTS, build_validator, get_limits, parse_limits
from kafkaproto.config.release_history import load_facts
from kafkaproto.config.validators import Validator
from kafkaproto.config.values import STRICT_LISTS, ConfigType
from kafkaproto.protocol.releases import RELEASES, is_since
from kafkaproto.schema.config_facts import config_facts

LOG_LEVELS = ("FATAL", "ERROR", "WARN", "INFO", "DEBUG", "TRACE")
"""The levels that a logger can have (KIP-412)."""

_Facts = Mapping[str, Any]
"""The JSON object that describes one config: its type, default, importance and so on."""


@cache
def definitions(part: str, release: str | None = None) -> ConfigDef:
    """Return the config definitions of a part: ``broker``, ``topic``, ``group`` or ``client_metrics``.

    The result is cached and shared, so the caller must not modify it.
    """
    configs = ConfigDef(listener_overrides=part == "broker")
    for name, facts in load_facts(part, release).items():
        config_type = ConfigType(facts["type"])
        default = NO_DEFAULT if facts["required"] else facts["default"]
        validator = _choose_validator(part, name, release or RELEASES[-1], facts)
        configs.define(
            name,
            config_type,
            default_value=default,
            validator=_add_broker_bounds(facts, validator),
            importance=Importance(facts["importance"]),
            internal_config=facts["internal"],
        )
    return configs


def broker_configs() -> ConfigDef:
    """Return a modifiable copy of the config definitions for brokers and controllers."""
    return definitions("broker").copy()


def topic_configs() -> ConfigDef:
    """Return a modifiable copy of the config definitions for topics."""
    return definitions("topic").copy()


def update_mode(name: str, release: str | None = None) -> str:
    """Return how a running broker can change a config: ``read-only``, ``per-broker`` or ``cluster-wide``."""
    facts = load_facts("broker", release).get(name, {})
    return str(facts.get("update_mode", "read-only"))


def broker_synonym(config: str, part: str = "topic", release: str | None = None) -> str | None:
    """Return the name of the broker config that provides the default for a topic or group config, if any."""
    facts = load_facts(part, release).get(config, {})
    return facts.get("broker_config")


def broker_fallbacks(topic_config: str) -> Mapping[str, int]:
    """Return the broker configs that apply if the broker synonym of a topic config has no value.

    The keys are config names in order of precedence. Each value is the length of that config's unit in milliseconds.
    """
    facts = config_facts("topic").get(topic_config, {})
    return {fallback["name"]: fallback["ms"] for fallback in facts.get("broker_fallbacks", ())}


def synonyms(broker_config: str) -> tuple[str, ...]:
    """Return a broker config and its synonyms in order of precedence: the first that has a value applies."""
    facts = config_facts("broker").get(broker_config, {})
    return tuple(facts.get("synonyms", (broker_config,)))


def only_at_listeners(broker_config: str) -> bool:
    """Return whether a running broker accepts a change of this config only under ``listener.name.<listener>.``."""
    facts = config_facts("broker").get(broker_config, {})
    return bool(facts.get("listeners") == "only")


def cluster_wide_at_listeners(broker_config: str) -> bool:
    """Return whether the cluster-wide defaults may also set this config under ``listener.name.<listener>.``."""
    facts = config_facts("broker").get(broker_config, {})
    return bool(facts.get("listeners") == "cluster-wide")


def _may_be_null(facts: _Facts) -> bool:
    return facts["default"] is None and not facts["required"]


def _add_broker_bounds(facts: _Facts, validator: Validator | None) -> Validator | None:
    """Combine the validator of a group config with the bounds that the default broker configs set (KIP-1008)."""
    checks = []
    if validator is not None:
        checks.append(validator)
    if "at_least_config" in facts:
        minimum = int(get_broker_default(facts["at_least_config"]))
        checks.append(validators.at_least(minimum))
    if "at_most_config" in facts:
        maximum = int(get_broker_default(facts["at_most_config"]))
        checks.append(validators.at_most(maximum))
    if "one_of_config" in facts:
        choices = get_broker_default(facts["one_of_config"]).split(",")
        checks.append(validators.in_list(choices))

    if not checks:
        return None
    if len(checks) == 1:
        return checks[0]
    return validators.both(*checks)


def get_broker_default(name: str) -> str:
    """Return the text of a broker config's default in the bundled release."""
    default: str = config_facts("broker")[name]["default"]
    return default


def _choose_validator(part: str, name: str, release: str, facts: _Facts) -> Validator | None:
    """Return a config's validator: a hand-written one if there is one, or else one that is built from its limits."""
    config_type = ConfigType(facts["type"])
    description = facts["valid"]
    allows_duplicates = not is_since(release, STRICT_LISTS)

    # The table's validator for the client metrics config ``match`` has the rule of the newest release.
    if name == "match" and allows_duplicates:
        return validators.list_of(CLIENT_MATCH, duplicates=True)
    if description in VALIDATORS_BY_DESCRIPTION:
        return VALIDATORS_BY_DESCRIPTION[description]

    if part in SWEPT_PARTS:
        limits = get_limits(part, name, release)
    else:
        limits = parse_limits(description)
        if description is not None and config_type is ConfigType.LIST:
            limits["empty_entry"] = False
            if part == "group":
                # Kafka validates the list of a group config before it removes duplicates.
                limits["duplicates"] = allows_duplicates
            else:
                limits["distinct"] = not allows_duplicates
    return build_validator(config_type, limits, allows_null_list=_may_be_null(facts))
