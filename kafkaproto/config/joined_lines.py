"""Recognizes a value that has absorbed another line of its file. That line may hold a secret, so it is not shown."""

from __future__ import annotations

import re
from collections.abc import Mapping

from kafkaproto.config.builtin import broker_configs
from kafkaproto.config.providers import remove_placeholders
from kafkaproto.config.values import ConfigType
from kafkaproto.constants import SecurityProtocol
from kafkaproto.secrets import HIDDEN

_END_OF_DOTTED_NAME = r"[a-z0-9]\.[a-z][\w-]*+"
_ASSIGNMENT = re.compile(rf"(?:{_END_OF_DOTTED_NAME}|[A-Z0-9]_[A-Z0-9]++)\s*=")
_NAME_AND_SPACE = re.compile(rf"{_END_OF_DOTTED_NAME}:?\s")
_SECRET_NAME = re.compile(r"(?:password|secret|token|jaas\.config|\.key)\s*[=:](?!\d+/)|\.password\s", re.IGNORECASE)
"""A name and its separator, except a host and port in a URL."""
_SEPARATOR = re.compile("[=:]")

_ADDRESS = re.compile(r"(?:[\w.-]+://|\d+@)?[\w.-]*(?<!\.password):\d+")
_PROTOCOL_MAPPING = re.compile(rf"[\w.-]+:(?:{'|'.join(SecurityProtocol.__members__)})", re.IGNORECASE)
_URL_PARAMETER = re.compile(r"[?&][\w.-]+=")
_MAY_HAVE_SPACES = ("/", "RULE:")
"""The starts of paths, and of the rules that map principals."""


def holds_another_setting(text: str, kind: ConfigType) -> bool:
    """Whether the value of a config of this type seems to include the name and value of another one."""
    return _find_absorbed_value(text, kind) is not None


def hide_absorbed_values(message: str, properties: Mapping[str, str]) -> str:
    """Hide each word of the absorbed values, since a message may quote a part of one, or change its letter case."""
    configs = broker_configs()
    words: set[str] = set()
    for name, text in properties.items():
        key = configs.key_of(name)
        if key is not None and not key.is_sensitive:
            # A placeholder has separators of its own.
            absorbed = _find_absorbed_value(remove_placeholders(text), key.type)
            words.update(re.findall(r"\w+", absorbed or ""))
    if not words:
        return message
    return re.sub(rf"\b(?:{'|'.join(words)})\b", HIDDEN, message, flags=re.IGNORECASE)


def _find_absorbed_value(text: str, kind: ConfigType) -> str | None:
    """All that follows the other setting's name."""
    # Only strings and lists have separators of their own, as in addresses and principal mapping rules.
    if kind not in (ConfigType.STRING, ConfigType.LIST) and (separator := _SEPARATOR.search(text)):
        return text[separator.end() :]
    has_free_syntax = text.startswith("RULE:")
    entries = [text] if has_free_syntax else text.split(",")
    for index, entry in enumerate(entries):
        start_of_value = _find_start_of_value(entry.strip())
        if start_of_value is not None:
            return ",".join([start_of_value, *entries[index + 1 :]])
    return None


def _find_start_of_value(entry: str) -> str | None:
    """The part of a list's entry that follows the name of a setting."""
    if _ADDRESS.fullmatch(entry) or _PROTOCOL_MAPPING.fullmatch(entry):
        return None
    is_url = entry.startswith(("http://", "https://"))
    without_parameters = _URL_PARAMETER.sub("&", entry) if is_url else entry
    matches = [_SECRET_NAME.search(entry), _ASSIGNMENT.search(without_parameters)]
    if not entry.startswith(_MAY_HAVE_SPACES):
        matches.append(_NAME_AND_SPACE.search(entry))
    rests = [match.string[match.end() :] for match in matches if match]
    return max(rests, key=len, default=None)
