"""Patterns over Kafka's JSON form, as in the fault parameters ``where`` and ``item``."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

TopicLookup = Callable[[str], str | None]
"""Gets a topic id in its JSON form, and returns the topic's name if it is known."""

_TOPIC_NAME_FIELDS = ("name", "topic", "topicName")


def find_no_topic(topic_id: str) -> None:
    """The `TopicLookup` without a cluster."""


def add_topic_names(form: Any, lookup: TopicLookup) -> Any:
    """A copy for matching. Newer versions identify a topic by id alone, so its name is added where they omit it."""
    if isinstance(form, list):
        return [add_topic_names(element, lookup) for element in form]
    if not isinstance(form, Mapping):
        return form
    named = {key: add_topic_names(value, lookup) for key, value in form.items()}
    has_name = any(form.get(field) for field in _TOPIC_NAME_FIELDS)
    name = lookup(form["topicId"]) if "topicId" in form and not has_name else None
    return named if name is None else named | dict.fromkeys(_TOPIC_NAME_FIELDS, name)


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
