"""Overrides settings of the object that a caller passed as ``config``.

Earlier releases accepted any object with the attributes that they used, so the config may be a subclass of
`ClientConfig`, a wrapper or a mock.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, cast

from kafkaproto.client.config import NEWER_SETTING_TYPES, ClientConfig


def amend_config(config: ClientConfig, **changes: Any) -> ClientConfig:
    """Return the config with these changes, and with the defaults of any newer settings that it lacks."""
    # ``replace`` calls the constructor, which a subclass may have changed.
    if type(config) is not ClientConfig:
        return cast("ClientConfig", _ConfigOverlay(config, changes))
    if not changes:
        return config
    return replace(config, **changes)


class _ConfigOverlay:
    """A proxy that returns the changed settings itself, and reads all other attributes from ``base``."""

    # The property must see the changed ``tls`` and ``login``, so it can't be read from the base.
    security_protocol = ClientConfig.security_protocol

    def __init__(self, base: object, changes: Mapping[str, object]) -> None:
        self._base = base
        vars(self).update(changes)

    def __getattr__(self, name: str) -> object:
        # ``copy`` and ``pickle`` look for private attributes before there is a base.
        if name.startswith("_"):
            raise AttributeError(name)
        if name not in NEWER_SETTING_TYPES:
            return getattr(self._base, name)

        default = getattr(ClientConfig(), name)
        value = getattr(self._base, name, default)
        # A mock returns a callable for each attribute that it was not given. No setting is callable.
        return default if callable(value) else value
