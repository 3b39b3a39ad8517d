"""Registers a node at its start, and again whenever it reads that its registration is gone.

A node that finds itself registered with its own incarnation id does not register again, even if that registration is
marked as decommissioned.
"""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from functools import partial

import trio

from kafkaproto.kraft.metadata import bootstrap
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from mockcontroller.controller.event_queue import CommitWatcher, EventQueue
from mockcontroller.controller.leadership import Leadership
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NotLeaderError

REGISTRATION_DELAY_S = 0.035
"""How long a real node takes to register again after it has read that its registration is gone."""
REGISTRATION_RETRY_S = 0.1
"""The pause before a registration is retried after a leader change."""


class SelfRegistration:
    """Keeps the node's own controller registration in the log.

    The work runs outside the controller's task, because the node may have to wait until another node leads.
    """

    def __init__(self, state: NodeState, queue: EventQueue, leadership: Leadership) -> None:
        self._state = state
        self._queue = queue
        self._leadership = leadership
        self._endpoints: tuple[Endpoint, ...] = ()
        self._registration_offset = -1
        """The offset of the last registration that this node wrote, or -1."""
        self._watcher = CommitWatcher(queue, is_needed=self._is_registration_missing, work=self._register_after_delay)

    async def register(self, endpoints: tuple[Endpoint, ...]) -> None:
        """Commit a registration with these endpoints. Below metadata.version 15 there is no registration.

        If no local node can commit, this returns at once, and the node registers as soon as one can.
        """
        self._endpoints = endpoints
        self._state.raft.addresses[self._state.node_id] = (endpoints[0].host, endpoints[0].port)
        await self._watcher.run_now(self._register)

    def _is_registration_missing(self) -> bool:
        """Return whether the node can register, and the committed image lacks this incarnation's registration."""
        if not self._endpoints or not self._is_registration_supported:
            return False
        if self._state.committed.end_offset <= self._registration_offset:
            # This follower has yet to read the registration that it wrote.
            return False
        return not self._is_registered

    @property
    def _is_registered(self) -> bool:
        node = self._state
        registration = node.committed.registrations.get(node.node_id)
        return registration is not None and registration.incarnation_id == node.incarnation_id

    async def _register_after_delay(self) -> None:
        await trio.sleep(REGISTRATION_DELAY_S)
        await self._register()

    @property
    def _is_registration_supported(self) -> bool:
        return self._state.committed.features.at_least(CONTROLLER_REGISTRATION_LEVEL)

    async def _register(self) -> None:
        node = self._state
        while True:
            await self._queue.submit(self._leadership.find_leader)
            is_bootstrapped = node.committed.features.metadata_version is not None
            if self._is_registered or (is_bootstrapped and not self._is_registration_supported):
                return
            leader = node.raft.committing_leader
            if leader is None or not node.can_reach_leader(node.node_id):
                # A new leader or the return of a node triggers another check.
                return

            # The leader may resign or stop before the commit. The write is then retried with the next leader.
            batch = self._build_batch()
            with contextlib.suppress(NotLeaderError, trio.ClosedResourceError):
                self._registration_offset = await leader.write(partial(_decide_on_batch, batch))
                return
            if not node.leads:
                await trio.sleep(REGISTRATION_RETRY_S)

    def _build_batch(self) -> PendingBatch:
        node = self._state
        features = node.facts.feature_ranges()
        record = bootstrap.registration_record(node.node_id, node.incarnation_id, features, self._endpoints)
        return PendingBatch.data(record)


def _decide_on_batch(batch: PendingBatch, _leader_state: NodeState) -> Sequence[PendingBatch]:
    """Return ``batch`` as the decision for ``Member.write``, whatever the leader's state is."""
    return [batch]
