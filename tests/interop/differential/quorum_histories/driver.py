"""Runs steps on a cluster, and collects the responses and the settled states."""

from __future__ import annotations

import time
from contextlib import closing
from dataclasses import dataclass, replace

from kafkaproto.common.uuids import uuid_from_text
from tests.interop.differential.quorum_histories.cluster import Cluster
from tests.interop.differential.quorum_histories.connection import Connection
from tests.interop.differential.quorum_histories.requests import DESCRIBE_QUORUM, build_request
from tests.interop.differential.quorum_histories.settling import find_quiet_time
from tests.interop.differential.quorum_histories.state import State, read_node
from tests.interop.differential.quorum_histories.steps import (
    BROKER_ID,
    CONDITION_AFTER,
    CONTROLLER_IDS,
    Action,
    Condition,
    Step,
)
from tests.support.differential.responses import Response

# These times are multiples of the fetch timeout.
_POLL_INTERVAL = 0.05
_SILENCE = 0.1
"""How long a node that should not respond is given to do so."""
_PATIENCE = 20.0
"""The limit of each wait for something that should happen."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """A step and what followed it."""

    step: Step
    responses: dict[int, Response]
    """The responses that arrived, by the number of their request's step. A request may stay open for several steps."""
    state: State | None
    """The settled state, or ``None`` if the next step followed at once."""
    seconds: float


class Driver:
    """Drives one cluster, which has settled when the constructor returns. Steps are numbered from 1."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.conditions = dict.fromkeys(cluster.ports, Condition.RUNNING)
        self.open_requests: dict[int, tuple[Step, Connection]] = {}
        """The requests without a response, by the numbers of their steps."""
        self._step_number = 0
        self._responses: dict[int, Response] = {}
        self._voter_ids = list(CONTROLLER_IDS)
        self.state = self.settle()
        """The last settled state."""
        assert self.state.is_settled, f"the new cluster does not settle: {self.state}"
        self._directory_ids = {
            int(node_id): uuid_from_text(text) for node_id, text in self.state.leadership.directory_ids.items()
        }

    def run(self, step: Step) -> Outcome:
        start = time.monotonic()
        self._step_number += 1
        self._responses = {}
        if step.action in CONDITION_AFTER:
            getattr(self._cluster, step.action)(step.node)
            self.conditions[step.node] = CONDITION_AFTER[step.action]
        elif step.action == Action.INJECT:
            self._cluster.inject(step.fault, step.node)
        else:
            self._send(step)
        state = self.settle() if step.settles else None
        return Outcome(step, self._responses, state, round(time.monotonic() - start, 3))

    def settle(self) -> State:
        """Poll until the state has settled, and return it. After a while, return it with ``is_settled`` false."""
        unit_s = self._cluster.fetch_timeout_s
        start = quiet_since = time.monotonic()
        running_ids = [node_id for node_id, condition in self.conditions.items() if condition == Condition.RUNNING]
        others = {
            node_id: read_node(node_id, port, _SILENCE * unit_s)
            for node_id, port in self._cluster.ports.items()
            if node_id not in running_ids
        }
        previous = None
        while True:
            self._collect_responses()
            poll_time = time.monotonic()
            running = {
                node_id: read_node(node_id, self._cluster.ports[node_id], _PATIENCE * unit_s) for node_id in running_ids
            }
            state = State(dict(sorted((running | others).items())))
            if state.leadership is not None:
                self._voter_ids = state.leadership.voters
            if previous != (state, len(self._responses)):
                previous = state, len(self._responses)
                quiet_since = time.monotonic()

            has_open_requests = any(step.node in running_ids for step, _ in self.open_requests.values())
            quiet_time = find_quiet_time(state, running_ids, self._voter_ids, has_open_requests=has_open_requests)
            is_settled = quiet_time is not None and poll_time - quiet_since >= quiet_time * unit_s
            if is_settled or poll_time - start > _PATIENCE * unit_s:
                self.state = replace(state, is_settled=is_settled)
                return self.state
            time.sleep(_POLL_INTERVAL * unit_s)

    def let_broker_find_leader(self) -> None:
        """Send DescribeQuorum through the broker, which then forwards to the leader instead of a former one."""
        with closing(Connection(self._cluster.ports[BROKER_ID])) as connection:
            connection.send(*DESCRIBE_QUORUM)
            connection.receive(_PATIENCE * self._cluster.fetch_timeout_s)

    def close(self) -> None:
        for _, connection in self.open_requests.values():
            connection.close()

    def _send(self, step: Step) -> None:
        connection = Connection(self._cluster.ports[step.node])
        self.open_requests[self._step_number] = step, connection
        connection.send(*build_request(step, self._directory_ids, self._cluster.advertised_ports))
        if not step.settles and self.conditions[step.node] == Condition.RUNNING:
            self._collect_response(self._step_number, _PATIENCE * self._cluster.fetch_timeout_s)

    def _collect_responses(self) -> None:
        for number in list(self.open_requests):
            self._collect_response(number, timeout_s=0)

    def _collect_response(self, number: int, timeout_s: float) -> None:
        _, connection = self.open_requests[number]
        response = connection.receive(timeout_s)
        if response is not None:
            self._responses[number] = response
            connection.close()
            del self.open_requests[number]
