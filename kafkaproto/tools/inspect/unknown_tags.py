"""Counts the tagged fields that the definitions do not know, and that Kafka's JSON form therefore omits."""

from __future__ import annotations

from kafkaproto.messages.base import Message, Struct


def count_unknown_tags(message: Message) -> int:
    """Return the number of unknown tagged fields in the message and in all of its structs."""
    # This shortcut matters because a log has millions of metadata records, most of which have no structs.
    if not message.STRUCTS:
        return len(message.unknown_tagged_fields)
    return _count_nested(message)


def describe_unknown_tags(count: int) -> str:
    """Return the phrase that reports this many omitted tagged fields."""
    return f"{count} tagged fields that the definitions do not know; explain shows them"


def _count_nested(value: object) -> int:
    if isinstance(value, list):
        return sum(map(_count_nested, value))
    if isinstance(value, Struct):
        nested_count = sum(_count_nested(getattr(value, name)) for name in value.FIELDS)
        return len(value.unknown_tagged_fields) + nested_count
    return 0
