"""Detects the event loop of the current thread, and keeps its details out of errors.

This module imports neither trio nor asyncio: a library that the program has not imported cannot be running.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Literal


def find_running_loop() -> Literal["trio", "asyncio"] | None:
    """Return the name of the library that runs the calling code, or ``None`` in synchronous code."""
    # trio comes first, because it can run as a guest in an asyncio loop.
    # KeyError means that the library is not imported, and RuntimeError that it is not running.
    with suppress(KeyError, RuntimeError):
        sys.modules["trio"].lowlevel.current_task()
        return "trio"
    return "asyncio" if is_asyncio_running() else None


def is_asyncio_running() -> bool:
    """Return whether this thread has a running asyncio loop, even if trio runs inside it."""
    with suppress(KeyError, RuntimeError):
        sys.modules["asyncio"].get_running_loop()
        return True
    return False


def require_trio(name: str, remedy: str) -> None:
    """Raise ``RuntimeError`` unless trio runs the calling code.

    Unlike trio's own errors, the message names ``remedy`` as the alternative to the API ``name`` under asyncio.
    """
    if find_running_loop() != "trio":
        raise RuntimeError(f"{name} requires trio; with asyncio, use {remedy}")


@contextmanager
def unwrap_exception_group() -> Iterator[None]:
    """If a nursery has only one error, raise that by itself and not in a group.

    The nursery is an implementation detail of the block.
    """
    try:
        yield
    except BaseExceptionGroup as group:
        if len(group.exceptions) != 1:
            raise
        error = group.exceptions[0]
        context = error.__context__
        try:
            raise error
        finally:
            # Raising it here made the group its context, which would bring the group back into the traceback.
            error.__context__ = context
