"""Quorum options and background requests for the tests of voter changes."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

import trio
import trio.testing

SELF = 3000
"""The default node id, which the controller under test has. It starts as the leader."""
OTHER = 3001
"""The second voter, which is registered but does not run."""
NON_VOTER = 9990
DYNAMIC_QUORUM = {"behaviour": "vanilla", "voters": (SELF, OTHER), "register": [f"{OTHER}=4.4"]}
STATIC_QUORUM = {**DYNAMIC_QUORUM, "quorum": "static"}


class BackgroundRequests:
    """Sends requests without waiting for their responses, and collects the error codes in order of arrival."""

    def __init__(self, nursery: trio.Nursery) -> None:
        self._nursery = nursery
        self.error_codes: list[int] = []

    async def start(self, send_request: Callable[..., Awaitable[int]], *args: object, **fields: object) -> None:
        """Start a request, and return once it has completed or is blocked."""

        async def record_error_code() -> None:
            error_code = await send_request(*args, **fields)
            self.error_codes.append(error_code)

        self._nursery.start_soon(record_error_code)
        await trio.testing.wait_all_tasks_blocked()
