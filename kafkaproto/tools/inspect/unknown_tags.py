"""Counts the tagged fields that the definitions do not know, which have no place in Kafka's JSON form."""

from __future__ import annotations

from kafkaproto.messages.base import Message, Struct


def count_unknown_tags(message: Message) -> int:
    """The unknown tagged fields of the message and of all structs in it."""
    # Most metadata records have no structs, and a log has millions of them.
    return _count_nested(message) if message.STRUCTS else len(message.unknown_tagged_fields)


def describe_unknown_tags(count: int) -> str:
    return f"{count} tagged fields that the definitions do not know; explain shows them"


def _count_nested(value: object) -> int:
    if isinstance(value, list):
        return sum(map(_count_nested, value))
    if isinstance(value, Struct):
        return len(value.unknown_tagged_fields) + sum(_count_nested(getattr(value, name)) for name in value.FIELDS)
    return 0
