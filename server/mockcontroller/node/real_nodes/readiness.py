"""Tells when real nodes have reached the state that mock nodes have at the end of the same action."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Collection, Mapping
from typing import TYPE_CHECKING

import trio

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.kraft.metadata.quorum import count_majority
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from mockcontroller.node.errors import RealNodeError
from mockcontroller.node.node_life import NodeStatus
from mockcontroller.node.peer_client import probe_api_versions, send_request
from mockcontroller.node.real_brokers.probe import has_applied
from mockcontroller.real_kafka.process import POLL_S
from mockcontroller.state.raft import NO_LEADER

if TYPE_CHECKING:
    from mockcontroller.node.base_cluster import BaseCluster
    from mockcontroller.node.real_nodes.runner import NodeRunner

_PATIENCE_S = 20.0
"""How long an action waits for what a healthy quorum does in a moment, apart from its fetch timeouts."""
_FETCH_TIMEOUTS_PER_ELECTION = 3
_RESPONSE_TIMEOUT_S = 2.0
_AWAKE = (NodeStatus.STARTING, NodeStatus.RUNNING)

_log = logging.getLogger("mockcontroller.real_nodes")


class Readiness:
    """The waits of one cluster, whose nodes are ``runners``. None waits for a quorum without a majority."""

    def __init__(self, cluster: BaseCluster, runners: Mapping[int, NodeRunner]) -> None:
        self._cluster = cluster
        self._runners = runners

    def build_start_condition(self, runner: NodeRunner, *, needs_leader: bool) -> Callable[[], Awaitable[bool]]:
        """Return the condition for the end of a start that begins now.

        A node is ready once it has registered in each role. Unless it ``needs_leader``, it is also ready once its
        controller listener is open and it cannot be expected to find a leader.
        """
        cluster = self._cluster
        start_offset = cluster.high_watermark
        old_registration = cluster.committed.registrations.get(runner.node_id)
        old_incarnation_id = None if old_registration is None else old_registration.incarnation_id
        deadline = trio.current_time() + self._patience_s

        def has_joined_quorum() -> bool:
            """Whether the controller role has registered. Of any other node, only the leader's existence is known."""
            image = cluster.committed
            if runner.config.is_controller and image.features.at_least(CONTROLLER_REGISTRATION_LEVEL):
                registration = image.registrations.get(runner.node_id)
                return registration is not None and registration.incarnation_id != old_incarnation_id
            return cluster.active_id != NO_LEADER and image.features.metadata_version is not None

        def is_unfenced() -> bool:
            # A killed process stays unfenced until its session expires. An epoch is the offset of the registration.
            broker = cluster.committed.brokers.get(runner.node_id)
            return broker is not None and not broker.fenced and broker.epoch >= start_offset and runner.serves("broker")

        def may_give_up() -> bool:
            if trio.current_time() > deadline:
                _log.warning("real node %d has not joined the quorum after %g s", runner.node_id, self._patience_s)
                return True
            return not self._has_majority()

        async def is_ready() -> bool:
            nonlocal deadline
            if not runner.serves("controller"):
                deadline = trio.current_time() + self._patience_s
                return False
            if has_joined_quorum():
                if not runner.config.is_broker or is_unfenced():
                    return True
                if cluster.active_id != NO_LEADER:
                    # The broker may be waiting for its old session to expire.
                    deadline = trio.current_time() + self._patience_s
            return not needs_leader and may_give_up()

        return is_ready

    async def wait_for_first_leader(self) -> NodeRunner:
        """Return the leader of a new cluster. Raises `RealNodeError` if there is none."""
        await self.wait_for_election(is_required=True)
        if self._cluster.active_id == NO_LEADER:
            raise RealNodeError("a majority of the voters has exited")
        return self._runners[self._cluster.active_id]

    async def wait_for_election(self, *, is_required: bool = False) -> None:
        """Return once a running node leads, or, without a majority, once none does."""

        async def has_settled() -> bool:
            leader = self._runners.get(self._cluster.active_id)
            if not self._has_majority():
                return leader is None or leader.status is NodeStatus.PAUSED
            return leader is not None and leader.status is NodeStatus.RUNNING

        await self._wait_until(has_settled, "the quorum has not elected a leader", is_required=is_required)

    async def wait_until_applied(self, *, is_required: bool = False) -> None:
        """Return once all running nodes respond from the metadata that is committed now."""
        image = self._cluster.committed
        offset = image.end_offset - 1
        controller_ids = list(image.registrations)
        pending_ids = set(self._runners)

        async def have_applied() -> bool:
            if self._cluster.active_id == NO_LEADER or not self._has_majority():
                return True
            for node_id in sorted(pending_ids):
                runner = self._runners.get(node_id)
                is_running = runner is not None and runner.status is NodeStatus.RUNNING
                if runner is not None and is_running and not await self._has_applied(runner, offset, controller_ids):
                    return False
                pending_ids.remove(node_id)
            return True

        await self._wait_until(have_applied, "a node has not caught up with the metadata log", is_required=is_required)

    async def _has_applied(self, runner: NodeRunner, offset: int, controller_ids: Collection[int]) -> bool:
        image = self._cluster.committed
        broker = image.brokers.get(runner.node_id)
        if runner.config.is_broker and broker is not None and not broker.fenced:
            address = runner.find_address("broker")
            if not await has_applied({}, broker, offset, image.topics, address):
                return False
        if not runner.config.is_controller:
            return True

        # A controller reports no offset, so its response is compared with the log.
        address = runner.find_address("controller")
        if not image.features.at_least(CONTROLLER_REGISTRATION_LEVEL):
            versions = await probe_api_versions({}, *address, _RESPONSE_TIMEOUT_S)
            return versions is not None and bool(versions.finalized_features)
        request = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
        response = await send_request({}, *address, _RESPONSE_TIMEOUT_S, request, DescribeClusterResponse)
        if response is None or response.error_code:
            return False
        listener_name = runner.config.listener_name
        expected_ids = {
            node_id
            for node_id, registration in image.registrations.items()
            if node_id in controller_ids and any(endpoint.name == listener_name for endpoint in registration.endpoints)
        }
        return expected_ids <= {node.broker_id for node in response.brokers}

    def _has_majority(self) -> bool:
        """Return whether a majority of the voters is starting or running, each with the disk that the log names."""
        directory_ids = {voter.voter_id: voter.directory_id for voter in self._cluster.committed.quorum.recorded_voters}
        voter_ids = self._cluster.voter_ids
        awake_count = sum(
            runner.status in _AWAKE and directory_ids.get(node_id) in (None, runner.process.directory_id)
            for node_id, runner in self._runners.items()
            if node_id in voter_ids
        )
        return awake_count >= count_majority(voter_ids)

    @property
    def _patience_s(self) -> float:
        return _PATIENCE_S + _FETCH_TIMEOUTS_PER_ELECTION * self._cluster.plan.nodes[0].fetch_timeout_s

    async def _wait_until(self, condition: Callable[[], Awaitable[bool]], problem: str, *, is_required: bool) -> None:
        """Wait for a condition, and raise `RealNodeError` if it ``is_required`` and Kafka never reaches it.

        The initial state is required. What follows an action of a test is a result for that test to see.
        """
        with trio.move_on_after(self._patience_s):
            while not await condition():  # noqa: ASYNC110 - real nodes announce no change
                await trio.sleep(POLL_S)
            return
        message = f"{problem} after {self._patience_s:g} s"
        if is_required:
            raise RealNodeError(message)
        _log.warning("%s", message)
