"""The commands' argument parsers. Kafka's tools exit with 1 for usage errors, and some after ``--help`` too."""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import takewhile
from typing import Any, NoReturn

from kafkaproto.common.command_options import CONNECT_TO, EXPECT_CLUSTER_ID
from kafkaproto.tools.connection_options import attach_cluster_id

FAILURE = 1
"""The exit code of Kafka's tools for any failure. Some of them also use it after ``--help``."""

USAGE = 2
"""The exit code for usage errors in the programs that have no equivalent in Kafka."""

_OPTION_PATTERN = r"--[a-z][a-z0-9-]*|-[A-Za-z]"
"""A long option such as ``--dry-run``, or a short option such as ``-C``."""

_COMMAND_PATTERN = r"\w[\w-]*"
"""A word that may have dashes, such as ``add-controller``."""

_SUGGESTION_CUTOFF = 0.75
"""The lowest ``difflib`` similarity at which a command or option is suggested for a misspelled one."""

_MIN_PART_LENGTH = 2
"""The fewest letters of an option's name for which it is suggested, as ``--node-id`` is for ``--id``."""

_NEVER_ABBREVIATED = (CONNECT_TO, EXPECT_CLUSTER_ID, "--assume-stopped")
"""Kafka's tools lack these options, so they must not make an abbreviation such as ``--co`` ambiguous."""


class _SubcommandParsers(dict[str, argparse.ArgumentParser]):
    """Maps the name of a subcommand, or an unambiguous prefix of it, to its parser."""

    def __contains__(self, name: object) -> bool:
        return super().__contains__(self._resolve_prefix(name))

    def __getitem__(self, name: str) -> argparse.ArgumentParser:
        return super().__getitem__(self._resolve_prefix(name))

    def _resolve_prefix(self, name: object) -> str:
        """Return the full name of the subcommand, or an empty string if the prefix is unknown or ambiguous."""
        if super().__contains__(name):
            return str(name)
        matches = [command for command in self if command.startswith(str(name))]
        return matches[0] if len(matches) == 1 else ""


class _VersionAction(argparse.Action):
    """Prints the parser's version and exits. The version is looked up only if it is requested."""

    def __init__(self, option_strings: Sequence[str], dest: str) -> None:
        super().__init__(option_strings, dest=argparse.SUPPRESS, nargs=0, help="show the version and exit")

    def __call__(self, parser: argparse.ArgumentParser, *_: object) -> NoReturn:
        # Imported here to keep start-up fast.
        from kafkaproto.tools.output_errors import exit_if_output_is_full, flush_output

        assert isinstance(parser, DiscreetParser)
        with exit_if_output_is_full(), suppress(BrokenPipeError):
            print(parser.version())
        flush_output()
        sys.exit(0)


