"""Helpers that format the phrases that findings and steps share."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from datetime import datetime

from kafkaproto.protocol.releases import METADATA_VERSION, format_level, known_metadata_versions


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


def format_time(time: datetime) -> str:
    """Format a time to the second, with its zone if it has one."""
    return f"{time:%Y-%m-%d %H:%M:%S %Z}".rstrip()


def format_period(start: datetime, end: datetime) -> str:
    """Format a period as ``from … to …``."""
    return f"from {format_time(start)} to {format_time(end)}"


def format_all_nodes(node_ids: Collection[int]) -> str:
    """Format node ids without truncating the list, for an operator who has to act on every node."""
    return format_names("node", node_ids, limit=len(node_ids))


def format_stop(node_ids: Collection[int]) -> str:
    """Format the time of a stop, as in ``while node 1 is stopped``."""
    verb = "is" if len(node_ids) == 1 else "are"
    return f"while {format_names('node', sorted(node_ids))} {verb} stopped"


def pluralize(noun: str, number: int) -> str:
    """Return the noun with a plural ``s``, unless the number is 1."""
    return noun if number == 1 else f"{noun}s"


def format_count(number: int, noun: str) -> str:
    """Format a number followed by its noun, as in ``2 warnings``."""
    return f"{number} {pluralize(noun, number)}"


def format_metadata_version(level: int) -> str:
    """Format a level of metadata.version for a report."""
    return format_level(METADATA_VERSION, level)


def format_version_name(level: int) -> str:
    """Format a level of metadata.version as operators name it, such as ``3.9-IV0``."""
    version = known_metadata_versions().get(level)
    return f"level {level}" if version is None else version.version


def capitalize(text: str) -> str:
    """Make the first character uppercase. Unlike `str.capitalize`, this leaves the other characters unchanged."""
    return text[:1].upper() + text[1:]
