"""Injects one failure into the execution of a plan, at a random moment."""

from __future__ import annotations

import random
from enum import StrEnum

import trio

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.controller.controller import Controller
from tests.property.upgrades.hosts import Hosts
from tests.property.upgrades.reports import Json
from tests.property.upgrades.specs import ClusterSpec, NodeSpec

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

    def can_affect(self, node: NodeSpec) -> bool:
        if self is Failure.ISOLATION:
            return not node.is_controller
        if self in (Failure.FAILED_DIRECTORY, Failure.OFFLINE_REPLICAS):
            return node.is_broker
        return True

    def can_occur_in(self, spec: ClusterSpec) -> bool:
        return bool(spec.list_outdated_ids()) and any(map(self.can_affect, spec.nodes))


class FailureInjector:
    """Draws the moment of a failure among the steps of a plan. The executor reports its progress to it."""

    def __init__(
        self, failure: Failure, steps: list[Json], hosts: Hosts, rng: random.Random, nursery: trio.Nursery
    ) -> None:
        self.node_id: int | None = None
        """The node that has failed."""
        self.successor_was_asked = False
        """Whether the present gate has read the quorum's state from the successor of a crashed leader."""
        self._failure = failure
        self._hosts = hosts
        self._rng = rng
        self._nursery = nursery
        self._failing_launch_id: int | None = None
        self._failing_gate: str | None = None
        self._request_arrived = trio.Event()
        self._gate_scope = trio.CancelScope()
        self._gate_wait_s = 0.0
        hosts.on_request = self._record_request
        if failure in (Failure.NO_RETURN, Failure.OLD_RELEASE):
            self._failing_launch_id = rng.choice(hosts.cluster.spec.list_outdated_ids())
        elif failure is not Failure.NONE:
            self._failing_gate = rng.choice(_list_gates(steps))

    def prepare_launch(self, node_id: int) -> None:
        if node_id != self._failing_launch_id:
            return
        if self._failure is Failure.NO_RETURN:
            self._hosts.unstartable_ids.add(node_id)
        else:
            self._hosts.pinned_ids.add(node_id)
        self._record_injection(node_id)

    def prepare_gate(self, command_line: str) -> None:
        self.successor_was_asked = False
        if command_line == self._failing_gate:
            self._failing_gate = None
            self._nursery.start_soon(self._inject_later)

    def cancel_after_failure(self, wait_s: float) -> trio.CancelScope:
        """Return a scope that is cancelled this long after a failure that occurs within it."""
        self._gate_scope = trio.CancelScope()
        self._gate_wait_s = wait_s
        return self._gate_scope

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
        self._record_injection(node_id)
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

    def _record_injection(self, node_id: int) -> None:
        self.node_id = node_id
        self._gate_scope.deadline = trio.current_time() + self._gate_wait_s


def _list_gates(steps: list[Json]) -> list[str]:
    gates = []
    for step in steps:
        gates.append(step["health"])
        for restart in step["restarts"]:
            gates += [restart["okToStop"], restart["health"]]
    return [gate for gate in gates if gate is not None]
