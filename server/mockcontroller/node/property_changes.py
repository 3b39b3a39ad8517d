"""Parses the properties with which a mock node or a real broker restarts. No error has a value, which may be secret."""

from __future__ import annotations

import re
from collections.abc import Mapping

from kafkaproto.common.command_options import OptionError
from mockcontroller.options.property_names import format_property_value


def parse_property_changes(changes: object) -> dict[str, str | None]:
    """Parse the ``properties`` of a restart, in which ``None`` removes a value. Raises `OptionError`."""
    if not isinstance(changes, Mapping):
        raise OptionError(f"properties: expected a mapping of names to values, not {type(changes).__name__}")
    parsed: dict[str, str | None] = {}
    for name, value in changes.items():
        if not isinstance(name, str) or not re.fullmatch(r"[^\s=:]+", name):
            raise OptionError("properties: expected names such as broker.rack")
        if not isinstance(value, str | int | float | None):
            raise OptionError(f"properties: {name}: expected a string, number or boolean, not {type(value).__name__}")
        parsed[name] = None if value is None else format_property_value(value).strip()
    return parsed
