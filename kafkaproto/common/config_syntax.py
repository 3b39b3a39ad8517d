"""The names and values that ``kafka-configs --add-config`` can carry, in Kafka's tool and in this project's."""

from __future__ import annotations

import re

CONFIG_NAME = re.compile(r"[$a-zA-Z0-9._-]*")


def can_carry_value(value: str) -> bool:
    """Return whether the tools keep the value. They trim it and drop all square brackets, and have no escapes."""
    return value == value.strip() and "[" not in value and "]" not in value


def format_assignment(name: str, value: str) -> str:
    """Format one entry of ``--add-config``, for a value that it can carry."""
    # Outside square brackets, a comma starts the next config, and Kafka's tool rejects a second equals sign.
    if "," in value or "=" in value:
        return f"{name}=[{value}]"
    return f"{name}={value}"
