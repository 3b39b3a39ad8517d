"""The output format of the commands: the choice of text or JSON, and text that is safe to print."""

from __future__ import annotations

import argparse
from collections.abc import Collection


def add_format(parser: argparse._ActionsContainer, json_is: str = "for programs") -> None:
    """Add ``--format text|json`` and its shorthand ``--json``. ``json_is`` is the help text for the JSON format."""
    parser.add_argument(
        "--format", choices=("text", "json"), default="text", help=f"json: {json_is}; default: %(default)s"
    )
    parser.add_argument(
        "--json", dest="format", action="store_const", const="json", default="text", help="same as --format json"
    )


def format_ids(noun: str, node_ids: Collection[int]) -> str:
    """Format a noun followed by node ids, as in ``voter 1`` or ``voters 1, 2``."""
    ending = "" if len(node_ids) == 1 else "s"
    return f"{noun}{ending} {', '.join(map(str, sorted(node_ids)))}"


def one_line(text: str) -> str:
    """Return the text without line breaks and control characters, so that a server's text is safe to print."""
    printable = "".join(map(_blank_out_unprintable, text))
    return " ".join(printable.split())


def _blank_out_unprintable(char: str) -> str:
    return char if char.isprintable() else " "
