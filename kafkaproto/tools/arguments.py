"""Argument parsers and shared options. Kafka's tools exit with 1 for usage errors, and some after ``--help`` too."""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import takewhile
from typing import Any, NoReturn

from kafkaproto.tools.connection_options import (
    CONNECT_TO,
    EXPECT_CLUSTER_ID,
    FALLBACK,
    add_connection_options,
    add_fallback,
    attach_values,
)

FAILURE = 1
"""The exit code of Kafka's tools for everything that is not a success. For some tools this includes ``--help``."""

USAGE = 2
"""The exit code for usage errors, in programs that are not Kafka's."""

_ADDRESSES = "HOST:PORT,..."

_NEVER_ABBREVIATED = (CONNECT_TO, EXPECT_CLUSTER_ID, FALLBACK, "--assume-stopped")
"""Kafka's tools lack these options, so they must not make an abbreviation such as ``--co`` ambiguous."""


class _Commands(dict[str, Any]):
    """Parsers by subcommand name or unambiguous prefix."""

    def __contains__(self, name: object) -> bool:
        return super().__contains__(self._whole(name))

    def __getitem__(self, name: str) -> Any:
        return super().__getitem__(self._whole(name))

    def _whole(self, name: object) -> str:
        if super().__contains__(name):
            return str(name)
        found = [choice for choice in self if choice.startswith(str(name))]
        return found[0] if len(found) == 1 else ""


_OPTION = r"--[a-z][a-z0-9-]*|-[A-Za-z]"


class _VersionAction(argparse.Action):
    def __init__(self, option_strings: Sequence[str], dest: str) -> None:
        super().__init__(option_strings, dest=argparse.SUPPRESS, nargs=0, help="show the version and exit")

    def __call__(self, parser: argparse.ArgumentParser, *_: object) -> NoReturn:
        # Imported only on the way out, to keep start-up fast.
        from kafkaproto.tools.output_errors import exit_if_output_is_full, flush_output

        assert isinstance(parser, DiscreetParser)
        with exit_if_output_is_full(), suppress(BrokenPipeError):
            print(parser.version())
        flush_output()
        sys.exit(0)


