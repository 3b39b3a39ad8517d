"""Configs of brokers and topics: their definitions, constraints by metadata.version, and secrets.

The configs of each release are read from data files. This package never connects to a server or shows a sensitive
value.

    >>> from kafkaproto.config import ConfigDef, ConfigType, broker_configs, collect_static_configs, validators
    >>> configs = broker_configs().define("acme.tier", ConfigType.STRING, "gold", mv_validators={
    ...     31: validators.in_list(["gold", "silver"])})
    >>> [str(violation) for violation in configs.violations("acme.tier", "tin", metadata_version=33)]
    ['acme.tier=tin: must be one of gold, silver']
    >>> dict(collect_static_configs("node.id=1\\nssl.key.password=secret"))["ssl.key.password"] is None
    True

Each submodule is imported when one of its names is first used.
"""

from __future__ import annotations

import importlib as _importlib
import typing as _typing

if _typing.TYPE_CHECKING:
    from kafkaproto.config.builtin import broker_configs as broker_configs
    from kafkaproto.config.builtin import topic_configs as topic_configs
    from kafkaproto.config.constraints import EXAMPLES as EXAMPLES
    from kafkaproto.config.constraints import Constraint as Constraint
    from kafkaproto.config.constraints import Constraints as Constraints
    from kafkaproto.config.constraints import load_constraints as load_constraints
    from kafkaproto.config.definitions import NO_DEFAULT as NO_DEFAULT
    from kafkaproto.config.definitions import ConfigDef as ConfigDef
    from kafkaproto.config.definitions import ConfigKey as ConfigKey
    from kafkaproto.config.definitions import Importance as Importance
    from kafkaproto.config.definitions import Violation as Violation
    from kafkaproto.config.definitions import Width as Width
    from kafkaproto.config.secrets import HIDDEN as HIDDEN
    from kafkaproto.config.secrets import is_open as is_open
    from kafkaproto.config.secrets import shown as shown
    from kafkaproto.config.server_properties import ServerProperties as ServerProperties
    from kafkaproto.config.static import collect_static_configs as collect_static_configs
    from kafkaproto.config.static import read_properties as read_properties
    from kafkaproto.config.values import ConfigError as ConfigError
    from kafkaproto.config.values import ConfigType as ConfigType
    from kafkaproto.config.values import ConfigValue as ConfigValue
    from kafkaproto.config.values import Password as Password

_EXPORTS_BY_MODULE = {
    "constraints": ("EXAMPLES", "Constraint", "Constraints", "load_constraints"),
    "definitions": ("NO_DEFAULT", "ConfigDef", "ConfigKey", "Importance", "Violation", "Width"),
    "builtin": ("broker_configs", "topic_configs"),
    "secrets": ("HIDDEN", "is_open", "shown"),
    "server_properties": ("ServerProperties",),
    "static": ("collect_static_configs", "read_properties"),
    "values": ("ConfigError", "ConfigType", "ConfigValue", "Password"),
}
_MODULE_BY_EXPORT = {name: module for module, names in _EXPORTS_BY_MODULE.items() for name in names}

# Hidden from type checkers, which accept any name from a module with __getattr__, and can't compute __all__.
if not _typing.TYPE_CHECKING:
    __all__ = sorted(_MODULE_BY_EXPORT)  # noqa: PLE0605 - derived from the table above

    def __getattr__(name: str) -> object:
        module_name = _MODULE_BY_EXPORT.get(name)
        if module_name is None:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

        module = _importlib.import_module(f"{__name__}.{module_name}")
        value = getattr(module, name)
        globals()[name] = value  # Later lookups bypass this function.
        return value

    def __dir__() -> list[str]:
        return sorted({*globals(), *_MODULE_BY_EXPORT})
