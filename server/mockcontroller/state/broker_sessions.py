"""Broker sessions on the active controller: each broker's last heartbeat and metadata offset.

Sessions are not in the log. One belongs to a broker epoch and starts with its first heartbeat; a new leader starts one
for every unfenced broker. A broker whose session expires is fenced.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

import trio

from mockcontroller.metadata.brokers import BrokerRegistration, Brokers


class Session:
    """``offset`` is that of the last record which the broker has read.

    ``leaves_at`` is set during a controlled shutdown, which ends once all other brokers have read that offset.
    """

    __slots__ = ("heard", "leaves_at", "offset")

    def __init__(self, heard: float) -> None:
        self.heard = heard
        self.offset = -1
        self.leaves_at: int | None = None


class BrokerSessions:
    """``epoch`` is the leader's. ``never_over`` selects mock nodes, which need no session. ``is_absent`` selects
    brokers that are not expected to send heartbeats. They get a session only by sending one.

    Sessions are measured by the clock of the event loop, since a wall clock that is set ahead would end them all.
    """

    def __init__(
        self,
        timeout_s: float,
        never_over: Callable[[BrokerRegistration], bool] = lambda _: False,
        is_absent: Callable[[BrokerRegistration], bool] = lambda _: False,
    ) -> None:
        self._is_absent = is_absent
        self.timeout_s = timeout_s
        self._never_over = never_over
        self._epoch = -1
        self._sessions: dict[tuple[int, int], Session] = {}

    def touch(self, broker: BrokerRegistration, epoch: int, offset: int) -> Session:
        """Record a heartbeat with the broker's metadata offset."""
        self._begin(epoch)
        session = self._sessions.setdefault((broker.broker_id, broker.epoch), Session(0.0))
        session.heard, session.offset = trio.current_time(), offset
        return session

    def extend(self, broker: BrokerRegistration) -> None:
        """Restart the timeout of the broker's session, if it has one."""
        if session := self._sessions.get((broker.broker_id, broker.epoch)):
            session.heard = trio.current_time()

    def alive(self, broker: BrokerRegistration, epoch: int) -> bool:
        """Whether the broker has a session that has not expired."""
        session = self.of(broker, epoch)
        return self._never_over(broker) or (session is not None and self._seconds_left(session) > 0)

    def of(self, broker: BrokerRegistration, epoch: int) -> Session | None:
        """The broker's session. For a broker that this leader found unfenced, it starts at the first call."""
        self._begin(epoch)
        key = (broker.broker_id, broker.epoch)
        if not broker.fenced and key not in self._sessions and not self._is_absent(broker):
            self._sessions[key] = Session(trio.current_time())
        return self._sessions.get(key)

    def lowest_offset(self, brokers: Brokers, epoch: int) -> float:
        """The lowest metadata offset of the active brokers."""
        staying = (
            session for broker, session in self._all(brokers, epoch) if not broker.fenced and session.leaves_at is None
        )
        return min((session.offset for session in staying), default=float("inf"))

    def list_absent(self, brokers: Brokers, epoch: int) -> list[BrokerRegistration]:
        """The unfenced brokers that have no session."""
        return [broker for broker in brokers.values() if not broker.fenced and self.of(broker, epoch) is None]

    def list_expired(self, brokers: Brokers, epoch: int) -> list[BrokerRegistration]:
        """The brokers whose sessions have expired, fenced or not."""
        return [broker for broker, session in self._all(brokers, epoch) if self._seconds_left(session) <= 0]

    def end(self, brokers: Iterable[BrokerRegistration]) -> None:
        """Forget the sessions of these brokers."""
        for broker in brokers:
            self._sessions.pop((broker.broker_id, broker.epoch), None)

    def end_expired(self, brokers: Brokers, epoch: int) -> list[BrokerRegistration]:
        """End the expired sessions, and return their brokers."""
        self.end(expired := self.list_expired(brokers, epoch))
        return expired

    def seconds_left(self, brokers: Brokers, epoch: int) -> float | None:
        """The time until the next session expires, or ``None`` without sessions."""
        return min((self._seconds_left(session) for _, session in self._all(brokers, epoch)), default=None)

    def _seconds_left(self, session: Session) -> float:
        return max(session.heard + self.timeout_s - trio.current_time(), 0.0)

    def _all(self, brokers: Brokers, epoch: int) -> Iterator[tuple[BrokerRegistration, Session]]:
        for broker in brokers.values():
            session = None if self._never_over(broker) else self.of(broker, epoch)
            if session is not None:
                yield broker, session

    def _begin(self, epoch: int) -> None:
        if epoch != self._epoch:
            self._epoch = epoch
            self._sessions.clear()
