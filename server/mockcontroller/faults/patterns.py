"""Patterns over Kafka's JSON form, as in the fault parameters ``where`` and ``item``.

A *form* is a message, or a part of one, in Kafka's JSON encoding, held as dicts and lists.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

TopicLookup = Callable[[str], str | None]
"""Gets a topic id in its JSON form, and returns the topic's name if it is known."""

_TOPIC_NAME_FIELDS = ("name", "topic", "topicName")


def find_no_topic(topic_id: str) -> None:
    """Find no name for any id. This is the `TopicLookup` of a fault that belongs to no cluster."""


def add_topic_names(form: Any, lookup: TopicLookup) -> Any:
    """Return a copy of a JSON form with topic names, which newer versions omit in favour of ids."""
    if isinstance(form, list):
        return [add_topic_names(element, lookup) for element in form]
    if not isinstance(form, Mapping):
        return form
    named = {key: add_topic_names(value, lookup) for key, value in form.items()}
    has_name = any(form.get(field) for field in _TOPIC_NAME_FIELDS)
    if has_name or "topicId" not in form:
        return named
    name = lookup(form["topicId"])
    if name is None:
        return named
    # Each API has its own name for the field, and a pattern may use any of them.
    return named | dict.fromkeys(_TOPIC_NAME_FIELDS, name)


def matches(value: object, pattern: object) -> bool:
    """Whether the value contains the pattern. List items may be in any order."""
    if isinstance(pattern, Mapping):
        if not isinstance(value, Mapping):
            return False
        return all(key in value and matches(value[key], pattern[key]) for key in pattern)
    if isinstance(pattern, list):
        if not isinstance(value, list):
            return False
        return all(_has_match(value, element_pattern) for element_pattern in pattern)
    return value == pattern


def _has_match(elements: list[object], pattern: object) -> bool:
    return any(matches(element, pattern) for element in elements)


def matches_item(item: object, pattern: object) -> bool:
    """Like `matches`, but a string also matches an object that has it in any field."""
    if isinstance(pattern, str) and isinstance(item, dict):
        return pattern in item.values()
    return matches(item, pattern)


def find_batch(request: Mapping[str, object], pattern: object) -> str | None:
    """Return the name of the request's first array with a matching item."""
    for name, value in request.items():
        if isinstance(value, list) and any(matches_item(item, pattern) for item in value):
            return name
    return None
