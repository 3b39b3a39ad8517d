"""The operator's command line, from which an ending derives the next ones.

COMMAND and the check of ``--verify`` may have a token among their arguments, so a printed line has only their programs.
"""

from __future__ import annotations

import shlex
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

ACCEPT = "--accept"
OMITTED_ARGUMENTS = "YOUR_ARGUMENTS"
"""Stands for the arguments of a program. A run rejects it, so that no pasted line runs the program without them."""
_VERIFY = "--verify"


@dataclass(frozen=True)
class CommandLine:
    """A call of ``kafka-upgrade apply``."""

    arguments: Sequence[str]
    """All that precedes ``--``, beginning with the program."""
    command: Sequence[str] = ()
    known_options: Collection[str] = ()
    """The long options that ``apply`` has."""

    def format(self, options: Sequence[str] = (), wrapper: Sequence[str] = ()) -> str:
        """Return the line for a shell. The further options precede ``--``, since COMMAND would get them otherwise.

        ``wrapper`` is a command that precedes COMMAND, and runs it.
        """
        arguments: list[str] = []
        for argument in self.arguments:
            prefix = "" if arguments[-1:] == [_VERIFY] else f"{_VERIFY}="
            if argument.startswith(prefix):
                check = shlex.split(argument.removeprefix(prefix))
                arguments.append(prefix + shlex.join(_omit_arguments(check)))
            else:
                arguments.append(argument)
        command = ["--", *wrapper, *_omit_arguments(self.command)] if self.command else []
        return shlex.join([*arguments, *options, *command])

    def drop_flag(self, flag: str) -> CommandLine:
        """Return the line without this option, which has no value."""
        return replace(self, arguments=[argument for argument in self.arguments if argument != flag])

    def drop_acceptances(self, kind: str, names: Collection[str]) -> CommandLine:
        """Return the line without these names in the values of ``--accept KIND=NAME,...``."""
        arguments: list[str] = []
        for argument in self.arguments:
            is_separate = arguments[-1:] == [ACCEPT]
            prefix = f"{kind}=" if is_separate else f"{ACCEPT}={kind}="
            if not argument.startswith(prefix):
                arguments.append(argument)
            elif kept_names := [name for name in argument.removeprefix(prefix).split(",") if name not in names]:
                arguments.append(prefix + ",".join(kept_names))
            elif is_separate:
                arguments.pop()
        return replace(self, arguments=arguments)


def _omit_arguments(command: Sequence[str]) -> Sequence[str]:
    return [command[0], OMITTED_ARGUMENTS] if len(command) > 1 else command
