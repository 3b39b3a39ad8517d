"""Recognizes a value that has absorbed another line of its file. That line may hold a secret, so it is not shown."""

from __future__ import annotations

import re

from kafkaproto.config.values import ConfigType

_CONFIG_OR_VARIABLE = re.compile(r"(?:(?<![\w.?&-])[\w.-]*[a-z]\.[a-z][\w-]*|KAFKA_[A-Z0-9_]+)\s*=")
"""A name and its separator, except in the query of a URL."""
_SECRET_NAME = re.compile(r"(?:password|secret|jaas\.config|\.key)\s*[=:]|\.password\s", re.IGNORECASE)


def holds_another_setting(text: str, kind: ConfigType) -> bool:
    """Whether the value of a config of this type seems to include the name and value of another one."""
    # Only strings and lists have separators of their own, as in addresses and principal mapping rules.
    if kind not in (ConfigType.STRING, ConfigType.LIST) and ("=" in text or ":" in text):
        return True
    return bool(_CONFIG_OR_VARIABLE.search(text) or _SECRET_NAME.search(text))
