"""Reads the static configs from ``--config`` and ``--override`` that change how a mock node behaves.

`node_settings` reads the configs of listeners. A value may be a secret, so no message here contains one.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from typing import Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.values import ConfigError
from mockcontroller.options.configs import APPLIED_CONFIGS
from mockcontroller.options.node_settings import read

_log = logging.getLogger("mockcontroller.options")


def read_static_configs(options: Mapping[str, Any]) -> dict[str, str]:
    """Return the values that the options set for `APPLIED_CONFIGS`. Raises `OptionError` for an invalid override."""
    overrides = options.get("override", ())
    properties = ResolvedProperties(read(options.get("config"), overrides))
    configs = {}
    for name in APPLIED_CONFIGS:
        if name not in properties:
            continue
        try:
            configs[name] = canonicalize(name, properties[name])
        except ConfigError as error:
            if name in read(config=None, override=overrides):
                raise OptionError(f"--override {name}: {error.rule}") from None
            # A production file may have a placeholder that resolves only on its own machine.
            _log.warning("ignoring %s of --config: %s", name, error.rule)
    return configs


def canonicalize(name: str, text: str) -> str:
    """Validate a broker config's value, and return its canonical form. Raises `ConfigError`."""
    # Imported only if there is a value, because the definitions take time to read.
    from kafkaproto.config.builtin import definitions

    broker_definitions = definitions("broker")
    violations = broker_definitions.violations(name, text, metadata_version=None)
    if violations:
        raise ConfigError(name, "; ".join(violations[0].rules))
    return str(broker_definitions.parse(name, text)).lower()
