"""The value that a config has in effect, through its synonyms, and the constraint that such a value violates."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache
from typing import NamedTuple

from kafkaproto.config.builtin import broker_fallbacks, broker_synonym
from kafkaproto.config.definitions import ConfigDef, Violation
from kafkaproto.config.validators import rejects
from kafkaproto.config.values import ConfigError, whole_number
from kafkaproto.schema.config_facts import config_facts


class EffectiveValue(NamedTuple):
    """``source`` is the config that has the value, such as ``log.retention.hours`` for ``log.retention.ms``."""

    source: str
    text: str
    """In the unit of the config that was asked for."""


@cache
def _map_fallbacks() -> Mapping[str, Mapping[str, int]]:
    """The broker configs that others stand in for, and the milliseconds per unit of each."""
    fallbacks = {broker_synonym(name): broker_fallbacks(name) for name in config_facts("topic")}
    return {name: units for name, units in fallbacks.items() if name and units}


def find_effective_value(values: Mapping[str, str | None], name: str) -> EffectiveValue | None:
    """The value of a broker config, or else that of the first of its synonyms that has one."""
    if (text := values.get(name)) is not None:
        return EffectiveValue(name, text)
    for fallback, unit_ms in _map_fallbacks().get(name, {}).items():
        number = whole_number((values.get(fallback) or "").strip(), 64)
        if number is not None:
            # Any negative time means no limit.
            return EffectiveValue(fallback, str(max(number * unit_ms, -1)))
    return None


def find_broken_constraint(configs: ConfigDef, name: str, text: str, level: int) -> str | None:
    """The rule of that level, if the value violates it. A value of another type is left to its own definition."""
    key = configs.keys.get(name)
    validator = None if key is None else key.mv_validator_at(level)
    if validator is None:
        return None
    try:
        return validator.rule if rejects(validator, configs.parse(name, text)) else None
    except ConfigError:
        return None


def find_synonym_violations(values: Mapping[str, str | None], broker: ConfigDef, level: int) -> Iterator[Violation]:
    """The values that violate the constraint of a config that they stand in for."""
    for name in _map_fallbacks():
        value = find_effective_value(values, name)
        if value is None or value.source == name:
            continue
        rule = find_broken_constraint(broker, name, value.text, level)
        if rule is not None:
            yield Violation(value.source, values[value.source] or "", (f"counts as {name}={value.text}, which {rule}",))
