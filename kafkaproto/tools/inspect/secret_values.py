"""The ``--show-secrets`` option, and the line that counts hidden values."""

from __future__ import annotations

import argparse
import sys

from kafkaproto.tools.runner import print_error

_OPTION = "--show-secrets"


def add_show_secrets(parser: argparse.ArgumentParser) -> None:
    """Add ``--show-secrets``."""
    parser.add_argument(
        _OPTION, action="store_true",
        help="show [hidden] values: sensitive or unknown configs, "
        "credentials and tokens, and bytes that may contain them",
    )  # fmt: skip


def report_hidden(tool: str, number: int) -> None:
    """Report the number of hidden values, if any, on stderr."""
    if number:
        sys.stdout.flush()
        print_error(tool, f"hidden: {number} {'value' if number == 1 else 'values'}; {_OPTION} shows them")
