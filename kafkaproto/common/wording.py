"""Formats counts and lists of names for reports."""

from __future__ import annotations

from collections.abc import Iterable, Sequence


def format_names(noun: str, names: Iterable[object], limit: int = 20) -> str:
    """Format a noun followed by distinct names, as in ``broker 1`` or ``brokers 1, 2``.

    Names beyond the first ``limit`` are only counted.
    """
    distinct_names = list(dict.fromkeys(map(str, names)))
    return f"{pluralize(noun, len(distinct_names))} {format_list(distinct_names, limit)}"


def format_list(names: Sequence[str], limit: int) -> str:
    """Join the names with commas. Those beyond the first ``limit`` are only counted."""
    name_list = ", ".join(names[:limit])
    if len(names) > limit:
        name_list += f" and {len(names) - limit} more"
    return name_list


def pluralize(noun: str, number: int) -> str:
    """Return the noun with a plural ``s``, unless the number is 1."""
    return noun if number == 1 else f"{noun}s"


def format_count(number: int, noun: str) -> str:
    """Format a number followed by its noun, as in ``2 warnings``."""
    return f"{number} {pluralize(noun, number)}"
