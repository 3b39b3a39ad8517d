"""Committers decide when records are committed, in place of the voters."""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

import trio

Hold = Callable[[int], bool]
"""One reason to hold commits. It returns whether it applies to an arriving commit with this end offset."""


class CommitFailedError(Exception):
    """The records will never be committed, so the leader that wrote them must resign."""


class Committer(Protocol):
    """The interface by which the controller commits records."""

    async def commit(self, end_offset: int) -> None:
        """Return once every record below ``end_offset`` is committed.

        Raises ``CommitFailedError`` if they never will be. The calls come one at a time, with growing offsets. A call
        is cancelled if leadership is lost meanwhile.
        """
        ...


class HeldCommitter:
    """Commits under a test's control.

    By default, each commit is held. `held` waits until a commit arrives, so that a test does not need to sleep.
    `release` lets that commit succeed, and `fail` lets it fail. Later commits then succeed at once, until `hold` is
    called.

    Faults use `add_hold`, so that ending one hold affects no other. `release` and `fail` end all holds.
    ``on_hold`` is called when a commit is held.
    """

    def __init__(self, *, holding: bool = True, on_hold: Callable[[], None] = lambda: None) -> None:
        self._on_hold = on_hold
        self._holds: set[Hold] = {_hold_always} if holding else set()
        self._fails_next = False
        self._waiting: _HeldCommit | None = None
        self._arrived = trio.Event()

    async def commit(self, end_offset: int) -> None:
        """Wait until the test decides the commit, or finish at once if commits are not held or this one must fail."""
        holds = {hold for hold in self._holds if hold(end_offset)}
        if self._fails_next or not holds:
            must_fail = self._fails_next
            self._fails_next = False
            await trio.lowlevel.checkpoint()
            if must_fail:
                raise _build_commit_error(end_offset)
            return

        held = _HeldCommit(end_offset, holds)
        self._waiting = held
        self._arrived.set()
        self._on_hold()
        try:
            await held.decided.wait()
        finally:
            self._waiting = None
            self._arrived = trio.Event()
        if held.failed:
            raise _build_commit_error(end_offset)

    async def held(self) -> int:
        """Wait until a commit is held, and return the end offset that it asks for."""
        while self._waiting is None:
            await self._arrived.wait()
        return self._waiting.end_offset

    @property
    def holding(self) -> bool:
        """Whether there is a hold on new commits."""
        return bool(self._holds)

    @property
    def has_held_commit(self) -> bool:
        """Whether a commit waits for a decision."""
        return self._waiting is not None and not self._waiting.decided.is_set()

    def hold(self) -> None:
        """Hold new commits."""
        self.add_hold(_hold_always)

    def add_hold(self, hold: Hold) -> None:
        """Hold the new commits to which this hold applies, until `remove_hold`."""
        self._holds.add(hold)

    def remove_hold(self, hold: Hold) -> None:
        """End a hold, if it still exists. The held commit succeeds unless another hold applies to it."""
        self._holds.discard(hold)
        if self._waiting is not None:
            self._waiting.holds.discard(hold)
            if not self._waiting.holds:
                self._waiting.decided.set()

    def fail_held(self) -> None:
        """Fail the commit that `held` has waited for. All holds stay in place."""
        assert self._waiting is not None
        self._waiting.failed = True
        self._waiting.decided.set()

    def release(self, *, keep_holding: bool = False) -> None:
        """Let the held commit succeed, and later ones at once unless ``keep_holding``."""
        self._fails_next = False
        self._decide(failed=False, keep_holding=keep_holding)

    def fail(self, *, keep_holding: bool = False) -> None:
        """Fail the held commit, or the next one if none is held. Later ones succeed at once unless ``keep_holding``."""
        self._fails_next = self._waiting is None
        self._decide(failed=True, keep_holding=keep_holding)

    def _decide(self, *, failed: bool, keep_holding: bool) -> None:
        self._holds = {_hold_always} if keep_holding else set()
        if self._waiting is not None:
            self._waiting.failed = failed
            self._waiting.decided.set()


def _hold_always(_end_offset: int) -> bool:
    return True


def _build_commit_error(end_offset: int) -> CommitFailedError:
    return CommitFailedError(f"the commit up to offset {end_offset} failed")


class _HeldCommit:
    """A commit that waits for the test's decision."""

    def __init__(self, end_offset: int, holds: set[Hold]) -> None:
        self.end_offset = end_offset
        self.holds = holds
        self.failed = False
        self.decided = trio.Event()
