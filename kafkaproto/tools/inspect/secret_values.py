"""How tools that show bytes deal with secrets (C8): an option shows them, and a line says how many were hidden."""

from __future__ import annotations

import argparse
import sys

from kafkaproto.tools.runner import print_error

_OPTION = "--show-secrets"


def add_show_secrets(parser: argparse.ArgumentParser) -> None:
    """Add ``--show-secrets``."""
    parser.add_argument(
        _OPTION, action="store_true",
        help="show what is [hidden] otherwise: values of configs that are sensitive or that no definition knows, "
        "credentials and tokens, and bytes in which such may be",
    )  # fmt: skip


def report_hidden(tool: str, number: int) -> None:
    """Say on stderr how many values were hidden, if any were."""
    if number:
        sys.stdout.flush()
        print_error(tool, f"hidden: {number} {'value' if number == 1 else 'values'}; {_OPTION} shows them")
