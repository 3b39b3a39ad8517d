"""Finds the options at the end of COMMAND, where they land if someone appends them to the command line of a run."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from kafkaupgrade.rollout.processes.command_template import has_placeholder

_DURATION_WITH_UNIT = re.compile(r"[0-9][0-9.]* ?[a-z].*", re.IGNORECASE)


class TrailingOption(NamedTuple):
    """A long option that no placeholder follows."""

    name: str
    positions: range
    """Its place in COMMAND. That of a restraining option includes its value."""
    restrains: bool
    """Whether a run that missed it would restart nodes that the operator meant to spare."""


def list_trailing_options(command: Sequence[str]) -> list[TrailingOption]:
    """Return the long options after the last placeholder, or all if COMMAND has none."""
    last_position = max((position for position, argument in enumerate(command) if has_placeholder(argument)), default=0)
    positions = range(last_position + 1, len(command))
    return [_read_option(command, position) for position in positions if command[position].startswith("--")]


def list_restraining_names(command: Sequence[str]) -> frozenset[str]:
    """Return the names of the trailing options that restrain."""
    return frozenset(option.name for option in list_trailing_options(command) if option.restrains)


def _read_option(command: Sequence[str], position: int) -> TrailingOption:
    name, equals_sign, value = command[position].partition("=")
    end = position + 1
    if name == "--dry-run":
        return TrailingOption(name, range(position, end), restrains=True)
    if not equals_sign and end < len(command) and not command[end].startswith("--"):
        value = command[end]
        end += 1
    # curl has a --max-time too, which takes no unit.
    is_time_limit = name == "--max-time" and _DURATION_WITH_UNIT.fullmatch(value) is not None
    return TrailingOption(name, range(position, end), restrains=is_time_limit or name == "--max-nodes")