class DiscreetParser(argparse.ArgumentParser):
    """A parser whose errors never echo a possible config value.

    That is the text after ``=``, and any unexpected argument, since the shell splits values at spaces. An unknown
    option is reported first, where argparse would complain about its consequences.
    """

    _parsed: Sequence[str] = ()
    in_front: Collection[str] = ()
    """Options that belong in front of the command whose parser this is."""

    def __init__(self, *args: object, **options: object) -> None:
        """Keep the line breaks of descriptions and epilogs."""
        options.setdefault("formatter_class", argparse.RawDescriptionHelpFormatter)
        super().__init__(*args, **options)  # type: ignore[arg-type]
        if " " not in self.prog:
            # Only the program has this option, and not each of its commands.
            self.add_argument("--version", action=_VersionAction)

    def version(self) -> str:
        """What ``--version`` prints."""
        # Imported only here, since it takes about as long as everything else that happens before the event loop.
        from importlib.metadata import version

        return f"{self.prog} {version('kafkaproto')}"

    def print_help(self, file: Any = None) -> None:
        """Tolerate a closed pipe."""
        from kafkaproto.tools.output_errors import flush_output

        super().print_help(file)
        flush_output()

    def parse_args(self, args: Sequence[str] | None = None, namespace: Any = None) -> Any:  # type: ignore[override]
        """Report unexpected arguments without their values."""
        found, unknown = self.parse_known_args(args, namespace)
        if unknown:
            self.error(self.unrecognized(unknown))
        return found

    def unrecognized(self, words: Sequence[str]) -> str:
        """The error message for unexpected arguments."""
        return unrecognized(words, self.options(), (*self.in_front, *self._option_string_actions))

    def parse_known_args(self, args: Sequence[str] | None = None, namespace: Any = None) -> Any:  # type: ignore[override]
        """Remember the arguments, so that errors can redact them."""
        self._parsed = sys.argv[1:] if args is None else list(args)
        for command in self._commands():
            command.in_front = (*self.in_front, *self._option_string_actions)
        try:
            return super().parse_known_args(attach_values(self._parsed), namespace)
        finally:
            self._parsed = ()

    def _get_option_tuples(self, option_string: str) -> Any:
        # argparse has no public hook for this. The second item of each match is the option's full name.
        return [match for match in super()._get_option_tuples(option_string) if match[1] not in _NEVER_ABBREVIATED]

    def _commands(self) -> Iterator[DiscreetParser]:
        for action in self._actions:
            if isinstance(action, argparse._SubParsersAction):  # noqa: SLF001
                yield from action.choices.values()

    def options(self) -> set[str]:
        """The options of this parser and of its commands."""
        return {*self._option_string_actions, *(name for command in self._commands() for name in command.options())}

    def _is_unknown(self, word: str) -> bool:
        name = word.partition("=")[0]
        if not name.startswith("--") or not re.fullmatch(_OPTION, name):
            return False
        return not any(option == name or (self.allow_abbrev and option.startswith(name)) for option in self.options())

    def _too_early(self) -> list[str]:
        """Options of a command that were given before it."""
        options = self.options() - self._option_string_actions.keys()
        return [word for word in takewhile(lambda word: not self._is_command(word), self._parsed) if word in options]

    def _is_command(self, word: str) -> bool:
        return any(word in action.choices for action in self._actions if isinstance(action.choices, dict))

    def _check_value(self, action: argparse.Action, value: Any) -> None:
        # argparse has no public hook for this.
        if isinstance(action, argparse._SubParsersAction) and value not in action.choices:  # noqa: SLF001
            self._suggest_command(value, list(action.choices))
        super()._check_value(action, value)

    def _suggest_command(self, word: str, commands: Sequence[str]) -> None:
        """Exit if the command is misspelled. Its options would otherwise be reported as misplaced."""
        from difflib import get_close_matches

        if any(map(self._is_command, self._parsed)):
            return
        for candidate in self._list_command_candidates(word):
            # Only an argument that is this close to a command is quoted, so it is no secret.
            near = get_close_matches(candidate, commands, n=1, cutoff=0.75)
            if near:
                self.refuse(f"unknown command {candidate!r} (did you mean {near[0]}?)")

    def _list_command_candidates(self, word: str) -> list[str]:
        """The arguments that may be meant as the command, where argparse took ``word`` for it."""
        candidates = [word]
        before = list(takewhile(lambda given: given != word, self._parsed))
        # argparse takes the value of an option that it does not know for the command, which then comes later.
        if before and before[-1].startswith("-"):
            candidates += self._parsed[len(before) + 1 :]
        return [candidate for candidate in candidates if re.fullmatch(r"\w[\w-]*", candidate)]

    def error(self, message: str) -> NoReturn:
        early = self._too_early()
        # An argument that was taken for the command is no command, so the options after it are not the mistake.
        is_unknown_command = "invalid choice" in message and not any(map(self._is_command, self._parsed))
        if early and not (is_unknown_command and self._parsed[0] not in early):
            self.refuse(f"{' '.join(early)} must come after the command")
        unknown = [word for word in takewhile(lambda word: word != "--", self._parsed) if self._is_unknown(word)]
        if unknown:
            self.refuse(unrecognized(unknown, self.options(), self.in_front))

        from kafkaproto.secrets import HIDDEN

        # An argument may be a prefix of another, so the longest one is hidden first.
        texts = [word.partition("=")[2] if word.startswith("-") else word for word in self._parsed]
        for given in sorted(texts, key=len, reverse=True):
            name, _, value = given.partition("=")
            if value:
                # The message may have the argument verbatim or quoted. Only its value is hidden.
                for text in (given, repr(given)[1:-1]):
                    message = message.replace(text, f"{name}={HIDDEN}")
        self.refuse(message)

    def refuse(self, message: str) -> NoReturn:
        """Exit with an already redacted message."""
        super().error(message)


def unrecognized(words: Sequence[str], options: Iterable[str], in_front: Collection[str] = ()) -> str:
    """The error message for unexpected arguments, with a hint for a misspelled or misplaced option."""
    from difflib import get_close_matches

    names = [word.partition("=")[0] for word in words if word.startswith("--")]
    misplaced = [name for name in names if name in in_front]
    if misplaced:
        hint = f" ({' '.join(misplaced)} must come before the command)"
    else:
        others = {*options}.difference(names)
        near = dict.fromkeys(match for name in names for match in get_close_matches(name, others, n=1, cutoff=0.75))
        hint = f" (did you mean {' '.join(near)}?)" if near else ""
    return f"unrecognized arguments: {without_words(words)}{hint}"


