"""``every-fault`` runs a command once for each fault at each of its requests."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from everyfault.command.parser import build_parser
from mockcontroller.logs import stdio


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code.

    Raises ``SystemExit`` for ``--help``, invalid options and signals.
    """
    stdio.open_missing()
    own_arguments, command = _split_at_dashes(sys.argv[1:] if argv is None else argv)
    parser = build_parser()
    wants_help = not {"-h", "--help", "--version"}.isdisjoint(own_arguments)
    # Without a command the arguments are not parsed, so that the error is about the missing command.
    arguments_to_parse = own_arguments if command or wants_help else []
    option_values = vars(parser.parse_args(arguments_to_parse))
    if not command:
        parser.error("expected a command after two dashes: every-fault [OPTIONS] -- COMMAND")

    # The help and a usage error do without the trial's modules, which are slow to import.
    from everyfault.command.invocation import run_invocation

    return run_invocation(parser, option_values, command)


def _split_at_dashes(argv: Sequence[str]) -> tuple[Sequence[str], Sequence[str]]:
    """Return the arguments before ``--``, and the command after it. Without ``--`` the command is empty."""
    position = argv.index("--") if "--" in argv else len(argv)
    return argv[:position], argv[position + 1 :]
