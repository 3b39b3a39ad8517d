"""Closes the sockets of clients that have gone while their sessions wait, for instance for a paused node.

A waiting session does not read, so it would keep its socket until it responds. File descriptors belong to the process,
so all servers of a trio run share one `WaitingSessions`.

A client that has closed only its sending side looks the same as one that has gone, and Kafka still responds to it. So
the newest `KEPT_SOCKETS` of these sockets stay open, unless the process is out of descriptors.
"""

from __future__ import annotations

from typing import Protocol

import trio

KEPT_SOCKETS = 32
SWEEP_INTERVAL_S = 0.5


class WaitingSession(Protocol):
    """A session that has a socket, and does not read from it."""

    @property
    def is_abandoned(self) -> bool:
        """Whether the client has closed the connection."""

    def release_socket(self) -> None:
        """Close the socket, and go on with the requests that have arrived."""


class WaitingSessions:
    """The waiting sessions of one trio run. A task sweeps them at intervals, and exists only while there are any."""

    def __init__(self) -> None:
        self._sessions: dict[WaitingSession, None] = {}
        """An ordered set, with the longest wait first."""
        self._is_sweeping = False

    def add(self, session: WaitingSession) -> None:
        """Note that a session begins to wait."""
        self._sessions[session] = None
        if not self._is_sweeping:
            self._is_sweeping = True
            # The task serves all servers, so it cannot belong to the nursery of one.
            trio.lowlevel.spawn_system_task(self._sweep_while_needed)

    def discard(self, session: WaitingSession) -> None:
        """Note that a session no longer waits."""
        self._sessions.pop(session, None)

    def release_abandoned(self, *, kept_count: int = 0) -> bool:
        """Close the abandoned sockets except for the newest ``kept_count``, and return whether any was closed."""
        abandoned = [session for session in reversed(self._sessions) if session.is_abandoned]
        for session in abandoned[kept_count:]:
            self.discard(session)
            session.release_socket()
        return len(abandoned) > kept_count

    async def _sweep_while_needed(self) -> None:
        while self._sessions:
            await trio.sleep(SWEEP_INTERVAL_S)
            self.release_abandoned(kept_count=KEPT_SOCKETS)
        self._is_sweeping = False


_WAITING_SESSIONS = trio.lowlevel.RunVar[WaitingSessions]("waiting sessions")


def get_waiting_sessions() -> WaitingSessions:
    """Return the waiting sessions of the current trio run."""
    try:
        return _WAITING_SESSIONS.get()
    except LookupError:
        sessions = WaitingSessions()
        _WAITING_SESSIONS.set(sessions)
        return sessions
