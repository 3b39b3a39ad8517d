"""Helpers that format the phrases that findings and steps share."""

from __future__ import annotations

from collections.abc import Collection
from datetime import datetime

from kafkaproto.common.wording import format_names
from kafkaproto.protocol.releases import METADATA_VERSION, format_level, known_metadata_versions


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
