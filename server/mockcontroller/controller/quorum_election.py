"""Leader discovery and elections in a quorum with real voters.

The node leads only with a majority of votes, so never beside a real leader. It polls for the current leader, since
non-voters are not notified and brokers may still connect here. It never fetches a real leader's log, so after one has
led, this node wins no more votes.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from functools import partial

import trio

from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.controller.remote_voters import RemoteVoters
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER, LeaderAndEpoch

ROUND_S, FOLLOWING_ROUND_S = 0.5, 2.0
"""The polling intervals without a leader, and with a remote one."""

CANDIDATE_TIMEOUT_S = 1.0
"""How long a remote candidate that got this node's vote has to win before this node may stand."""

logger = logging.getLogger("mockcontroller.controller")


class QuorumElection:
    """``lead`` is called in the controller's task with the epoch that the node won, ``told`` after each round."""

    def __init__(
        self, state: NodeState, task: EventQueue, *, lead: Callable[[int], None], told: Callable[[], None]
    ) -> None:
        self._state = state
        self._task = task
        self._lead = lead
        self._reported = told
        self._elsewhere = RemoteVoters(state)
        self._running = False

    @property
    def needed(self) -> bool:
        """Whether there are real voters to ask."""
        return self._state.ask is not None and bool(self._elsewhere.found())

    def begin(self, after: float = 0.0) -> None:
        """Poll until a local node leads. Does nothing if already polling."""
        if not self._running:
            self._running = True
            self._task.start_soon(partial(self._run, after))

    def let_candidates_win_first(self) -> None:
        """`begin`, but after the time that an election elsewhere takes."""
        self.begin(CANDIDATE_TIMEOUT_S)

    async def _run(self, after: float) -> None:
        raft = self._state.raft
        rounds_to_wait, waited = 0, 0
        await trio.sleep(after)
        while raft.leader is None:
            reached = self._elsewhere.reached
            heard = await self._elsewhere.who_leads() if self.needed else LeaderAndEpoch(0)
            if self._elsewhere.reached > reached:
                # One of them is back, and its vote may be what was missing.
                rounds_to_wait = waited = 0
            if heard.leader_id not in (NO_LEADER, *raft.members):
                await self._task.do(partial(raft.adopt_leader, heard))
                rounds_to_wait = waited = 0
            elif waited < rounds_to_wait:
                waited += 1
            elif await self._elected(max(heard.epoch, raft.epoch) + 1):
                break
            else:
                # A vote request disrupts the others, which may be about to elect a leader.
                rounds_to_wait, waited = min(2 * rounds_to_wait + 1, 15), 0
            await self._task.do(self._reported)
            await trio.sleep(ROUND_S if raft.leader_id == NO_LEADER else FOLLOWING_ROUND_S)
        self._running = False

    async def _elected(self, epoch: int) -> bool:
        node, raft = self._state, self._state.raft
        # Of several nodes here one is enough.
        first = min((member for member in raft.members if member in node.voter_ids), default=NO_LEADER)
        if not node.may_lead or raft.leader is not None or node.node_id != first:
            return False
        # The epoch begins only with a majority, so that other nodes never see it without a leader.
        votes = {voter_id for voter_id in node.voter_ids if voter_id not in raft.real | raft.dead}
        if self.needed:
            votes |= await self._elsewhere.votes(epoch)
        if raft.epoch >= epoch:
            # Another candidate got this node's vote for that epoch meanwhile.
            return False
        if 2 * len(votes) <= len(node.voter_ids):
            missing = ", ".join(str(voter_id) for voter_id in node.voter_ids if voter_id not in votes)
            logger.warning("this node cannot lead: it needs votes from the remote voters %s", missing)
            return False
        await self._task.do(partial(self._lead, epoch))
        return raft.leader is not None
