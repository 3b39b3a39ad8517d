"""Leader discovery and elections in a quorum with remote voters.

The node leads only with a majority of votes, so never in the same epoch as a remote leader. It polls for the current
leader, since non-voters are not notified and brokers may still connect here. It never fetches a remote leader's log, so
after a remote node has led, this node wins no more votes.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from functools import partial

import trio

from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.controller.remote_voters import ANSWER_TIMEOUT_S, RemoteVoters
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER, LeaderAndEpoch

ROUND_S = 0.5
"""The polling interval while there is no leader."""

FOLLOWING_ROUND_S = 2.0
"""The polling interval while a remote node leads."""

CANDIDATE_TIMEOUT_S = 1.0
"""How long a remote candidate that got this node's vote has to win before this node may become a candidate."""

_MAX_BACKOFF_ROUNDS = 15
"""The maximum number of polling rounds between two attempts to win an election."""

logger = logging.getLogger("mockcontroller.controller")


class QuorumElection:
    """Polls the remote voters for their leader, and requests their votes while they have none.

    Both callbacks run in the controller's task: ``lead`` with the epoch that the node won, and ``on_round_end`` after
    each polling round that the node did not win.
    """

    def __init__(
        self, state: NodeState, queue: EventQueue, *, lead: Callable[[int], None], on_round_end: Callable[[], None]
    ) -> None:
        self._state = state
        self._queue = queue
        self._lead = lead
        self._on_round_end = on_round_end
        self._remote_voters = RemoteVoters(state)
        self._running = False

    @property
    def needed(self) -> bool:
        """Whether there are remote voters to ask."""
        return self._state.ask is not None and bool(self._remote_voters.list_addresses())

    def begin(self, after: float = 0.0) -> None:
        """Start polling in ``after`` seconds, until a local node leads. Does nothing if already polling."""
        if not self._running:
            self._running = True
            self._queue.start_soon(partial(self._poll, after))

    def let_candidates_win_first(self) -> None:
        """Start polling after the time that a remote candidate needs to win its election."""
        self.begin(CANDIDATE_TIMEOUT_S)

    async def _poll(self, delay_s: float) -> None:
        raft = self._state.raft
        backoff_rounds = 0
        rounds_waited = 0
        await trio.sleep(delay_s)

        while raft.leader is None:
            previously_reached = self._remote_voters.reached
            reported = await self._query_leader()
            if self._remote_voters.reached > previously_reached:
                # A voter is reachable again, and its vote may complete the majority.
                backoff_rounds = rounds_waited = 0

            # Remote voters go on naming a local leader that has ended, until their fetch timeout.
            if reported.leader_id not in (NO_LEADER, *raft.members) and not raft.has_ended(reported.leader_id):
                await self._queue.put_and_wait(partial(raft.adopt_leader, reported))
                await self._learn_leader_api_versions()
                backoff_rounds = rounds_waited = 0
            elif rounds_waited < backoff_rounds:
                rounds_waited += 1
            else:
                next_epoch = max(reported.epoch, raft.epoch) + 1
                if await self._try_to_win(next_epoch):
                    break
                # Back off, because a vote request disrupts the other voters, which may be about to elect a leader.
                backoff_rounds = min(2 * backoff_rounds + 1, _MAX_BACKOFF_ROUNDS)
                rounds_waited = 0

            await self._queue.put_and_wait(self._on_round_end)
            interval_s = ROUND_S if raft.leader_id == NO_LEADER else FOLLOWING_ROUND_S
            await trio.sleep(interval_s)

        self._running = False

    async def _query_leader(self) -> LeaderAndEpoch:
        if not self.needed:
            return LeaderAndEpoch(epoch=0)
        return await self._remote_voters.query_leader()

    async def _learn_leader_api_versions(self) -> None:
        """Ask the remote leader for its API versions, once per epoch, if mock brokers forward requests to it."""
        node = self._state
        raft = node.raft
        address = node.leader_address
        is_needed = bool(raft.broker_state.endpoints) and raft.leader_api_versions is None
        if not is_needed or address is None or node.dial is None:
            return

        epoch = raft.epoch
        response = await node.dial(*address, ANSWER_TIMEOUT_S)
        if response is not None and not response.error_code and raft.epoch == epoch:
            raft.remote_leader_api_versions = {
                api.api_key: (api.min_version, api.max_version) for api in response.api_keys
            }

    async def _try_to_win(self, epoch: int) -> bool:
        """Run as a candidate in ``epoch``, and return whether a local node leads as a result."""
        node = self._state
        raft = node.raft
        # One candidate is enough for all local nodes, so only the voter with the lowest id runs.
        local_voter_ids = [member_id for member_id in raft.members if member_id in node.voter_ids]
        candidate_id = min(local_voter_ids, default=NO_LEADER)
        if not node.may_lead or raft.leader is not None or node.node_id != candidate_id:
            return False

        # Live local and simulated voters always grant their votes.
        votes = {voter_id for voter_id in node.voter_ids if voter_id not in raft.remote_voter_ids | raft.dead}
        if self.needed:
            votes |= await self._remote_voters.request_votes(epoch)
        if raft.epoch >= epoch:
            # Another candidate got this node's vote for that epoch meanwhile.
            return False

        # The epoch begins only with a majority, so that other nodes never see it without a leader.
        majority = len(node.voter_ids) // 2 + 1
        if len(votes) < majority:
            missing_ids = ", ".join(str(voter_id) for voter_id in node.voter_ids if voter_id not in votes)
            advice = "".join(
                f"; give the address of {voter_id} at the first start with --register {voter_id}=RELEASE@HOST:PORT"
                for voter_id in self._remote_voters.list_ids_without_address()
            )
            logger.warning("this node cannot lead: it needs votes from the remote voters %s%s", missing_ids, advice)
            return False

        await self._queue.put_and_wait(partial(self._lead, epoch))
        return raft.leader is not None
