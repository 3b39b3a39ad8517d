"""The state before a change. After a lost response, only that state shows why a retry is rejected."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Generic, TypeVar

import trio

from kafkaproto.client.config import ClientConfig
from kafkaproto.client.errors import ClientError
from kafkaproto.client.router import is_retriable

S = TypeVar("S")

_STATE_READS = 5
"""How often reading the state may fail before a change is sent without it."""


class Observation(Generic[S]):
    """Reads the state once, before the first attempt of a change."""

    def __init__(self, observe: Callable[[float], Awaitable[S]], config: ClientConfig) -> None:
        self.state: S | ClientError = ClientError("the state was not read")
        """What ``observe`` returned, or why it failed."""
        self._observe = observe
        self._reads_left = _STATE_READS
        self._may_retry = config.retries >= _STATE_READS

    async def read(self, deadline: float) -> bool:
        """Read the state unless that is done, and return whether this call did. Raises errors that deserve a retry."""
        if not self._reads_left:
            return False
        self._reads_left -= 1
        now = trio.current_time()
        try:
            # A read that hangs must leave time for the change.
            self.state = await self._observe(now + (deadline - now) / _STATE_READS)
        except ClientError as error:
            if self._reads_left and self._may_retry and is_retriable(error):
                raise
            self.state = error
        self._reads_left = 0
        return True
