"""Phrases that findings and steps share."""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.protocol.releases import METADATA_VERSION, format_level


def format_names(noun: str, names: Iterable[object], limit: int = 20) -> str:
    """Such as ``broker 1`` or ``brokers 1, 2``. Names beyond the limit are only counted."""
    texts = list(dict.fromkeys(map(str, names)))
    listed = ", ".join(texts[:limit])
    if len(texts) > limit:
        listed += f" and {len(texts) - limit} more"
    return f"{pluralize(noun, len(texts))} {listed}"


def pluralize(noun: str, number: int) -> str:
    return noun if number == 1 else f"{noun}s"


def format_count(number: int, noun: str) -> str:
    return f"{number} {pluralize(noun, number)}"


def format_metadata_version(level: int) -> str:
    return format_level(METADATA_VERSION, level)


def capitalize(text: str) -> str:
    return text[:1].upper() + text[1:]
