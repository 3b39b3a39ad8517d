"""How one execution of a client has ended."""

from typing import NamedTuple

from mockcontroller.failure_points.cases.errors import BaselineFailedError


class ClientResult(NamedTuple):
    """The result of one run. ``exit`` is 0 for success, and ``None`` after a timeout.

    ``value`` is what ``--compare-output`` compares: a command's standard output, or a function's return value.
    """

    exit: int | None
    output: str = ""
    value: object = None


def check_success(result: ClientResult, description: str) -> None:
    """Raise `BaselineFailedError` if a run without faults has failed."""
    if result.exit != 0:
        failure = "times out" if result.exit is None else f"exits with {result.exit}"
        raise BaselineFailedError(f"{description} {failure}:\n{result.output}".rstrip(":\n"))
