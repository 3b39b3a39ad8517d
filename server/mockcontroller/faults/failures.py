"""Attributes exceptions to the fault that caused them, so that ``check_faults()`` reports it."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, TypeVar

import trio

from mockcontroller.exchange.response_limit import ResponseTooLargeError

if TYPE_CHECKING:
    from mockcontroller.faults.fault import Fault

T = TypeVar("T")


@contextmanager
def attribute_failure(fault: Fault) -> Iterator[None]:
    """Record an exception of the block as the fault's failure. The exception goes on to close the connection."""
    try:
        yield
    except Exception as error:
        cause = error
        while isinstance(cause, ExceptionGroup):
            cause = cause.exceptions[0]
        # A test may stop a node or a broker while a fault handles one of its requests.
        is_responder_gone = isinstance(cause, trio.BrokenResourceError | trio.ClosedResourceError)
        if not is_responder_gone and not isinstance(cause, ResponseTooLargeError):
            fault.fail(f"{type(cause).__name__}: {cause}")
        raise


def call_user_function(function: Callable[[T], object], argument: T) -> object:
    """Call the function of ``where`` or ``edit``.

    What ``pytest.fail`` and ``sys.exit`` raise would pass every guard and end the mock, so it becomes a RuntimeError.
    """
    try:
        return function(argument)
    except (Exception, KeyboardInterrupt):
        raise
    except BaseException as error:
        raise RuntimeError(f"the function raised {type(error).__name__}: {error}") from error
