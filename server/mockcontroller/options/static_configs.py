"""The static configs from ``--config`` and ``--override`` that change how a mock node behaves.

`node_settings` reads those of listeners. A value may be a secret, so no message here has one.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from typing import Any

from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.values import ConfigError
from mockcontroller.options.configs import APPLIED_CONFIGS
from mockcontroller.options.node_settings import read
from mockcontroller.options.table import OptionError

_log = logging.getLogger("mockcontroller.options")


def read_static_configs(given: Mapping[str, Any]) -> dict[str, str]:
    """Those of `APPLIED_CONFIGS` that the options set. Raises `OptionError` for an invalid override."""
    overrides = given.get("override", ())
    properties = ResolvedProperties(read(given.get("config"), overrides))
    configs = {}
    for name in APPLIED_CONFIGS:
        if name not in properties:
            continue
        try:
            configs[name] = _parse(name, properties[name])
        except ConfigError as error:
            if name in read(None, overrides):
                raise OptionError(f"--override {name}: {error.rule}") from None
            # A production file may have a placeholder that resolves only on its own machine.
            _log.warning("ignoring %s of --config: %s", name, error.rule)
    return configs


def _parse(name: str, text: str) -> str:
    """The value in its canonical form. Raises `ConfigError`."""
    # Imported only if there is a value, because the definitions take time to read.
    from kafkaproto.config.builtin import definitions

    broker = definitions("broker")
    for violation in broker.violations(name, text, None):
        raise ConfigError(name, "; ".join(violation.rules))
    return str(broker.parse(name, text)).lower()
