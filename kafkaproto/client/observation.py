"""Reads the cluster's state before a change.

If the response to the change is lost and the retry is rejected, only that state shows the reason for the rejection.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Generic, TypeVar

import trio

from kafkaproto.client.config import ClientConfig
from kafkaproto.client.connection import restart_if_closed
from kafkaproto.client.errors import ClientError
from kafkaproto.client.router import is_retriable

S = TypeVar("S")

_MAX_STATE_READS = 5
"""The number of failed reads after which a change is sent without knowing the state."""


class Observation(Generic[S]):
    """Reads the state once, before the first attempt of a change.

    ``observe`` takes a deadline and returns the state.
    """

    def __init__(self, observe: Callable[[float], Awaitable[S]], config: ClientConfig) -> None:
        self.state: S | ClientError = ClientError("the state was not read")
        """The state that ``observe`` returned, or the error with which it failed."""
        self._observe = observe
        self._reads_left = _MAX_STATE_READS
        # A failed read uses one of the call's retries, so with few retries they are all kept for the change.
        self._may_retry = config.retries >= _MAX_STATE_READS

    async def read(self, deadline: float) -> bool:
        """Read the state unless an earlier call has finished that, and return whether this call finished it.

        A retriable error is raised while reads remain. Any other error is stored in ``state``.
        """
        if not self._reads_left:
            return False
        self._reads_left -= 1

        # A read that hangs must leave time for the change.
        now = trio.current_time()
        read_deadline = now + (deadline - now) / _MAX_STATE_READS
        try:
            self.state = await restart_if_closed(partial(self._observe, read_deadline))
        except ClientError as error:
            if self._reads_left and self._may_retry and is_retriable(error):
                raise
            self.state = error
        self._reads_left = 0
        return True
