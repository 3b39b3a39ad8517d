"""Runs steps on a cluster, and collects the responses and the settled states."""

from __future__ import annotations

import time
from collections.abc import Iterable
from contextlib import closing
from dataclasses import dataclass, field, replace

from mockcontroller import MockCluster
from tests.interop.differential.quorum_histories.cluster import format_node
from tests.interop.differential.quorum_histories.connection import Connection
from tests.interop.differential.quorum_histories.requests import DESCRIBE_QUORUM, build_request
from tests.interop.differential.quorum_histories.settling import find_quiet_time
from tests.interop.differential.quorum_histories.state import NodeState, State, read_node
from tests.interop.differential.quorum_histories.steps import (
    BROKER_ID,
    BROKER_IDS,
    CONDITION_AFTER,
    CONTROLLER_IDS,
    Action,
    Condition,
    Fault,
    Step,
    on_deleted_disk,
)
from tests.interop.differential.quorum_histories.watcher import Watcher
from tests.support.differential.responses import Response

# These times are multiples of the fetch timeout.
_POLL_INTERVAL = 0.05
_SILENCE = 0.1
"""How long a node that should not respond is given to do so."""
_PATIENCE = 20.0
"""The limit of each wait for something that should happen."""

_MIN_PATIENCE_S = 5.0
"""A busy machine can hold up a mock for longer than twenty of its short fetch timeouts."""
_KAFKA_WATCH_INTERVAL_S = 0.02
"""Shorter than most elections, so that a watcher sees the time without a leader."""
_MOCK_WATCH_INTERVAL_S = 0.005
"""Shorter than on Kafka, since a response that is missed on the mock counts as a difference."""
_REQUEST_HISTORY_LIMIT = 100
"""Keeps the cluster from storing each request of the watchers."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """A step and what followed it."""

    step: Step
    responses: dict[int, Response]
    """The responses that arrived, by the number of their request's step. A request may stay open for several steps."""
    state: State | None
    """The settled state, or ``None`` if the next step followed at once."""
    seconds: float
    kinds: dict[int, list[str]] = field(default_factory=dict)
    """With a settled state, the kinds of response that each node has given since the previous one."""


