"""Adds the ``--show-secrets`` option, and reports the number of hidden values."""

from __future__ import annotations

import argparse
import sys

from kafkaproto.tools.runner import print_error

_OPTION = "--show-secrets"


def add_show_secrets(parser: argparse.ArgumentParser) -> None:
    """Add ``--show-secrets``."""
    parser.add_argument(
        _OPTION,
        action="store_true",
        help="show [hidden] values: sensitive or unknown configs, URLs with passwords, "
        "credentials and tokens, and bytes that may contain them",
    )


def report_hidden(tool: str, number: int) -> None:
    """Report the number of hidden values, if any, on stderr."""
    if not number:
        return
    # On a terminal, the report must come after the output that it refers to.
    sys.stdout.flush()
    noun = "value" if number == 1 else "values"
    print_error(tool, f"hidden: {number} {noun}; {_OPTION} shows them")