class DiscreetParser(argparse.ArgumentParser):
    """A parser whose errors never echo a possible config value.

    Both the text after ``=`` and any unexpected argument may be a value, since the shell splits values at spaces. An
    unknown option is reported first, where argparse would report only its consequences.
    """

    _current_arguments: Sequence[str] = ()
    parent_options: Collection[str] = ()
    """The options of the parent parsers, which must come before this parser's command."""

    def __init__(self, *args: object, **options: object) -> None:
        """Create a parser that keeps the line breaks of its description and epilog."""
        options.setdefault("formatter_class", argparse.RawDescriptionHelpFormatter)
        super().__init__(*args, **options)  # type: ignore[arg-type]
        # Only the program has --version. The ``prog`` of a subcommand contains a space.
        if " " not in self.prog:
            self.add_argument("--version", action=_VersionAction)

    def version(self) -> str:
        """Return the text that ``--version`` prints."""
        # Imported only here, since it takes about as long as everything else that happens before the event loop.
        from importlib.metadata import version

        return f"{self.prog} {version('kafkaproto')}"

    def print_help(self, file: Any = None) -> None:
        """Print the help, and tolerate a closed pipe."""
        from kafkaproto.tools.output_errors import flush_output

        super().print_help(file)
        flush_output()

    def _print_message(self, message: str, file: Any = None) -> None:
        # argparse itself ignores a closed pipe only from Python 3.11.4 on.
        with suppress(OSError):
            super()._print_message(message, file)

    def parse_args(self, args: Sequence[str] | None = None, namespace: Any = None) -> Any:  # type: ignore[override]
        """Parse the arguments, and report unexpected ones without their values."""
        parsed, unknown = self.parse_known_args(args, namespace)
        if unknown:
            # The options and the help of the other subcommands would mislead.
            self.find_command_parser(parsed).reject_unrecognized(unknown)
        return parsed

    def find_command_parser(self, parsed: argparse.Namespace) -> DiscreetParser:
        """Return the parser of the subcommand that the parsed arguments have selected, or else this parser."""
        for action in self._actions:
            if isinstance(action, argparse._SubParsersAction) and getattr(parsed, action.dest, None):  # noqa: SLF001
                subparser: DiscreetParser = action.choices[getattr(parsed, action.dest)]
                return subparser.find_command_parser(parsed)
        return self

    def reject_unrecognized(self, arguments: Sequence[str]) -> NoReturn:
        """Exit with a usage error for the unexpected arguments."""
        # A subcommand has consumed its own options, unless they preceded it.
        names = [word.partition("=")[0] for word in arguments]
        misplaced = [name for name in names if name.startswith("--") and name in self._option_string_actions]
        if misplaced and self.parent_options:
            self.reject(f"{' '.join(misplaced)} must come after the command")
        self.reject(self._describe_unrecognized(arguments))

    def _describe_unrecognized(self, arguments: Sequence[str]) -> str:
        """Return the error message for the unexpected arguments."""
        options = self.collect_options().union(self.parent_options)
        return unrecognized(arguments, options, in_front=(*self.parent_options, *self._option_string_actions))

    def parse_known_args(self, args: Sequence[str] | None = None, namespace: Any = None) -> Any:  # type: ignore[override]
        """Parse the known arguments. All arguments are stored meanwhile, so that ``error`` can redact them."""
        self._current_arguments = sys.argv[1:] if args is None else list(args)
        for subparser in self._iter_subparsers():
            subparser.parent_options = (*self.parent_options, *self._option_string_actions)
        try:
            return super().parse_known_args(attach_cluster_id(self._current_arguments), namespace)
        finally:
            self._current_arguments = ()

    def _get_option_tuples(self, option_string: str) -> Any:
        # argparse has no public hook for abbreviations. The second item of each match is the option's full name.
        return [match for match in super()._get_option_tuples(option_string) if match[1] not in _NEVER_ABBREVIATED]

    def _iter_subparsers(self) -> Iterator[DiscreetParser]:
        for action in self._actions:
            if isinstance(action, argparse._SubParsersAction):  # noqa: SLF001
                yield from action.choices.values()

    def collect_options(self) -> set[str]:
        """Return the option names of this parser and of its subcommands."""
        names = set(self._option_string_actions)
        for subparser in self._iter_subparsers():
            names |= subparser.collect_options()
        return names

    def _is_unknown_option(self, argument: str) -> bool:
        name, _, _ = argument.partition("=")
        if not name.startswith("--") or not re.fullmatch(_OPTION_PATTERN, name):
            return False
        if self.allow_abbrev:
            return not any(option.startswith(name) for option in self.collect_options())
        return name not in self.collect_options()

    def _find_misplaced_options(self) -> list[str]:
        """Return the options of a subcommand that were given before the subcommand."""
        subcommand_options = self.collect_options() - self._option_string_actions.keys()
        before_command = takewhile(lambda argument: not self._is_command(argument), self._current_arguments)
        return [argument for argument in before_command if argument in subcommand_options]

    def _is_command(self, argument: str) -> bool:
        return any(argument in action.choices for action in self._actions if isinstance(action.choices, dict))

    def _has_command(self) -> bool:
        return any(map(self._is_command, self._current_arguments))

    def _check_value(self, action: argparse.Action, value: Any) -> None:
        # argparse has no public hook for an unknown subcommand.
        if isinstance(action, argparse._SubParsersAction) and value not in action.choices:  # noqa: SLF001
            self._suggest_command(value, list(action.choices))
        super()._check_value(action, value)

    def _suggest_command(self, unknown_command: str, commands: Sequence[str]) -> None:
        """Exit if the command is misspelled. Its options would otherwise be reported as misplaced."""
        from difflib import get_close_matches

        if self._has_command():
            return
        for candidate in self._list_command_candidates(unknown_command):
            # The error may quote an argument that is this similar to a command, since it cannot be a secret.
            suggestions = get_close_matches(candidate, commands, n=1, cutoff=_SUGGESTION_CUTOFF)
            if suggestions:
                self.reject(f"unknown command {candidate!r} (did you mean {suggestions[0]}?)")

    def _list_command_candidates(self, unknown_command: str) -> list[str]:
        """Return the arguments that may be the intended command, starting with the one that argparse chose."""
        candidates = [unknown_command]
        preceding = list(takewhile(lambda argument: argument != unknown_command, self._current_arguments))
        # argparse mistakes the value of an unknown option for the command. The intended command then comes later.
        if preceding and preceding[-1].startswith("-"):
            candidates += self._current_arguments[len(preceding) + 1 :]
        return [candidate for candidate in candidates if re.fullmatch(_COMMAND_PATTERN, candidate)]

    def error(self, message: str) -> NoReturn:
        """Exit with a misplaced or unknown option as the cause, or else with the redacted message."""
        misplaced = self._find_misplaced_options()
        if misplaced and self._is_caused_by_misplaced_options(message, misplaced):
            self.reject(f"{' '.join(misplaced)} must come after the command")

        before_separator = takewhile(lambda argument: argument != "--", self._current_arguments)
        unknown = [argument for argument in before_separator if self._is_unknown_option(argument)]
        if unknown:
            self.reject(unrecognized(unknown, self.collect_options(), self.parent_options))

        self.reject(_redact_values(message, self._current_arguments))

    def _is_caused_by_misplaced_options(self, message: str, misplaced: Sequence[str]) -> bool:
        """Return whether argparse's error ``message`` is due to the misplaced options, not to an unknown command."""
        is_unknown_command = "invalid choice" in message and not self._has_command()
        if not is_unknown_command:
            return True
        # Without a known command, all subcommand options seem to precede it. Only the first argument certainly does.
        return self._current_arguments[0] in misplaced

    def reject(self, message: str) -> NoReturn:
        """Exit with a usage error whose message is already redacted."""
        super().error(message)