def without_words(words: Sequence[str]) -> str:
    """The option names among unexpected arguments. Other arguments may be parts of a secret, and are only counted."""
    options, others, value_comes = [], 0, False
    for word in words:
        name, equals, _ = word.partition("=")
        if re.fullmatch(_OPTION, name):
            options.append(name)
            value_comes = not equals
        else:
            others += not value_comes
            value_comes = False
    if not others:
        return " ".join(options)
    more = f"{others} {'argument' if others == 1 else 'arguments'}"
    return f"{' '.join(options)} and {more}" if options else more


class OneLineParser(DiscreetParser):
    """A parser for programs that are not Kafka's.

    A usage error is one line that points to ``--help``, and the exit code is ``USAGE``. ``program`` is the name at the
    beginning of that line, if it isn't the parser's own.
    """

    program = ""

    def refuse(self, message: str) -> NoReturn:
        self.exit(USAGE, f"{self.program or self.prog}: {one_line(message)} (see {self.prog} --help)\n")


class ToolParser(DiscreetParser):
    """A parser for Kafka's tools: usage errors and help exit with ``FAILURE``. The help says that the tool is ours."""

    def format_help(self) -> str:
        tool = self.prog.split()[0]
        whose = f"This is {tool} of kafkaproto, not Kafka's own. It is also there as: kafkaproto {tool}"
        return f"{super().format_help()}\n{whose}\n"

    def add_subparsers(self, **options: Any) -> argparse._SubParsersAction[Any]:
        """Accept unambiguous prefixes of subcommands."""
        commands = super().add_subparsers(**options)
        # argparse has no public hook for this.
        commands.choices = commands._name_parser_map = _Commands()  # noqa: SLF001
        return commands

    def refuse(self, message: str) -> NoReturn:
        self.print_usage(sys.stderr)
        # Only the name of the tool, even if this is the parser of a command.
        self.exit(FAILURE, f"{self.prog.split()[0]}: error: {message}\n")

    def exit(self, status: int = 0, message: str | None = None) -> NoReturn:
        if message:
            print(message, end="", file=sys.stderr)
        # argparse ends with 0 after it has printed a help text.
        sys.exit(status or FAILURE)


class HelpfulToolParser(ToolParser):
    """A parser for those of Kafka's tools that exit with 0 after ``--help``."""

    def exit(self, status: int = 0, message: str | None = None) -> NoReturn:
        if status == 0:
            sys.exit(0)
        super().exit(status, message)


def int32(text: str) -> int:
    """An id on the command line. Like Java's Integer, it has at most 32 bits and may have a sign."""
    from kafkaproto.config.values import whole_number

    number = whole_number(text, 32)
    if number is None:
        raise argparse.ArgumentTypeError(f"not a 32-bit integer: {text!r}")
    return number


def add_format(parser: argparse._ActionsContainer, json_is: str = "for programs") -> None:
    """Add ``--format text`` and ``--format json``. ``json_is`` says what the JSON is like."""
    parser.add_argument(
        "--format", choices=("text", "json"), default="text", help=f"json: {json_is}; default: %(default)s"
    )
    parser.add_argument(
        "--json", dest="format", action="store_const", const="json", default="text", help="same as --format json"
    )


def add_bootstrap(
    parser: argparse.ArgumentParser, *, short_names: bool = True, fallback: bool = False
) -> argparse._ActionsContainer:
    """Add ``--bootstrap-server/-b`` and ``--bootstrap-controller/-C``, and the other connection options.

    Exactly one of the two must be given; with ``fallback``, ``apply_fallback`` checks that. Returns their group. What
    is added to it can be given instead.
    """
    server_names, controller_names = ["--bootstrap-server"], ["--bootstrap-controller"]
    if short_names:
        server_names.append("-b")
        controller_names.append("-C")
    add_connection_options(parser)
    if fallback:
        add_fallback(parser)
    group = parser.add_mutually_exclusive_group(required=not fallback)
    group.add_argument(*server_names, metavar=_ADDRESSES, help="brokers to connect to first")
    group.add_argument(*controller_names, metavar=_ADDRESSES, help="controllers to connect to first")
    return group


def add_command_config(parser: argparse.ArgumentParser, *, deprecated: bool = False) -> None:
    """Add ``--command-config/-c``. With ``deprecated``, also add ``--config``, its name in older releases."""
    parser.add_argument("--command-config", "-c", metavar="FILE", help="client properties file")
    if deprecated:
        parser.add_argument("--config", metavar="FILE", help="deprecated name of --command-config")


def one_line(text: str) -> str:
    """The text without line breaks and control characters. It may come from a server."""
    return " ".join("".join(char if char.isprintable() else " " for char in text).split())
