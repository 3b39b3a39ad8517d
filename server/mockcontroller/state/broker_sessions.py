"""Broker sessions on the active controller: each broker's last heartbeat and metadata offset.

Sessions are not in the log. A session belongs to a broker epoch and starts with its first heartbeat, and a new leader
starts a session for every unfenced broker. A broker whose session expires is fenced.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

import trio

from kafkaproto.kraft.metadata.brokers import BrokerRegistration, Brokers

FENCED_BROKERS_HAVE_SESSIONS = "4.0"
"""The first release in which a broker keeps its session while it is fenced."""

_NO_OFFSET = -1
_NO_EPOCH = -1


class Session:
    """The last heartbeat of one broker."""

    __slots__ = ("controlled_shutdown_offset", "last_heartbeat_time", "metadata_offset")

    def __init__(self, heard: float) -> None:
        self.last_heartbeat_time = heard
        """In seconds, on trio's clock."""
        self.metadata_offset = _NO_OFFSET
        """The offset of the last metadata record that the broker has read."""
        self.controlled_shutdown_offset: int | None = None
        """During a controlled shutdown, the offset that all other brokers must read before this broker may stop."""


class BrokerSessions:
    """Tracks the broker sessions of the current leader epoch.

    The ``epoch`` parameter of the methods is the leader epoch, never a broker epoch. Sessions are updated lazily: the
    first lookup in a new leader epoch ends all sessions, and every query starts the missing ones (see `get_or_start`).

    Sessions are measured by the clock of the event loop, since a wall clock that is set ahead would end them all.
    """

    def __init__(
        self,
        timeout_s: float,
        never_over: Callable[[BrokerRegistration], bool] = lambda _: False,
        is_absent: Callable[[BrokerRegistration], bool] = lambda _: False,
        *,
        includes_fenced: bool = True,
    ) -> None:
        """Create an empty set of sessions.

        ``never_over`` selects the mock's own brokers, which are alive without a session. ``is_absent`` selects the
        brokers that are not expected to send heartbeats, and so get a session only if they send one.
        Without ``includes_fenced``, the session of a fenced broker neither keeps it alive nor expires.
        """
        self.timeout_s = timeout_s
        self._never_expires = never_over
        self._is_absent = is_absent
        self._includes_fenced = includes_fenced
        self._leader_epoch = _NO_EPOCH
        self._sessions: dict[tuple[int, int], Session] = {}
        """The sessions by broker id and broker epoch."""

    def record_heartbeat(self, broker: BrokerRegistration, epoch: int, offset: int) -> Session:
        """Record a heartbeat with the broker's metadata offset, and return the broker's session."""
        self._clear_if_leader_changed(leader_epoch=epoch)
        now = trio.current_time()
        session = self._sessions.setdefault((broker.broker_id, broker.epoch), Session(now))
        session.last_heartbeat_time = now
        session.metadata_offset = offset
        return session

    def extend(self, broker: BrokerRegistration) -> None:
        """Restart the timeout of the broker's session, if it has one."""
        session = self._sessions.get((broker.broker_id, broker.epoch))
        if session is not None:
            session.last_heartbeat_time = trio.current_time()

    def is_alive(self, broker: BrokerRegistration, epoch: int) -> bool:
        """Return whether the broker needs no session, or has a session that has not expired."""
        session = self.get_or_start(broker, epoch)
        if self._never_expires(broker):
            return True
        if session is None or self._is_ignored(broker):
            return False
        return self._compute_seconds_left(session) > 0

    def get_or_start(self, broker: BrokerRegistration, epoch: int) -> Session | None:
        """Return the broker's session, and start one for an unfenced broker that is expected to send heartbeats.

        Returns ``None`` for any other broker without a session.
        """
        self._clear_if_leader_changed(leader_epoch=epoch)
        key = (broker.broker_id, broker.epoch)
        # Nothing would renew the session of a running mock broker, so it would expire right at a kill.
        sends_heartbeats = not self._is_absent(broker) and not self._never_expires(broker)
        if not broker.fenced and key not in self._sessions and sends_heartbeats:
            self._sessions[key] = Session(trio.current_time())
        return self._sessions.get(key)

    def lowest_offset(self, brokers: Brokers, epoch: int) -> float:
        """Return the lowest metadata offset of the active brokers, or infinity if none of them has a session."""
        offsets = (
            session.metadata_offset
            for broker, session in self._iter_sessions(brokers, epoch)
            if not broker.fenced and session.controlled_shutdown_offset is None
        )
        return min(offsets, default=float("inf"))

    def list_absent(self, brokers: Brokers, epoch: int) -> list[BrokerRegistration]:
        """Return the unfenced brokers that need a session, but have none."""
        unfenced = (broker for broker in brokers.values() if not broker.fenced and not self._never_expires(broker))
        return [broker for broker in unfenced if self.get_or_start(broker, epoch) is None]

    def list_expired(self, brokers: Brokers, epoch: int) -> list[BrokerRegistration]:
        """Return the brokers whose sessions have expired. With ``includes_fenced``, they may be fenced already."""
        sessions = self._iter_sessions(brokers, epoch)
        return [broker for broker, session in sessions if self._compute_seconds_left(session) <= 0]

    def end(self, brokers: Iterable[BrokerRegistration]) -> None:
        """End the sessions of these brokers."""
        for broker in brokers:
            self._sessions.pop((broker.broker_id, broker.epoch), None)

    def seconds_left(self, brokers: Brokers, epoch: int) -> float:
        """Return the time until the next session expires, or infinity if there are no sessions."""
        sessions = self._iter_sessions(brokers, epoch)
        return min((self._compute_seconds_left(session) for _, session in sessions), default=float("inf"))

    def _is_ignored(self, broker: BrokerRegistration) -> bool:
        return broker.fenced and not self._includes_fenced

    def _compute_seconds_left(self, session: Session) -> float:
        return max(session.last_heartbeat_time + self.timeout_s - trio.current_time(), 0.0)

    def _iter_sessions(self, brokers: Brokers, leader_epoch: int) -> Iterator[tuple[BrokerRegistration, Session]]:
        """Yield each broker that has a session which can expire, with that session."""
        for broker in brokers.values():
            if self._never_expires(broker) or self._is_ignored(broker):
                continue
            session = self.get_or_start(broker, leader_epoch)
            if session is not None:
                yield broker, session

    def _clear_if_leader_changed(self, leader_epoch: int) -> None:
        """End all sessions if the leader epoch has changed."""
        if leader_epoch != self._leader_epoch:
            self._leader_epoch = leader_epoch
            self._sessions.clear()
