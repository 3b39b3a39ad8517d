"""Changes settings of any object that a caller gave as ``config``. Releases accepted whatever had their attributes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, cast

from kafkaproto.client.config import LATER_SETTINGS, ClientConfig


def amend_config(config: ClientConfig, **changes: Any) -> ClientConfig:
    """The config with these changes, and with the defaults of the later settings that it lacks."""
    # ``replace`` calls the constructor, which a subclass may have changed.
    if type(config) is ClientConfig:
        return replace(config, **changes) if changes else config
    return cast("ClientConfig", _ConfigOverlay(config, changes))


class _ConfigOverlay:
    security_protocol = ClientConfig.security_protocol

    def __init__(self, base: object, changes: Mapping[str, object]) -> None:
        self._base = base
        vars(self).update(changes)

    def __getattr__(self, name: str) -> object:
        # ``copy`` and ``pickle`` look for private attributes before there is a base.
        if name.startswith("_"):
            raise AttributeError(name)
        if name not in LATER_SETTINGS:
            return getattr(self._base, name)
        default = getattr(ClientConfig(), name)
        value = getattr(self._base, name, default)
        # A mock makes up a callable for each attribute that it was not given. No setting is callable.
        return default if callable(value) else value
