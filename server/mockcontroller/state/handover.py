"""The handover from a leader that steps down in an orderly way to its successor (kafka-behaviour, §6).

A handover has up to two phases:

1. A leader that was removed from the voters has resigned, but all nodes still name it.
2. The voters elect the next leader. Only the former one still names itself, for up to a fetch timeout.

Any node may end or be paused meanwhile, so each member has the timer of the phase, and the first one to fire ends it.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import trio

if TYPE_CHECKING:
    from mockcontroller.state.member import Member
    from mockcontroller.state.raft import Raft


class _Phase(NamedTuple):
    """A phase, which ``end`` ends at ``deadline`` on trio's clock. ``member`` supplies the voter set."""

    member: Member
    deadline: float
    end: Callable[[], None]


class Handover:
    """Times the handovers of one quorum, and elects the successor at the end of each."""

    def __init__(self, raft: Raft) -> None:
        self._raft = raft
        self._phase: _Phase | None = None
        self._successor_id: int | None = None

    @property
    def is_running(self) -> bool:
        """Whether a handover has begun and not ended. No local node starts an election by itself meanwhile."""
        return self._phase is not None

    def begin_after_resignation(self, leader: Member, resigned_s: float) -> None:
        """Make the leader resign, and leave the quorum without a leader after ``resigned_s`` seconds."""
        self._raft.resign()
        self._enter_phase(leader, resigned_s, partial(self.begin, leader, leader.leaderless_s))

    def begin(self, member: Member, leaderless_s: float, successor_id: int | None = None) -> None:
        """Leave the quorum without a leader for ``leaderless_s`` seconds, and then elect one of ``member``'s voters.

        The node ``successor_id`` is elected if it can be, and otherwise the next voter. If the quorum is already
        between two leaders, only the successor changes.
        """
        raft = self._raft
        self._successor_id = successor_id
        if self.is_running and not raft.has_resigned:
            return

        former_leader_id = raft.leader_id
        raft.vacate()
        if leaderless_s:
            self._enter_phase(member, leaderless_s, partial(self._elect, member, former_leader_id))
        else:
            raft.hold_election(member, former_leader_id, preferred_id=successor_id)

    def finish(self) -> None:
        """Skip the rest of the handover, if one is running, and hold its election now."""
        while self._phase is not None:
            self._phase.end()

    def cancel(self) -> None:
        """End the handover without its election, because something else decides the next leader."""
        self._phase = None

    def review(self) -> None:
        """Finish a handover that no node would end, or whose election must fail for lack of a majority."""
        raft = self._raft
        if self._phase is None:
            return
        if raft.members.keys() <= raft.dead or not raft.has_majority(self._phase.member.voter_ids):
            self.finish()

    def start_timer(self, member: Member) -> None:
        """Give a member the timer of the current phase, if there is one."""
        phase = self._phase
        if phase is None:
            return

        def end_if_current() -> None:
            if self._phase is phase:
                phase.end()

        member.call_later(max(0.0, phase.deadline - trio.current_time()), end_if_current)

    def _enter_phase(self, member: Member, seconds: float, end: Callable[[], None]) -> None:
        self._phase = _Phase(member, trio.current_time() + seconds, end)
        for running_member in self._raft.members.values():
            self.start_timer(running_member)
        self.review()

    def _elect(self, member: Member, former_leader_id: int) -> None:
        raft = self._raft
        self.cancel()
        raft.hold_election(member, former_leader_id, preferred_id=self._successor_id)
        if not raft.has_responsive_leader:
            # ``member`` may have ended meanwhile, so the others must find the leader that remote voters elect.
            for running_member in raft.members.values():
                running_member.schedule_election()
        raft.on_change()
