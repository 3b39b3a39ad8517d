"""Detects the event loop of the current thread, so that an error can name the API that suits it.

No library is imported: one that the program has not imported cannot be running.
"""

from __future__ import annotations

import sys
from contextlib import suppress
from typing import Literal


def find_running_loop() -> Literal["trio", "asyncio"] | None:
    """The library that runs the calling code, or ``None`` in synchronous code."""
    # trio comes first, because it can run as a guest in an asyncio loop.
    with suppress(KeyError, RuntimeError):
        sys.modules["trio"].lowlevel.current_task()
        return "trio"
    return "asyncio" if is_asyncio_running() else None


def is_asyncio_running() -> bool:
    """Whether this thread has a running asyncio loop, even if trio runs inside it."""
    with suppress(KeyError, RuntimeError):
        sys.modules["asyncio"].get_running_loop()
        return True
    return False


def require_trio(name: str, remedy: str) -> None:
    """Raise RuntimeError unless trio runs the calling code. trio's own errors do not say what to use instead."""
    if find_running_loop() != "trio":
        raise RuntimeError(f"{name} requires trio; with asyncio, use {remedy}")
