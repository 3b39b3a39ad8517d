"""A listener that accepts one memory stream instead of sockets."""

from __future__ import annotations

import os
from collections.abc import Sequence

import trio


class MemoryListener(trio.abc.Listener[trio.abc.Stream]):
    """Fails once with each errno in ``accept_errors``, then accepts ``stream``, and then waits forever."""

    def __init__(self, stream: trio.abc.Stream, *, accept_errors: Sequence[int] = ()) -> None:
        self._pending_streams = [stream]
        self._accept_errors = list(accept_errors)
        self.closed = False

    async def accept(self) -> trio.abc.Stream:
        await trio.lowlevel.checkpoint()
        if self._accept_errors:
            error = self._accept_errors.pop(0)
            raise OSError(error, os.strerror(error))
        if not self._pending_streams:
            await trio.sleep_forever()
        return self._pending_streams.pop()

    async def aclose(self) -> None:
        self.closed = True
        await trio.lowlevel.checkpoint()
