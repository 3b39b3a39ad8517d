"""Generates the table of subcommand options at the end of ``docs/reference/cli.md``."""

from __future__ import annotations

import argparse
from importlib import import_module
from pathlib import Path

from mockcontroller.command.main import COMMANDS
from mockcontroller.options.table import OPTIONS

CLI_PAGE = Path(__file__).resolve().parent.parent / "docs/reference/cli.md"
_HEADER = "| subcommand | option | description |\n| --- | --- | --- |\n"


def render_cli_page() -> str:
    """Return the page with its table rebuilt from the argument parsers."""
    rows = []
    for command, module in COMMANDS.items():
        parser = import_module(module).build_parser()
        for action in parser._actions:  # noqa: SLF001 - argparse has no public list
            if _is_specific_option(action):
                # This expands placeholders such as %(default)s, as argparse does.
                description = action.help % vars(action)
                rows.append(f"| `{command}` | `{action.option_strings[0]}` | {description} |\n")
    introduction, _, _ = CLI_PAGE.read_text("utf-8").partition(_HEADER)
    return introduction + _HEADER + "".join(rows)


def _is_specific_option(action: argparse.Action) -> bool:
    """Whether this is a visible option of the subcommand itself."""
    is_positional = not action.option_strings
    is_standard_option = action.dest in ("help", "version")
    is_hidden = action.help == argparse.SUPPRESS
    if is_positional or is_standard_option or is_hidden:
        return False
    # An option of the mock is recognized by its help text, to which the parser appends the default.
    mock_option_helps = tuple(option.help for option in OPTIONS.values())
    return not str(action.help).startswith(mock_option_helps)
