"""What the reports print so that a reader can run a single case again."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.report.shell_quoting import is_printable, quote_command
from mockcontroller.options.table import flag

if TYPE_CHECKING:
    from mockcontroller.failure_points.report.results import Report, Result

_INTERMITTENT_REPEAT = 10
"""The ``--repeat`` value that the report suggests for reproducing an intermittent failure."""

CASE_OPTIONS = ("--faults", "--pairs", "--repeat")
"""The options that select the runs. ``--fail-fast`` is not among them, since it has no effect on a single case."""

_OWN_COMMAND_ADVICE = (
    f"add this to the options of your own command, in place of any {', '.join(CASE_OPTIONS[:-1])} or {CASE_OPTIONS[-1]}"
)


class Rerun(NamedTuple):
    """What a report prints so that its reader can run a case again."""

    shell_text: str
    advice: str = ""
    """How to use ``shell_text`` if it has only options and is not a whole command. Otherwise the advice is empty."""

    def list_lines(self) -> list[str]:
        """Return the lines for a plain-text report. The shell text stands alone, so that it is easy to copy."""
        return [f"to reproduce, {self.advice}:" if self.advice else "to reproduce:", f"  {self.shell_text}"]


def describe_rerun(report: Report, result: Result, command: str, encoding: str = "utf-8") -> Rerun:
    """Return the text that tells the reader how to run a case again. ``command`` is the whole command for that case.

    If the trial of an application has a ``--setup``, only the options that select the case are returned.
    """
    if command != (report.commands or {}).get(result.name):
        # The caller of Report.print_to has written this command, which may use any syntax of a shell.
        return Rerun(command)
    if report.has_application_setup:
        # A setup may reset a database whose address comes from an environment variable. Pasted into another shell, the
        # whole command could reset a different database. So only the options that select the case are printed.
        return Rerun(quote_command(list_case_arguments(result), encoding), advice=_OWN_COMMAND_ADVICE)
    if is_printable(command, encoding):
        return Rerun(command)
    return Rerun(quote_command(shlex.split(command), encoding))


def select_case(result: Result) -> dict[str, object]:
    """Return the keywords of ``every_fault`` that run only this case."""
    if result.wrong == result.tries:
        return {"faults": result.name}
    # An intermittent failure needs several runs to reproduce.
    return {"faults": result.name, "repeat": _INTERMITTENT_REPEAT}


def list_case_arguments(result: Result) -> list[str]:
    """Return the command-line arguments that run only this case."""
    return [argument for name, value in select_case(result).items() for argument in (flag(name), str(value))]