class Driver:
    """Drives one cluster, which has settled when the constructor returns. Steps are numbered from 1."""

    def __init__(self, cluster: MockCluster, *, fetch_timeout_ms: int, has_auto_join: bool) -> None:
        cluster.limit_request_history(_REQUEST_HISTORY_LIMIT)
        self._cluster = cluster
        self._unit_s = fetch_timeout_ms / 1000
        self._patience_s = max(_PATIENCE * self._unit_s, _MIN_PATIENCE_S)
        self._has_auto_join = has_auto_join
        self._ports = {node_id: self._find_port(node_id) for node_id in (*CONTROLLER_IDS, BROKER_ID)}
        self.conditions = dict.fromkeys(self._ports, Condition.RUNNING)
        self.open_requests: dict[int, tuple[Step, Connection]] = {}
        """The requests without a response, by the numbers of their steps."""
        self.directory_ids: dict[int, str] = {}
        """The directory id of each replica that a leader has listed."""
        self._deleted_directory_ids: set[str] = set()
        self._step_number = 0
        self._responses: dict[int, Response] = {}
        self._voter_ids = list(CONTROLLER_IDS)
        self._watchers: dict[int, Watcher] = {}
        self._has_settled = True
        self.state = self.settle()
        """The last settled state."""
        assert self.state.is_settled, f"the new cluster does not settle: {self.state}"
        for node_id in self._ports:
            self._watch(node_id)

    def run(self, step: Step) -> Outcome:
        start = time.monotonic()
        self._step_number += 1
        self._responses = {}
        if self._has_settled:
            self._forget_earlier_kinds()
        if step.action in CONDITION_AFTER:
            self._change_node(step.action, step.node)
        elif step.action != Action.INJECT:
            self._send(step)
        elif not (self._cluster.real_nodes and step.fault == Fault.INVALID_ASSIGNMENT):
            self._cluster.fault(step.fault.value, node=step.node)

        self._has_settled = step.settles
        state = self.settle() if step.settles else None
        kinds = {node_id: watcher.list_kinds() for node_id, watcher in self._watchers.items() if step.settles}
        return Outcome(step, self._responses, state, round(time.monotonic() - start, 3), kinds)

    def settle(self) -> State:
        """Poll until the state has settled, and return it. After a while, return it with ``is_settled`` false."""
        unit_s = self._unit_s
        start = quiet_since = time.monotonic()
        running_ids = [node_id for node_id, condition in self.conditions.items() if condition == Condition.RUNNING]
        others = self._read_nodes(self._ports.keys() - running_ids, _SILENCE * unit_s)
        previous = None
        while True:
            self._collect_responses()
            poll_time = time.monotonic()
            running = self._read_nodes(running_ids, self._patience_s)
            state = State(dict(sorted((running | others).items())))
            if state.leadership is not None:
                self._voter_ids = state.leadership.voters
                self.directory_ids |= {int(key): text for key, text in state.leadership.directory_ids.items()}
            if previous != (state, len(self._responses)):
                previous = state, len(self._responses)
                quiet_since = time.monotonic()

            has_open_requests = any(step.node in running_ids for step, _ in self.open_requests.values())
            quiet_time = find_quiet_time(
                state,
                running_ids,
                self._voter_ids,
                has_open_requests=has_open_requests,
                has_auto_join=self._has_auto_join,
            )
            is_settled = quiet_time is not None and poll_time - quiet_since >= quiet_time * unit_s
            if is_settled or poll_time - start > self._patience_s:
                self.state = replace(state, is_settled=is_settled)
                return self.state
            time.sleep(_POLL_INTERVAL * unit_s)

    def let_broker_find_leader(self, broker_id: int) -> None:
        """Send DescribeQuorum through the broker, which then forwards to the leader instead of a former one."""
        with closing(Connection(self._ports[broker_id])) as connection:
            connection.send(*DESCRIBE_QUORUM)
            connection.receive(self._patience_s)

    def close(self) -> None:
        for _, connection in self.open_requests.values():
            connection.close()
        for watcher in self._watchers.values():
            watcher.stop()

    def _change_node(self, action: Action, node_id: int) -> None:
        if action == Action.ADD:
            self._cluster.add(format_node(node_id))
            self._ports[node_id] = self._find_port(node_id)
            self._watch(node_id)
        else:
            if action == Action.START:
                self._watch(node_id)
            getattr(self._cluster, action)(node_id)

        self.conditions[node_id] = CONDITION_AFTER[action]
        if self.conditions[node_id] == Condition.DOWN and node_id in self._watchers:
            self._watchers[node_id].stop()
        if action == Action.DELETE:
            directory_id = self.directory_ids.pop(node_id)
            self.directory_ids[on_deleted_disk(node_id)] = directory_id
            self._deleted_directory_ids.add(directory_id)

    def _find_port(self, node_id: int) -> int:
        node = self._cluster.nodes[node_id]
        address = node.bootstrap_server if node_id in BROKER_IDS else node.bootstrap
        return int(address.rpartition(":")[2])

    def _read_nodes(self, node_ids: Iterable[int], timeout_s: float) -> dict[int, NodeState]:
        return {
            node_id: read_node(node_id, self._ports[node_id], timeout_s, self._deleted_directory_ids)
            for node_id in node_ids
        }

    def _watch(self, node_id: int) -> None:
        interval_s = _KAFKA_WATCH_INTERVAL_S if self._cluster.real_nodes else _MOCK_WATCH_INTERVAL_S
        self._watchers[node_id] = Watcher(node_id, self._ports[node_id], interval_s)

    def _forget_earlier_kinds(self) -> None:
        for node_id, watcher in list(self._watchers.items()):
            watcher.forget_earlier_kinds()
            if self.conditions[node_id] == Condition.DOWN:
                del self._watchers[node_id]

    def _send(self, step: Step) -> None:
        connection = Connection(self._ports[step.node])
        self.open_requests[self._step_number] = step, connection
        connection.send(*build_request(step, self.directory_ids, self._ports))
        if not step.settles and self.conditions[step.node] == Condition.RUNNING:
            self._collect_response(self._step_number, self._patience_s)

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
