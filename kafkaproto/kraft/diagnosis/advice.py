"""Structured advice on how to resolve a blocker.

The mock's error messages, the planner's reports and their JSON are all derived from these types.
"""

from __future__ import annotations

from enum import StrEnum
from typing import NamedTuple

AFTER_STOP_GATE = "after ok-to-stop, which names any outage"
"""Qualifies the advice to restart a node that may be a voter, where no plan states the cost."""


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
    """A part of a sentence, and the command line that this part introduces.

    Clauses are joined without a separator, so each clause after the first begins with its own punctuation.
    """

    text: str
    command: str = ""

    def __str__(self) -> str:
        return ": ".join(part for part in self if part)


class Advice(NamedTuple):
    """A sentence that tells the operator what to do, together with the command lines to run."""

    clauses: tuple[Clause, ...]
    action: Action = Action.OTHER

    @classmethod
    def of(cls, text: str, *commands: str, action: Action = Action.OTHER) -> Advice:
        """Build advice from a single clause that is followed by any number of commands."""
        first_command = commands[0] if commands else ""
        further_clauses = [Clause(text="", command=command) for command in commands[1:]]
        return cls((Clause(text, first_command), *further_clauses), action)

    @property
    def text(self) -> str:
        """The sentence without its commands."""
        return "".join(clause.text for clause in self.clauses)

    @property
    def commands(self) -> tuple[str, ...]:
        """The command lines, in the order of their clauses."""
        return tuple(clause.command for clause in self.clauses if clause.command)

    def __str__(self) -> str:
        """Format the advice as one line, with each command after the clause that introduces it."""
        line = ""
        for clause in self.clauses:
            if line and not clause.text:
                line += "; "
            line += str(clause)
        return line
