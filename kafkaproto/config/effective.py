"""Resolves the effective value of a broker config through its synonyms, and checks it against constraints."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache
from typing import NamedTuple

from kafkaproto.config.builtin import broker_fallbacks, broker_synonym
from kafkaproto.config.definitions import ConfigDef, Violation, find_broken_rule
from kafkaproto.config.values import ConfigError, whole_number
from kafkaproto.schema.config_facts import config_facts


class EffectiveValue(NamedTuple):
    """The value that applies to a config, and the config that provides it."""

    source: str
    """The name of the config that is set, such as ``log.retention.hours`` for ``log.retention.ms``."""
    text: str
    """The value, converted to the unit of the requested config."""


@cache
def map_fallbacks() -> Mapping[str, Mapping[str, int]]:
    """Map each broker config that has fallbacks to their names and the length of their units in milliseconds."""
    fallbacks = {broker_synonym(name): broker_fallbacks(name) for name in config_facts("topic")}
    return {name: units for name, units in fallbacks.items() if name and units}


def find_effective_value(values: Mapping[str, str | None], name: str) -> EffectiveValue | None:
    """Return the value of a broker config, or else the value of its first fallback that is set to a number."""
    text = values.get(name)
    if text is not None:
        return EffectiveValue(name, text)

    for fallback, unit_ms in map_fallbacks().get(name, {}).items():
        fallback_text = values.get(fallback) or ""
        number = whole_number(fallback_text.strip(), bits=64)
        if number is not None:
            # Any negative time means no limit, which is written as -1.
            milliseconds = max(number * unit_ms, -1)
            return EffectiveValue(fallback, str(milliseconds))
    return None


def find_broken_constraint(configs: ConfigDef, name: str, text: str, level: int) -> str | None:
    """Return the rule of the constraint at metadata.version ``level`` if the value violates it, or else ``None``."""
    key = configs.keys.get(name)
    if key is None:
        return None
    validator = key.mv_validator_at(level)
    if validator is None:
        return None

    try:
        value = configs.parse(name, text)
    except ConfigError:
        # A value of an invalid type violates the definition, not the constraint.
        return None
    return find_broken_rule(key, validator, value)


def find_synonym_violations(values: Mapping[str, str | None], broker: ConfigDef, level: int) -> Iterator[Violation]:
    """Yield a violation for each fallback config whose value violates the constraint of the config it replaces."""
    for name in map_fallbacks():
        effective = find_effective_value(values, name)
        if effective is None or effective.source == name:
            continue
        rule = find_broken_constraint(broker, name, effective.text, level)
        if rule is not None:
            source_text = values[effective.source] or ""
            reason = f"counts as {name}={effective.text}, which {rule}"
            yield Violation(effective.source, source_text, rules=(reason,))