def _redact_values(message: str, arguments: Sequence[str]) -> str:
    """Hide the value of each ``name=value`` that the message quotes from the arguments."""
    from kafkaproto.schema.secrets import HIDDEN

    # An assignment is either a whole argument, or the value of an option, as in ``--add-config=name=value``.
    assignments = []
    for argument in arguments:
        if argument.startswith("-"):
            _, _, option_value = argument.partition("=")
            assignments.append(option_value)
        else:
            assignments.append(argument)

    # An argument may be a prefix of another, so the longest one is hidden first.
    for assignment in sorted(assignments, key=len, reverse=True):
        name, _, value = assignment.partition("=")
        if value:
            # The message may contain the argument verbatim, or with the escapes of ``repr``.
            escaped = repr(assignment)[1:-1]
            for text in (assignment, escaped):
                message = message.replace(text, f"{name}={HIDDEN}")
    return message


def unrecognized(arguments: Sequence[str], options: Iterable[str], in_front: Collection[str] = ()) -> str:
    """Return the error message for the unexpected arguments, with a hint if an option is recognizable.

    ``options`` are the valid option names, and ``in_front`` are the options that must come before the command.
    """
    names = [argument.partition("=")[0] for argument in arguments if argument.startswith("--")]
    hint = ""
    if misplaced := [name for name in names if name in in_front]:
        hint = f" ({' '.join(misplaced)} must come before the command)"
    elif suggestions := _suggest_options(names, options):
        hint = f" (did you mean {' '.join(suggestions)}?)"
    return f"unrecognized arguments: {describe_without_values(arguments)}{hint}"


