"""Kills a run of ``apply`` at chosen points: at an event, around a write of the state file, or within COMMAND."""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path
from unittest import mock

from kafkaupgrade import Event
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.state.state_file import write_state
from tests.upgrade.property.rollouts import Rollout


class _Killed(BaseException):
    """Ends a run without the handlers of its errors."""


class Killer:
    """Numbers the points that a rollout passes, from 0, and kills it at those of ``fatal_numbers``."""

    def __init__(self, rollout: Rollout, fatal_numbers: Collection[int]) -> None:
        self.points: list[str] = []
        self._rollout = rollout
        self._fatal_numbers = fatal_numbers
        self._is_dead = False
        # As the first listener, it keeps the fatal event from the operator.
        rollout.listeners.insert(0, lambda event: self._pass_point(f"the event {event.kind}"))
        rollout.command.on_phase = self._pass_point

    async def advance(self) -> Event | None:
        """Advance the rollout, and return its last event, or ``None`` if it was killed."""
        try:
            with mock.patch("kafkaupgrade.rollout.state.journal.write_state", self._write_state):
                return await self._rollout.advance()
        except* _Killed:
            self._is_dead = False
        return None

    def _write_state(self, path: Path, state: State) -> None:
        self._pass_point("the state file, before a write")
        write_state(path, state)
        self._pass_point("the state file, after a write")

    def _pass_point(self, point: str) -> None:
        if self._is_dead and self._rollout.goal.batch_size > 1:
            # Another task of the batch has yet to be cancelled.
            raise _Killed
        assert not self._is_dead, f"a killed run reached {point}"
        number = len(self.points)
        self.points.append(point)
        if number in self._fatal_numbers:
            self._rollout.log(f"KILLED at point {number}: {point}")
            self._is_dead = True
            raise _Killed
