"""Injects one failure into a rollout, at a random moment."""

from __future__ import annotations

import random
from enum import StrEnum

import trio

from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade import Event, EventKind
from mockcontroller.controller.controller import Controller
from tests.upgrade.property.hosts import Hosts
from tests.upgrade.property.reports import Json, to_json
from tests.upgrade.property.restart_command import RestartCommand
from tests.upgrade.property.specs import ClusterSpec, NodeSpec

_GATES_PER_RESTART = 3
_GATES_PER_HOLD = 2
_LONGEST_DELAY_S = 3
_REQUESTS_PER_NODE = 5
"""About how many requests a round sends for each node of the cluster."""
_WITHIN_ROUND_CHANCE = 0.6
_UNSTARTABLE_CHANCE = 0.6
"""The probability that a crashed node cannot be started again."""


class Failure(StrEnum):
    """What goes wrong with one node."""

    NONE = "no failure"
    NO_RETURN = "a node does not return"
    OLD_RELEASE = "a node returns with its old release"
    CRASH = "a node dies later"
    FAILED_DIRECTORY = "a directory fails, and the ISRs stay"
    OFFLINE_REPLICAS = "a directory fails, and the ISRs shrink"
    ISOLATION = "a broker is cut off from the quorum"
    LEADER_CRASH = "the leader crashes"
    NO_EFFECT = "COMMAND does nothing"
    EARLY_RETURN = "COMMAND returns before it stops the node"
    """This must not stop a run."""

    def can_affect(self, node: NodeSpec) -> bool:
        if self is Failure.ISOLATION:
            return not node.is_controller
        if self in (Failure.FAILED_DIRECTORY, Failure.OFFLINE_REPLICAS):
            return node.is_broker
        return True

    def can_occur_in(self, spec: ClusterSpec) -> bool:
        if self in (Failure.NO_EFFECT, Failure.EARLY_RETURN) and spec.hides_controllers:
            # There the operator must promise that COMMAND waits for the restart.
            return False
        return bool(spec.list_outdated_ids()) and any(map(self.can_affect, spec.nodes))


class FailureInjector:
    """Draws the moment of a failure among the restarts and gates of a rollout, whose events it follows."""

    def __init__(
        self, failure: Failure, command: RestartCommand, hosts: Hosts, rng: random.Random, nursery: trio.Nursery
    ) -> None:
        self.node_id: int | None = None
        """The node that has failed."""
        self.successor_was_asked = False
        """Whether the present gate has read the quorum's state from the successor of a crashed leader."""
        self._failure = failure
        self._hosts = hosts
        self._rng = rng
        self._nursery = nursery
        self._command = command
        self._failing_restart_id: int | None = None
        self._failing_gate_number: int | None = None
        self._gate_count = 0
        self._request_arrived = trio.Event()
        hosts.on_request = self._record_request
        if failure in (Failure.NO_RETURN, Failure.OLD_RELEASE, Failure.NO_EFFECT, Failure.EARLY_RETURN):
            self._failing_restart_id = rng.choice(hosts.cluster.spec.list_outdated_ids())

    def follow(self, event: Event) -> None:
        match event.kind:
            case EventKind.PLAN if self._gate_count == 0:
                self._draw_gate(to_json(event.plan)["plan"])
            case EventKind.GATE:
                self.successor_was_asked = False
                self._gate_count += 1
                if self._gate_count == self._failing_gate_number:
                    self._nursery.start_soon(self._inject_later)
            case EventKind.RESTARTING if event.node_id == self._failing_restart_id:
                self._impair_restart(event.node_id)

    def _draw_gate(self, steps: list[Json]) -> None:
        if self._failure is Failure.NONE or self._failing_restart_id is not None:
            return
        restart_count = sum(len(step["restarts"]) for step in steps)
        hold_count = sum(step["health"] is not None for step in steps)
        gate_count = _GATES_PER_RESTART * restart_count + _GATES_PER_HOLD * hold_count
        self._failing_gate_number = self._rng.randint(1, gate_count)

    def _impair_restart(self, node_id: int) -> None:
        ids_by_failure = {
            Failure.NO_RETURN: self._hosts.unstartable_ids,
            Failure.OLD_RELEASE: self._hosts.pinned_ids,
            Failure.NO_EFFECT: self._hosts.skipped_ids,
            Failure.EARLY_RETURN: self._command.deferred_ids,
        }
        ids_by_failure[self._failure].add(node_id)
        self.node_id = node_id

    def _record_request(self, controller: Controller, api_key: int) -> None:
        self._request_arrived.set()
        self._request_arrived = trio.Event()
        leader_is_down = self._failure is Failure.LEADER_CRASH and self._hosts.has_failure
        if leader_is_down and controller.state.is_active and api_key in (ApiKey.FETCH, ApiKey.DESCRIBE_QUORUM):
            self.successor_was_asked = True

    async def _inject_later(self) -> None:
        rng = self._rng
        await trio.sleep(rng.uniform(0, _LONGEST_DELAY_S))
        if rng.random() < _WITHIN_ROUND_CHANCE:
            # A round takes almost no virtual time, so only a count of requests can select a moment within it.
            requests_per_round = _REQUESTS_PER_NODE * len(self._hosts.cluster.nodes)
            for _ in range(rng.randint(1, requests_per_round)):
                await self._request_arrived.wait()
        while True:
            async with self._hosts.lock:
                if candidate_ids := self._list_candidates():
                    await self._inject(rng.choice(candidate_ids))
                    return
            await self._request_arrived.wait()

    def _list_candidates(self) -> list[int]:
        cluster = self._hosts.cluster
        if self._failure is Failure.LEADER_CRASH:
            return [] if cluster.leader is None else [cluster.leader.node_id]
        return [node_id for node_id in cluster.processes if self._failure.can_affect(cluster.nodes[node_id])]

    async def _inject(self, node_id: int) -> None:
        hosts = self._hosts
        self.node_id = node_id
        match self._failure:
            case Failure.CRASH | Failure.LEADER_CRASH:
                hosts.crashed_ids.add(node_id)
                if self._rng.random() < _UNSTARTABLE_CHANCE:
                    hosts.unstartable_ids.add(node_id)
                await hosts.cluster.stop(node_id)
            case Failure.FAILED_DIRECTORY:
                hosts.failed_directory_ids.add(node_id)
            case Failure.OFFLINE_REPLICAS:
                hosts.failed_directory_ids.add(node_id)
                hosts.offline_replica_ids.add(node_id)
                hosts.cluster.raft.broker_state.lagging.add(node_id)
            case Failure.ISOLATION:
                hosts.cluster.isolate(node_id)
