"""What the reports print so that a reader can run a single case again.

A report gives only the options that select the case. The user's command line may hold secrets. In another shell, its
``--setup`` could also reset a different database.
"""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING

from mockcontroller.options.table import flag

if TYPE_CHECKING:
    from everyfault.report.results import Result

_INTERMITTENT_REPEAT = 10
"""The ``--repeat`` value that the report suggests for reproducing an intermittent failure."""

CASE_OPTIONS = ("--faults", "--pairs", "--repeat")
"""The options that select the runs. ``--fail-fast`` is not among them, since it has no effect on a single case."""

RERUN_ADVICE = (
    f"add this to the options of your own command, in place of any {', '.join(CASE_OPTIONS[:-1])} or {CASE_OPTIONS[-1]}"
)


def list_rerun_lines(result: Result) -> list[str]:
    """Return the lines for a plain-text report. The options stand alone, so that they are easy to copy."""
    return [f"to reproduce, {RERUN_ADVICE}:", f"  {format_case_options(result)}"]


def format_case_options(result: Result) -> str:
    """Return the options that run only this case, as text for a shell."""
    return shlex.join(list_case_arguments(result))


def select_case(result: Result) -> dict[str, object]:
    """Return the keywords of ``every_fault`` that run only this case."""
    if result.right or result.wrong == result.tries:
        return {"faults": result.name}
    # An intermittent failure needs several runs to reproduce.
    return {"faults": result.name, "repeat": _INTERMITTENT_REPEAT}


def list_case_arguments(result: Result) -> list[str]:
    """Return the command-line arguments that run only this case."""
    return [argument for name, value in select_case(result).items() for argument in (flag(name), str(value))]
