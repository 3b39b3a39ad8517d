"""The time after a throttled response in which a connection's requests are not handled."""

from __future__ import annotations

from dataclasses import dataclass, field

import trio

from mockcontroller.exchange.requests import FaultyResponse


@dataclass(slots=True, eq=False)
class MutingResponse(FaultyResponse):
    """A faulty response whose mute ends early once ``unmuted`` is set."""

    unmuted: trio.Event = field(default_factory=trio.Event)


class Mute:
    """The mute that begins now, after ``response`` was sent."""

    def __init__(self, response: FaultyResponse) -> None:
        self._deadline = trio.current_time() + response.mute_s
        self._unmuted = response.unmuted if isinstance(response, MutingResponse) else trio.Event()

    async def wait(self) -> None:
        """Return once the mute is over."""
        with trio.move_on_at(self._deadline):
            await self._unmuted.wait()
