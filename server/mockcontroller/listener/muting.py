"""The time after a throttled response in which a connection's requests are not handled."""

from __future__ import annotations

import trio

from mockcontroller.exchange.requests import FaultyResponse


class Mute:
    """The mute that begins now, after ``response`` was sent."""

    def __init__(self, response: FaultyResponse) -> None:
        self._deadline = trio.current_time() + response.mute_s
        self._unmuted = trio.Event() if response.unmuted is None else response.unmuted

    async def wait(self) -> None:
        """Return once the mute is over."""
        with trio.move_on_at(self._deadline):
            await self._unmuted.wait()
