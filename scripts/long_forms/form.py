"""An entry of the table, and the command that it stands for."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from scripts.long_forms.needs import Need
from scripts.long_forms.parameters import SEED, parse_value

INTERRUPTED = 130
"""The exit code of a form that has not finished, as after Ctrl-C. The same command then resumes that form."""

_PLACEHOLDER = re.compile(r"\{([A-Z_]+)\}")
_ASSIGNMENT = re.compile(r"([A-Z_]+)=(.*)", re.DOTALL)
_VENV_PROGRAMS = ("python", "pytest")


@dataclass(frozen=True)
class Command:
    """A program with its arguments, and the variables to add to its environment."""

    variables: Mapping[str, str]
    arguments: list[str]

    def __str__(self) -> str:
        assignments = [f"{name}={shlex.quote(value)}" for name, value in self.variables.items()]
        return " ".join([*assignments, shlex.join(self.arguments)])


@dataclass(frozen=True, kw_only=True)
class Form:
    """A long form of the tests."""

    name: str
    area: str
    summary: str
    command: str
    """Words as for a shell, with ``{NAME}`` for a parameter. A word whose parameter has no value is left out."""
    defaults: Mapping[str, str] = field(default_factory=dict)
    needs: tuple[Need, ...] = ()
    duration: str = "unknown"
    """How long it has taken at its default size on two cores."""
    is_timed: bool = False
    """Whether it judges or publishes times, which other work on the machine would distort."""
    page: str | None = None
    """The page of the docs that shows its results."""
    results: str | None = None
    """A committed file that it rewrites instead of the page. ``make generate`` writes the page from that file."""
    seed_options: tuple[str, ...] = ()
    """Options with which a user has the program choose the seed. It then gets none from the runner."""

    @property
    def rewritten_file(self) -> str | None:
        return self.results or self.page

    @property
    def parameters(self) -> list[str]:
        return _PLACEHOLDER.findall(self.command)

    def takes_seed(self, values: Mapping[str, str]) -> bool:
        """Return whether the command gets a seed, given the values of the other parameters."""
        words = [word for name, text in values.items() for word in parse_value(name, text)]
        return SEED in self.parameters and not any(word.startswith(self.seed_options) for word in words)

    def build_command(self, values: Mapping[str, str]) -> Command:
        words = [filled for word in shlex.split(self.command) for filled in _fill_word(word, values)]
        variables = {}
        while assignment := _ASSIGNMENT.fullmatch(words[0]):
            variables[assignment[1]] = assignment[2]
            del words[0]
        if words[0] in _VENV_PROGRAMS:
            words[0] = str(Path(sys.executable).with_name(words[0]))
        return Command(variables, words)


def list_generated_files(table: Sequence[Form]) -> list[str]:
    """Return the pages and the files of results of these forms."""
    return [path for form in table for path in (form.page, form.results) if path]


def _fill_word(word: str, values: Mapping[str, str]) -> list[str]:
    placeholder = _PLACEHOLDER.search(word)
    if placeholder is None:
        return [word]
    name = placeholder[1]
    return [word.replace(placeholder[0], value) for value in parse_value(name, values.get(name, ""))]
