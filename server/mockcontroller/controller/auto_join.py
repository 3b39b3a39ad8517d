"""Adds an observer to the voters of a dynamic quorum, as controller.quorum.auto.join.enable does.

The node makes one attempt per fetch timeout. If a voter has its id with another directory id, it removes that voter
first, and adds itself at the next attempt (kafka-behaviour, §6).

Like its registration, the change is not a request, so it needs no permission and no fault hits it.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

import trio

from kafkaproto.kraft.controller_rules.release_changes import AUTO_JOINS
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.quorum import ReplicaKey, Voter
from kafkaproto.protocol.releases import KRAFT_VERSION, is_since
from mockcontroller.controller.event_queue import CommitWatcher, EventQueue
from mockcontroller.decisions.quorum import voter_changes as changes
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NotLeaderError


class AutoJoin:
    """Makes its node a voter whenever that node reads that it is none."""

    def __init__(self, state: NodeState, queue: EventQueue) -> None:
        self._state = state
        if is_since(state.config.release, AUTO_JOINS):
            CommitWatcher(queue, is_needed=self._is_observer, work=self._join)

    @property
    def _key(self) -> ReplicaKey:
        node = self._state
        return ReplicaKey(node.node_id, node.raft.directory_id(node.node_id, node.random))

    def _is_observer(self) -> bool:
        """Return whether the node observes a dynamic quorum."""
        quorum = self._state.committed.quorum
        voter_keys = ((voter.voter_id, voter.directory_id) for voter in quorum.recorded_voters)
        return quorum.kraft_version > 0 and self._key not in voter_keys

    async def _join(self) -> None:
        node = self._state
        while self._is_observer():
            await trio.sleep(node.config.fetch_timeout_s)
            leader = node.raft.leader
            if leader is not None:
                with suppress(NotLeaderError, trio.ClosedResourceError):
                    await leader.write(self._decide)

    def _decide(self, leader: NodeState) -> Sequence[PendingBatch]:
        """Return the next change of the voters, or nothing if the leader would reject it now."""
        node = self._state
        is_blocked = changes.check_no_pending_change(leader) or changes.check_voters_committed(leader)
        if is_blocked or not self._is_observer() or not node.raft.is_replicating(node.node_id):
            return ()

        voters = leader.live_voters()
        other_voters = [voter for voter in voters if voter.voter_id != node.node_id]
        if len(other_voters) < len(voters):
            return [changes.voters_batch(other_voters)]
        return [changes.voters_batch([*voters, self._build_voter()])]

    def _build_voter(self) -> Voter:
        node = self._state
        endpoint = (node.config.listener_name, *node.raft.addresses[node.node_id])
        return Voter(*self._key, endpoints=(endpoint,), kraft_versions=node.facts.feature_ranges()[KRAFT_VERSION])
