"""The table of subcommand options at the end of ``docs/cli.md``."""

from __future__ import annotations

import argparse
from importlib import import_module
from pathlib import Path

from mockcontroller.command.main import COMMANDS
from mockcontroller.options.table import OPTIONS

CLI_PAGE = Path(__file__).resolve().parent.parent / "docs/cli.md"
_HEADER = "| subcommand | option | description |\n| --- | --- | --- |\n"


def render_cli_page() -> str:
    """The page with its table rebuilt from the argument parsers."""
    shared = tuple(option.help for option in OPTIONS.values())
    rows = [
        f"| `{command}` | `{action.option_strings[0]}` | {action.help % vars(action)} |\n"
        for command, module in COMMANDS.items()
        for action in import_module(module).build_parser()._actions  # noqa: SLF001 - argparse has no public list
        if action.option_strings and action.dest not in ("help", "version") and not action.help.startswith(shared)
        if action.help != argparse.SUPPRESS
    ]
    return CLI_PAGE.read_text("utf-8").partition(_HEADER)[0] + _HEADER + "".join(rows)
