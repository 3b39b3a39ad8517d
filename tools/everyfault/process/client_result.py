"""How one execution of a client has ended."""

from collections.abc import Iterable
from typing import NamedTuple

from everyfault.cases.errors import BaselineFailedError
from everyfault.process.client_output import find_error_line, label_output
from everyfault.process.fault_output import FaultOutput


class ClientResult(NamedTuple):
    """The result of one run. ``exit`` is 0 for success, and ``None`` after a timeout.

    ``output`` is the end of what the client has printed, without secrets. ``value`` keeps its secrets, since it is what
    ``--compare-output`` compares: a command's standard output, or a function's return value. ``fault_output`` is kept
    only for the processes of an application.
    """

    exit: int | None
    output: str = ""
    value: object = None
    fault_output: FaultOutput = FaultOutput()


def check_success(result: ClientResult, description: str) -> None:
    """Raise `BaselineFailedError` if a run without faults has failed."""
    if result.exit != 0:
        raise BaselineFailedError(format_failure(f"{description} {describe_exit(result)}", result))


def describe_exit(result: ClientResult) -> str:
    """Return a phrase such as "exits with 1"."""
    if result.exit is None:
        return "times out"
    return f"is killed by signal {-result.exit}" if result.exit < 0 else f"exits with {result.exit}"


def format_failure(cause: str, result: ClientResult, advice: Iterable[str] = (), facts: Iterable[str] = ()) -> str:
    """Return an error of several lines: the cause, further ``facts``, the client's output, and each piece of advice."""
    if result.exit and (error_line := find_error_line(result.output)):
        cause += f"; it printed: {error_line}"
    return "\n".join([cause, *(f"  {fact}" for fact in facts), *label_output(result.output), *format_hints(advice)])


def format_hints(advice: Iterable[str]) -> list[str]:
    """Return a line that begins with "hint:" for each piece of advice. These lines end an error message."""
    return [f"hint: {line}" for line in advice]
