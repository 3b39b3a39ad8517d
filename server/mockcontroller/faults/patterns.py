"""Patterns over Kafka's JSON form, as in the fault parameters ``where`` and ``item``."""

from __future__ import annotations

from collections.abc import Mapping


def matches(value: object, pattern: object) -> bool:
    """Whether the value contains the pattern. List items may be in any order."""
    if isinstance(pattern, Mapping):
        return isinstance(value, Mapping) and all(key in value and matches(value[key], pattern[key]) for key in pattern)
    if isinstance(pattern, list):
        return isinstance(value, list) and all(any(matches(element, item) for element in value) for item in pattern)
    return value == pattern


def matches_item(item: object, pattern: object) -> bool:
    """Like `matches`, but a string also matches an object that has it in any field."""
    return matches(item, pattern) or (isinstance(pattern, str) and isinstance(item, dict) and pattern in item.values())


def find_batch(request: Mapping[str, object], pattern: object) -> str | None:
    """The name of the request's first array with a matching item."""
    arrays = {name: value for name, value in request.items() if isinstance(value, list)}
    return next((name for name, items in arrays.items() if any(matches_item(item, pattern) for item in items)), None)
