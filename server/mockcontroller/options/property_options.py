"""Takes the mock's options from the properties of ``--config`` and ``--override`` that mean the same.

An unusable value gets only a warning, since the file is written for Kafka and must work unedited.
No message here contains a value.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from typing import Any

from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.values import ConfigError, ConfigType, parse_value
from mockcontroller.options.cluster import list_own_roles
from mockcontroller.options.node import STRING_MAX_BYTES
from mockcontroller.options.node_settings import NodeSettings, read
from mockcontroller.options.property_names import APPLIED_OPTIONS
from mockcontroller.options.table import NUMBER, OPTIONS, Option

_log = logging.getLogger("mockcontroller.options")


def read_property_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options that properties set, except for those among the explicit ``options``."""
    properties = ResolvedProperties(read(options.get("config"), options.get("override", ())))
    values = {}
    for name, option in APPLIED_OPTIONS.items():
        if name not in properties or option in options:
            continue
        try:
            value = parse_property(name, properties[name])
            _check_replicas(name, value, options)
        except ConfigError as error:
            _log.warning("ignoring %s: %s", name, error.rule)
        else:
            values[option] = value
    return values


def parse_property(name: str, text: str) -> Any:
    """Return the value that one of `APPLIED_OPTIONS` gives its option. Raises `ConfigError`."""
    value = _parse(name, text, OPTIONS[APPLIED_OPTIONS[name]])
    if isinstance(value, str) and value.encode(errors="replace").decode() != value:
        raise ConfigError(name, "must be valid Unicode")
    if name == "broker.rack" and len(value.encode()) > STRING_MAX_BYTES:
        raise ConfigError(name, f"may not be longer than {STRING_MAX_BYTES} bytes")
    return value


def _parse(name: str, text: str, option: Option) -> Any:
    """Convert a property's text to the option's type. Raises `ConfigError`."""
    if option.type.only is bool:
        return parse_value(name, ConfigType.BOOLEAN, text)
    if option.type is not NUMBER:
        return parse_value(name, ConfigType.STRING, text)

    number = parse_value(name, ConfigType.INT, text)
    assert isinstance(number, int)
    lowest = 1 if option.lowest is None else option.lowest
    if number < lowest:
        raise ConfigError(name, f"the mock needs at least {lowest}")
    return number


def _check_replicas(name: str, value: Any, options: Mapping[str, Any]) -> None:
    """Raise `ConfigError` for a value that would keep the mock from creating topics."""
    # A production file is often used for a smaller mock.
    if name == "default.replication.factor" and value > max(1, _count_brokers(options)):
        raise ConfigError(name, "the mock starts fewer brokers; to apply it anyway, use --default-replication-factor")


def _count_brokers(options: Mapping[str, Any]) -> int:
    if options.get("real_brokers"):
        return int(options["real_brokers"])
    has_listener = "broker_listen" in options or bool(NodeSettings(options).list_addresses("broker"))
    # A single node needs no count, since one replica is always accepted.
    own_roles = list_own_roles(options["nodes"]) if "nodes" in options else []
    return sum(has_listener if roles is None else "broker" in roles for roles in own_roles)
