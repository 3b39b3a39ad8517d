"""Converts the names in message definitions to Python attribute and module names, and to Kafka's JSON keys."""

from __future__ import annotations

import keyword
import re
from functools import cache

_WORD_START = re.compile(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])")
"""The position before a capital that follows a word (``Topic|Id``) or that follows an acronym (``ISR|Size``)."""


@cache
def snake_case(name: str) -> str:
    """Turn ``ControllerId`` into ``controller_id``, and ``KRaftVersion`` into ``kraft_version``."""
    return _WORD_START.sub("_", name.replace("KRaft", "Kraft")).lower()


_RESERVED_NAMES = {"self", "schema", "bind", "unknown_tagged_fields"}
"""The names that the message classes use themselves."""


def attribute_name(name: str) -> str:
    """Return the Python attribute name of a field. A keyword or reserved name gets an underscore, as in ``from_``."""
    attribute = snake_case(name)
    if keyword.iskeyword(attribute) or attribute in _RESERVED_NAMES:
        return f"{attribute}_"
    return attribute


def json_name(name: str) -> str:
    """Return the key of a field in Kafka's JSON form, which is its name with the first letter in lower case."""
    return name[:1].lower() + name[1:]