def _suggest_options(names: Sequence[str], options: Iterable[str]) -> list[str]:
    """Return the most similar option for each name that has one, without duplicates."""
    from difflib import get_close_matches

    candidates = set(options).difference(names)
    suggestions: list[str] = []
    for name in names:
        matches = get_close_matches(name, candidates, n=1, cutoff=_SUGGESTION_CUTOFF)
        if not matches:
            # A part of a long name is not similar enough to the whole.
            longer_names = [option for option in candidates if _is_part_of(name, option)]
            matches = get_close_matches(name, longer_names, n=1, cutoff=0)
        suggestions += matches
    return list(dict.fromkeys(suggestions))


def _is_part_of(name: str, option: str) -> bool:
    """Return whether the name is the beginning or the last words of the option, as of ``--release-version``."""
    part = name.removeprefix("--")
    return len(part) >= _MIN_PART_LENGTH and (option.startswith(name) or option.endswith(f"-{part}"))


def describe_without_values(arguments: Sequence[str]) -> str:
    """Describe the unexpected arguments by their option names.

    The other arguments may be parts of a secret, so they are only counted. The value of an option is not counted.
    """
    option_names = []
    other_count = 0
    expects_value = False
    for argument in arguments:
        name, equals, _ = argument.partition("=")
        if re.fullmatch(_OPTION_PATTERN, name):
            option_names.append(name)
            expects_value = not equals
        elif expects_value:
            expects_value = False
        else:
            other_count += 1

    options_text = " ".join(option_names)
    if not other_count:
        return options_text
    noun = "argument" if other_count == 1 else "arguments"
    if not option_names:
        return f"{other_count} {noun}"
    return f"{options_text} and {other_count} {noun}"


class OneLineParser(DiscreetParser):
    """A parser for the programs that have no equivalent in Kafka.

    A usage error is one line that points to ``--help``, and the exit code is ``USAGE``. If ``program`` is set, that
    line begins with it instead of the parser's name.
    """

    program = ""

    def reject(self, message: str) -> NoReturn:
        # Imported here to keep start-up fast.
        from kafkaproto.tools.output_format import one_line

        self.exit(USAGE, f"{self.program or self.prog}: {one_line(message)} (see {self.prog} --help)\n")


class ToolParser(DiscreetParser):
    """A parser for the equivalents of Kafka's tools, which exits with ``FAILURE`` after a usage error or help."""

    @property
    def _tool_name(self) -> str:
        """The name of the tool, even if this is the parser of a subcommand."""
        return self.prog.split()[0]

    def format_help(self) -> str:
        """Return the help, with a last line that distinguishes this tool from Kafka's tool of the same name."""
        tool = self._tool_name
        notice = f"This is {tool} of kafkaproto, not Kafka's own. It is also there as: kafkaproto {tool}"
        return f"{super().format_help()}\n{notice}\n"

    def add_subparsers(self, **options: Any) -> argparse._SubParsersAction[Any]:
        """Add subcommands that may be abbreviated to any unambiguous prefix."""
        commands = super().add_subparsers(**options)
        # argparse has no public hook for the lookup of subcommands.
        commands.choices = commands._name_parser_map = _SubcommandParsers()  # noqa: SLF001
        return commands

    def reject(self, message: str) -> NoReturn:
        self.print_usage(sys.stderr)
        self.exit(FAILURE, f"{self._tool_name}: error: {message}\n")

    def exit(self, status: int = 0, message: str | None = None) -> NoReturn:
        if message:
            print(message, end="", file=sys.stderr)
        # argparse passes 0 after it has printed the help, where Kafka's tool fails.
        sys.exit(status or FAILURE)


class HelpfulToolParser(ToolParser):
    """A parser for the tools whose Kafka equivalent exits with 0 after ``--help``."""

    def exit(self, status: int = 0, message: str | None = None) -> NoReturn:
        if status == 0:
            sys.exit(0)
        super().exit(status, message)


def int32(text: str) -> int:
    """Parse an id on the command line. Like Java's Integer, it has at most 32 bits and may have a sign."""
    from kafkaproto.config.values import whole_number

    number = whole_number(text, bits=32)
    if number is None:
        raise argparse.ArgumentTypeError(f"not a 32-bit integer: {text!r}")
    return number
