"""Sessions of brokers: when each broker was last heard of, and how far it had read the log. Only the active controller
knows that.

Nothing of this is in the log.  A session belongs to a broker epoch and begins with its first heartbeat; a new leader
gives every unfenced broker a fresh one.  A broker whose session is over is fenced.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

import trio

from mockcontroller.metadata.brokers import BrokerRegistration, Brokers


class Session:
    """``offset`` is that of the last record which the broker has read.

    ``leaves_at`` is there while the broker shuts down: it may go once all other brokers have read that offset.
    """

    __slots__ = ("heard", "leaves_at", "offset")

    def __init__(self, heard: float) -> None:
        self.heard = heard
        self.offset = -1
        self.leaves_at: int | None = None


class BrokerSessions:
    """``epoch`` is the leader's. ``never_over`` says which brokers have no session, because they are nodes of the mock.

    Sessions are measured by the clock of the event loop, since a wall clock that is set ahead would end them all.
    """

    def __init__(self, timeout_s: float, never_over: Callable[[BrokerRegistration], bool] = lambda _: False) -> None:
        self.timeout_s = timeout_s
        self._never_over = never_over
        self._epoch = -1
        self._sessions: dict[tuple[int, int], Session] = {}

    def touch(self, broker: BrokerRegistration, epoch: int, offset: int) -> Session:
        """That broker was heard of, and has read the log up to the offset."""
        self._begin(epoch)
        session = self._sessions.setdefault((broker.broker_id, broker.epoch), Session(0.0))
        session.heard, session.offset = trio.current_time(), offset
        return session

    def alive(self, broker: BrokerRegistration, epoch: int) -> bool:
        """Whether it was heard of in this epoch, and not too long ago; an unfenced one counts as heard of at first."""
        session = self.of(broker, epoch)
        return self._never_over(broker) or (session is not None and self._seconds_left(session) > 0)

    def of(self, broker: BrokerRegistration, epoch: int) -> Session | None:
        """The broker's session. One that this leader found unfenced has its time from the first look on."""
        self._begin(epoch)
        key = (broker.broker_id, broker.epoch)
        if not broker.fenced and key not in self._sessions:
            self._sessions[key] = Session(trio.current_time())
        return self._sessions.get(key)

    def lowest_offset(self, brokers: Brokers, epoch: int) -> float:
        """What all brokers have read that are unfenced and stay."""
        staying = (
            session for broker, session in self._all(brokers, epoch) if not broker.fenced and session.leaves_at is None
        )
        return min((session.offset for session in staying), default=float("inf"))

    def end_expired(self, brokers: Brokers, epoch: int) -> list[BrokerRegistration]:
        """End the sessions that are over. Returns their brokers, fenced or not."""
        expired = [broker for broker, session in self._all(brokers, epoch) if self._seconds_left(session) <= 0]
        for broker in expired:
            del self._sessions[broker.broker_id, broker.epoch]
        return expired

    def seconds_left(self, brokers: Brokers, epoch: int) -> float | None:
        """Until the next session is over; ``None`` where there is none."""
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
