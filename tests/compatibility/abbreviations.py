"""The abbreviations of long options that the commands' parsers accept."""

import argparse
import contextlib
import io
from unittest import mock

from tests.compatibility.surface import ROOT, iter_parsers


class _OptionSelectedError(Exception):
    """Stops parsing at the first option, so that no valid value or required argument is needed."""


def resolve_option(parser, arguments):
    """Return all spellings of the option that the parser selects. Empty if it rejects the arguments."""
    # argparse has no public way to tell which option a prefix selects, or to list a parser's options.
    get_values = argparse.ArgumentParser._get_values

    def intercept(self, action, values):
        if action.option_strings:
            raise _OptionSelectedError(*action.option_strings)
        return get_values(self, action, values)

    with (
        mock.patch.object(argparse.ArgumentParser, "_get_values", intercept),
        contextlib.redirect_stderr(io.StringIO()),
        contextlib.suppress(SystemExit),
    ):
        try:
            parser.parse_args(arguments)
        except _OptionSelectedError as selected:
            return selected.args
    return ()


def list_accepted_prefixes(parser, option, *, subcommands):
    """Return the proper prefixes of the option that select it after these subcommands."""
    prefixes = [option[:length] for length in range(len("--x"), len(option))]
    any_value = "1"
    return [prefix for prefix in prefixes if option in resolve_option(parser, [*subcommands, prefix, any_value])]


def record_abbreviations():
    """Return the prefixes that select each option, by command.

    Parsing starts at the outermost parser, since that one rejects an ambiguous prefix even after a subcommand.
    """
    commands = {}
    for command, outermost, subcommands, parser in iter_parsers(ROOT):
        for option in parser._option_string_actions:
            accepted = list_accepted_prefixes(outermost, option, subcommands=subcommands)
            if accepted:
                commands.setdefault(command, {})[option] = " ".join(accepted)
    return commands
