"""The operator's command line, from which an ending derives the next ones."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

ACCEPT = "--accept"


@dataclass(frozen=True)
class CommandLine:
    """A call of ``kafka-upgrade apply``."""

    arguments: Sequence[str]
    """All that precedes ``--``, beginning with the program."""
    command: Sequence[str] = ()
    known_options: Collection[str] = ()
    """The long options that ``apply`` has."""

    def format(self, options: Sequence[str] = ()) -> str:
        """Return the line for a shell. The further options precede ``--``, since COMMAND would get them otherwise."""
        command = ["--", *self.command] if self.command else []
        return shlex.join([*self.arguments, *options, *command])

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
