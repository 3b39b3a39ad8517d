"""The shell commands that run a single case again."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from os import PathLike
from typing import TYPE_CHECKING

from everyfault.application.model.settings import COMMAND_SETTINGS, REPEATED_SETTINGS
from everyfault.report.reruns import CASE_OPTIONS, list_case_arguments
from mockcontroller.options.table import OPTIONS, YES_OR_NO, flag

if TYPE_CHECKING:
    from everyfault.report.results import Report


def format_rerun_commands(report: Report, own_arguments: Sequence[str], command: Sequence[str]) -> dict[str, str]:
    """Return the shell command that runs each case again, by the name of the case.

    ``own_arguments`` are the options of every-fault, which stand before ``--``. ``command`` is the client's command,
    which stands after ``--``.
    """
    kept_arguments = _remove_options(own_arguments, CASE_OPTIONS)
    commands = {}
    for result in report.results:
        arguments = ["every-fault", *list_case_arguments(result)]
        commands[result.name] = shlex.join([*arguments, *kept_arguments, "--", *command])
    return commands


def format_arguments(keywords: Mapping[str, object]) -> Iterator[str]:
    """Yield the command-line arguments that stand for the keywords of ``every_fault``."""
    for name, value in keywords.items():
        option = OPTIONS.get(name)
        if value is True:
            yield flag(name)
        elif value is False and (name == "compare_output" or (option is not None and option.type is YES_OR_NO)):
            yield flag(f"no_{name}")
        elif value is None or value is False:
            continue
        elif isinstance(value, str | PathLike) or not isinstance(value, Iterable):
            yield from (flag(name), str(value))
        elif name in ("setup", *COMMAND_SETTINGS):
            yield from (flag(name), shlex.join(map(str, value)))
        elif name in REPEATED_SETTINGS or (option is not None and option.type.form == "repeated"):
            for element in value:
                yield from (flag(name), str(element))
        else:
            yield from (flag(name), ",".join(map(str, value)))


def _remove_options(arguments: Sequence[str], options: Sequence[str]) -> list[str]:
    """Return the arguments without these options and their values."""
    remaining: list[str] = []
    skip_value = False
    for argument in arguments:
        if skip_value:
            skip_value = False
        elif argument in options:
            skip_value = True
        else:
            remaining.append(argument)
    return remaining
