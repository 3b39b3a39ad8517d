"""Adds the options of ``options.table`` to a command line."""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Mapping
from typing import Any

from mockcontroller.options.table import GROUPS, Option

_FORMS: Mapping[str, dict[str, Any]] = {
    "text": {},
    "list": {},
    "number": {"type": int},
    "repeated": {"action": "append"},
    "switch": {"action": "store_true"},
    "yes or no": {"action": argparse.BooleanOptionalAction},
}


def add_all_options(parser: argparse.ArgumentParser) -> None:
    """Add every option, in the groups of the table."""
    for heading, options in GROUPS.items():
        add_options(parser.add_argument_group(heading), options)


def add_options(group: argparse._ActionsContainer, options: Iterable[Option], *, hidden: bool = False) -> None:
    """Add these options. Omitted ones stay out of the namespace, since the table has the defaults."""
    for option in options:
        arguments = dict(_FORMS[option.type.form])
        if option.metavar:
            arguments["metavar"] = option.metavar
        if option.choices:
            arguments["choices"] = option.choices
        group.add_argument(
            option.flag, dest=option.name, default=argparse.SUPPRESS, **arguments,
            help=argparse.SUPPRESS if hidden else f"{option.help}; default: {option.default_text}".replace("%", "%%"),
        )  # fmt: skip
