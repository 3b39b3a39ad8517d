"""What to do about a blocker, as data. The mock's error messages, reports and their JSON are derived from it."""

from __future__ import annotations

from enum import StrEnum
from typing import NamedTuple


class Action(StrEnum):
    """The kind of a remedy. Blockers with the same action share one description."""

    UPGRADE_CONTROLLERS = "upgrade-controllers"
    UPGRADE_OR_UNREGISTER = "upgrade-or-unregister"
    UPGRADE_OR_REMOVE_VOTER = "upgrade-or-remove-voter"
    UPGRADE_OR_STOP = "upgrade-or-stop"
    START_OR_UNLIST = "start-or-unlist"
    DECOMMISSION = "decommission"
    DECOMMISSION_IF_GONE = "decommission-if-gone"
    OTHER = "other"


class Clause(NamedTuple):
    """Part of a sentence, and the command that it introduces. A later clause begins with its own punctuation."""

    text: str
    command: str = ""

    def __str__(self) -> str:
        return ": ".join(part for part in self if part)


class Advice(NamedTuple):
    clauses: tuple[Clause, ...]
    action: Action = Action.OTHER

    @classmethod
    def of(cls, text: str, *commands: str, action: Action = Action.OTHER) -> Advice:
        """One clause, followed by any number of commands."""
        first, *others = commands or ("",)
        return cls((Clause(text, first), *(Clause("", command) for command in others)), action)

    @property
    def text(self) -> str:
        """The sentence without its commands."""
        return "".join(clause.text for clause in self.clauses)

    @property
    def commands(self) -> tuple[str, ...]:
        return tuple(clause.command for clause in self.clauses if clause.command)

    def __str__(self) -> str:
        """One line, with each command in its place."""
        line = ""
        for clause in self.clauses:
            if line and not clause.text:
                line += "; "
            line += str(clause)
        return line
