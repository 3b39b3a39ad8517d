"""Detects a config value that has absorbed another line of its properties file.

This happens when a line break is missing or a line ends in a stray backslash. The absorbed line may hold a secret, so
its value must not be shown.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.config.builtin import broker_configs
from kafkaproto.config.providers import remove_placeholders
from kafkaproto.config.values import ConfigType
from kafkaproto.schema.secrets import HIDDEN

_END_OF_DOTTED_NAME = r"[a-z0-9]\.[a-z][\w-]*+"
_ASSIGNMENT = re.compile(rf"(?:{_END_OF_DOTTED_NAME}|[A-Z0-9]_[A-Z0-9]++)\s*=")
"""The end of a config or environment variable name, and an equals sign: ``log.dirs=`` or ``LOG_DIRS=``."""
_NAME_AND_SPACE = re.compile(rf"{_END_OF_DOTTED_NAME}:?\s")
"""The end of a config name that is separated from its value by whitespace, with or without a colon."""
_SECRET_NAME = re.compile(r"(?:password|secret|token|jaas\.config|\.key)\s*[=:](?!\d+/)|\.password\s", re.IGNORECASE)
"""The name of a secret and its separator. A host and port in a URL, such as ``token:8080/``, do not match."""
_SEPARATOR = re.compile("[=:]")

_ADDRESS = re.compile(r"(?:[\w.-]+://|\d+@)?[\w.-]*(?<!\.password):\d+")
"""``HOST:PORT``, ``NAME://HOST:PORT`` or ``ID@HOST:PORT``, but not a numeric password after its name."""
_PROTOCOL_MAPPING = re.compile(rf"[\w.-]+:(?:{'|'.join(SecurityProtocol.__members__)})", re.IGNORECASE)
"""An entry of the protocol map, such as ``CONTROLLER:SSL``."""
_URL_PARAMETER = re.compile(r"[?&][\w.-]+=")
_PREFIXES_ALLOWING_SPACES = ("/", "RULE:")
"""The prefixes of paths and of principal mapping rules, both of which may contain spaces."""


def holds_another_setting(text: str, kind: ConfigType) -> bool:
    """Return whether a config value of the given type seems to include the name and value of another config."""
    return _find_absorbed_value(text, kind) is not None


def hide_absorbed_values(message: str, properties: Mapping[str, str]) -> str:
    """Hide the values that ``properties`` have absorbed wherever they occur in ``message``.

    Each word is hidden separately and regardless of case, because a message may quote only a part of a value or change
    its case.
    """
    configs = broker_configs()
    secret_words: set[str] = set()
    for name, text in properties.items():
        key = configs.key_of(name)
        if key is not None and not key.is_sensitive:
            # The colons in a placeholder would be mistaken for separators.
            absorbed = _find_absorbed_value(remove_placeholders(text), key.type)
            secret_words.update(re.findall(r"\w+", absorbed or ""))

    if not secret_words:
        return message
    alternatives = "|".join(secret_words)
    return re.sub(rf"\b(?:{alternatives})\b", HIDDEN, message, flags=re.IGNORECASE)


def _find_absorbed_value(text: str, config_type: ConfigType) -> str | None:
    """Return all the text after the name of an absorbed config, or ``None`` if there is no such name."""
    # Only strings and lists can legitimately contain separators, as in addresses and principal mapping rules.
    if config_type not in (ConfigType.STRING, ConfigType.LIST):
        separator = _SEPARATOR.search(text)
        if separator is not None:
            return text[separator.end() :]

    # A principal mapping rule may contain commas that do not separate entries.
    is_mapping_rule = text.startswith("RULE:")
    entries = [text] if is_mapping_rule else text.split(",")
    for index, entry in enumerate(entries):
        start_of_value = _find_start_of_value(entry.strip())
        if start_of_value is not None:
            later_entries = entries[index + 1 :]
            return ",".join([start_of_value, *later_entries])
    return None


def _find_start_of_value(entry: str) -> str | None:
    """Return the part of a list entry that follows a config name, or ``None`` if the entry contains no name."""
    if _ADDRESS.fullmatch(entry) or _PROTOCOL_MAPPING.fullmatch(entry):
        return None

    # The query parameters of a URL look like assignments.
    is_url = entry.startswith(("http://", "https://"))
    without_parameters = _URL_PARAMETER.sub("&", entry) if is_url else entry
    matches = [_SECRET_NAME.search(entry), _ASSIGNMENT.search(without_parameters)]
    if not entry.startswith(_PREFIXES_ALLOWING_SPACES):
        matches.append(_NAME_AND_SPACE.search(entry))

    # If several patterns match, the longest remainder hides the most.
    remainders = [match.string[match.end() :] for match in matches if match]
    return max(remainders, key=len, default=None)
