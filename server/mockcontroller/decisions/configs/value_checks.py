"""The checks of config values that a controller makes when a topic is created, or a resource is altered."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.values import STRICT_LISTS
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from kafkaproto.schema.config_facts import PARTS
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.state.node import NodeState

if TYPE_CHECKING:
    from kafkaproto.config.definitions import ConfigDef, Violation

INTERVAL = "interval.ms"
"""The push interval of a client metrics subscription."""

_MIN_COMPACTION_LAG = "min.compaction.lag.ms"
_MAX_COMPACTION_LAG = "max.compaction.lag.ms"
_REMOTE_STORAGE_ENABLE = "remote.storage.enable"


def check_values(node: NodeState, resource: Resource, result: Mapping[str, str], changed: Mapping[str, str]) -> None:
    """Raise ``ApiError`` if a config of the resource is unknown or has an invalid value.

    ``result`` has all configs of the resource after the change, and ``changed`` has those that get a new value. With
    ``--config-validation``, only ``changed`` is checked. Otherwise all of ``result`` is checked, except for a broker.
    """
    settings = node.config.configs
    is_broker = resource.type == ConfigResourceType.BROKER
    if is_broker and not settings.validation:
        return
    values = changed if settings.validation else result
    if not values:
        return

    config_def = _load_definitions(node, resource)
    if not is_broker:
        _check_configs_are_defined(config_def, resource, values)
    level = node.pending.features.metadata_version if settings.validation else None
    _check_each_value(config_def, resource, values, level, node.config.release)
    if resource.type == ConfigResourceType.TOPIC:
        _check_topic_consistency(config_def, new_configs=result, checked=values)


def _load_definitions(node: NodeState, resource: Resource) -> ConfigDef:
    """Return the node's config definitions for the resource's type."""
    # Imported only when there is a value to check, because the definitions take time to read.
    from kafkaproto.config.builtin import definitions
    from kafkaproto.kraft.controller_rules.configs.rules import rules_of

    settings = node.config.configs
    type_name = PARTS[resource.type]
    rules = rules_of(settings)
    if resource.type in (ConfigResourceType.BROKER, ConfigResourceType.TOPIC):
        return rules.of(resource.type)
    return definitions(type_name, settings.release)


def _check_configs_are_defined(config_def: ConfigDef, resource: Resource, names: Iterable[str]) -> None:
    """Raise ``ApiError`` for the first config that the resource's type does not have."""
    for name in names:
        if config_def.key_of(name) is None:
            is_subscription = resource.type == ConfigResourceType.CLIENT_METRICS
            code = ErrorCode.INVALID_REQUEST if is_subscription else ErrorCode.INVALID_CONFIG
            noun = PARTS[resource.type].replace("_", " ")
            raise ApiError(code, f"no {noun} has a config {name}")


def _check_each_value(
    config_def: ConfigDef, resource: Resource, values: Mapping[str, str], level: int | None, release: str
) -> None:
    """Raise one ``ApiError`` for all invalid values. With a ``level``, the rules of that metadata.version apply too."""
    violations: list[Violation] = []
    for name, value in values.items():
        violations += config_def.violations(name, value, level)
    if violations:
        is_subscription = resource.type == ConfigResourceType.CLIENT_METRICS
        is_range_error = _is_interval_out_of_range(config_def, values, violations, release)
        code = ErrorCode.INVALID_REQUEST if is_subscription and is_range_error else ErrorCode.INVALID_CONFIG
        raise ApiError(code, "; ".join(str(violation) for violation in violations))


def _is_interval_out_of_range(
    config_def: ConfigDef, values: Mapping[str, str], violations: Sequence[Violation], release: str
) -> bool:
    """Return whether interval.ms is among the violations, and no value has failed an earlier check."""
    names = [violation.config for violation in violations]
    if INTERVAL not in names:
        return False
    # Earlier releases reject an empty entry of a list only after they have checked the interval.
    parsed_first = names if is_since(release, STRICT_LISTS) else [INTERVAL]
    return all(_is_parsable(config_def, name, values[name]) for name in parsed_first)


def _check_topic_consistency(config_def: ConfigDef, new_configs: Mapping[str, str], checked: Mapping[str, str]) -> None:
    """Raise ``ApiError`` if a topic's values contradict each other, or need a capability that the node lacks.

    A rule applies only if one of its configs is in ``checked``. Dynamic broker configs are ignored.
    """
    if _MIN_COMPACTION_LAG in checked or _MAX_COMPACTION_LAG in checked:
        _check_compaction_lags(config_def, new_configs)

    if config_def.parse(_REMOTE_STORAGE_ENABLE, checked.get(_REMOTE_STORAGE_ENABLE, "false")):
        message = f"{_REMOTE_STORAGE_ENABLE}: this node has no remote log storage (remote.log.storage.system.enable)"
        raise ApiError(ErrorCode.INVALID_CONFIG, message)


def _check_compaction_lags(config_def: ConfigDef, values: Mapping[str, str]) -> None:
    """Raise ``ApiError`` if the minimum compaction lag is above the maximum."""
    lags = []
    for name in (_MIN_COMPACTION_LAG, _MAX_COMPACTION_LAG):
        text = values.get(name) or config_def.keys[name].default_text or ""
        # With --config-validation, an unchanged value has not been checked, and may not be a number.
        if not _is_parsable(config_def, name, text):
            return
        lag = config_def.parse(name, text)
        assert isinstance(lag, int)
        lags.append(lag)

    min_lag, max_lag = lags
    if min_lag > max_lag:
        message = f"{_MIN_COMPACTION_LAG}={min_lag} is above {_MAX_COMPACTION_LAG}={max_lag}"
        raise ApiError(ErrorCode.INVALID_CONFIG, message)


def _is_parsable(config_def: ConfigDef, name: str, text: str) -> bool:
    """Return whether the text is a value of the config's type. Such a value may still violate a rule."""
    from kafkaproto.config.values import ConfigError

    try:
        value = config_def.parse(name, text)
    except ConfigError:
        return False
    is_list_with_empty_entry = isinstance(value, tuple) and "" in value
    return not is_list_with_empty_entry
