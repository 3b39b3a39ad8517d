"""Registers a node at its start, and again whenever it reads that its registration is gone.

A node that finds itself registered with its own incarnation id does not register again, even if that registration is
marked as decommissioned.
"""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from functools import partial

import trio

from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.controller.leadership import Leadership
from mockcontroller.metadata import bootstrap
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NotLeaderError

REGISTRATION_DELAY_S = 0.035
"""How long a real node takes to register again after it has read that its registration is gone."""
REGISTRATION_RETRY_S = 0.1


class SelfRegistration:
    """Runs beside the controller's task, because the node may have to wait until another one leads."""

    def __init__(self, state: NodeState, task: EventQueue, leadership: Leadership) -> None:
        self._state = state
        self._task = task
        self._leadership = leadership
        self._endpoints: tuple[Endpoint, ...] = ()
        self._at_work = False
        task.on_commit(self._look)

    async def register(self, endpoints: tuple[Endpoint, ...]) -> None:
        """Commit a registration with these endpoints; below metadata.version 15 there is none to write.

        Where none of the nodes here leads it returns at once, and the node registers as soon as one does.
        """
        self._endpoints = endpoints
        self._state.raft.addresses[self._state.node_id] = (endpoints[0].host, endpoints[0].port)
        self._at_work = True
        try:
            await self._register()
        finally:
            self._at_work = False

    def _look(self) -> None:
        """Register again after a commit, if that is needed."""
        node = self._state
        if self._at_work or not self._endpoints or not self._possible:
            return
        own = node.committed.registrations.get(node.node_id)
        if own is not None and own.incarnation_id == node.incarnation_id:
            return
        self._at_work = True

        async def again() -> None:
            await trio.sleep(REGISTRATION_DELAY_S)
            await self._register()
            self._at_work = False

        self._task.start_soon(again)

    @property
    def _possible(self) -> bool:
        return self._state.committed.features.at_least(CONTROLLER_REGISTRATION_LEVEL)

    async def _register(self) -> None:
        node = self._state
        while True:
            await self._task.ask(self._leadership.find_leader)
            if node.committed.features.metadata_version is not None and not self._possible:
                return
            leader = node.raft.leader
            if leader is None:
                # The next leader's first commit triggers another check.
                return
            features = node.facts.feature_ranges()
            record = bootstrap.registration_record(node.node_id, node.incarnation_id, features, self._endpoints)
            with contextlib.suppress(NotLeaderError, trio.ClosedResourceError):
                await leader.write(partial(_just, PendingBatch.data(record)))
                return
            if not node.leads:
                await trio.sleep(REGISTRATION_RETRY_S)


def _just(draft: PendingBatch, _: NodeState) -> Sequence[PendingBatch]:
    return [draft]
