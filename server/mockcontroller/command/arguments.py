"""Adds the options of ``options.table`` to a command line."""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Mapping
from typing import Any

from mockcontroller.options.table import GROUPS, Option

_ARGUMENTS_BY_FORM: Mapping[str, dict[str, Any]] = {
    "text": {},
    "list": {},
    "number": {"type": int},
    "repeated": {"action": "append"},
    "switch": {"action": "store_true"},
    "yes or no": {"action": argparse.BooleanOptionalAction},
}
"""The keyword arguments of ``add_argument`` for each ``form``, which is an option's syntax on the command line."""


def add_all_options(parser: argparse.ArgumentParser) -> None:
    """Add every option of the table to the parser, grouped under the table's headings."""
    for heading, options in GROUPS.items():
        add_options(parser.add_argument_group(heading), options)


def add_options(group: argparse._ActionsContainer, options: Iterable[Option]) -> None:
    """Add the options to a parser or argument group.

    An option that the user omits stays out of the namespace, because the table supplies the defaults.
    """
    for option in options:
        arguments = dict(_ARGUMENTS_BY_FORM[option.type.form])
        if option.metavar:
            arguments["metavar"] = option.metavar
        if option.choices:
            arguments["choices"] = option.choices

        # argparse applies %-formatting to help texts.
        help_text = f"{option.help}; default: {option.default_text}".replace("%", "%%")
        group.add_argument(option.flag, dest=option.name, default=argparse.SUPPRESS, help=help_text, **arguments)
