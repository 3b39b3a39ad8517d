"""The hosts of a simulated cluster, on which a node takes a while to start and to catch up, or fails to."""

from __future__ import annotations

import contextlib
import random
from collections.abc import Awaitable, Callable

import trio

from kafkaproto.messages import DescribeLogDirsResponse, NoOpRecord
from kafkaproto.messages.describe_log_dirs_response import DescribeLogDirsResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.forwarding import FORWARDED
from mockcontroller.broker_role.replicas import LOG_DIR
from mockcontroller.controller.combined_nodes import reconcile
from mockcontroller.controller.controller import Controller
from mockcontroller.decisions.partitions.events import handle_broker_fenced
from mockcontroller.exchange.requests import Reply, RequestContext
from mockcontroller.state.raft import NotLeaderError
from tests.upgrade.property.reports import Json
from tests.upgrade.property.simulation import SimulatedCluster, read_clock

_TICK_S = 0.5
_LONGEST_PHASES_S = (0, 1, 4)
"""The limits for each phase of a start. Most are short, because each second costs a round of a gate."""


class Hosts:
    """Starts and stops nodes as a service manager would, and holds the failures that last."""

    def __init__(self, cluster: SimulatedCluster, rng: random.Random, nursery: trio.Nursery) -> None:
        self.cluster = cluster
        self.crashed_ids: set[int] = set()
        """The nodes that have exited by themselves since their last start."""
        self.unstartable_ids: set[int] = set()
        self.pinned_ids: set[int] = set()
        """The nodes on which an installation has no effect."""
        self.skipped_ids: set[int] = set()
        """The nodes for which COMMAND does nothing."""
        self.failed_directory_ids: set[int] = set()
        self.offline_replica_ids: set[int] = set()
        """The brokers whose failed directory also keeps them out of the ISRs."""
        self.on_request: Callable[[Controller, int], None] = lambda controller, api_key: None
        self.lock = trio.Lock()
        """Held while a node starts, stops or fails, because the simulation cannot interleave those."""
        self._rng = rng
        self._nursery = nursery
        self._launches: dict[int, trio.Event] = {}
        self.respond = cluster.handle_request
        """Handles the requests that no failure affects."""
        cluster.handle_request = self._handle_request
        nursery.start_soon(self._maintain_metadata)

    @property
    def has_failure(self) -> bool:
        """Whether a node has a defect that waiting does not remove."""
        failed_ids = self.crashed_ids | self.failed_directory_ids | self.cluster.isolated_ids
        return bool(failed_ids | self.pinned_ids | self.skipped_ids)

    async def wait_for_launch(self, node_id: int) -> None:
        """Wait until the process of the node's last launch has started."""
        if node_id in self._launches:
            await self._launches[node_id].wait()

    async def stop(self, node_id: int) -> None:
        await self.wait_for_launch(node_id)
        async with self.lock:
            if node_id in self.cluster.processes:
                await self.cluster.stop(node_id)

    def launch(self, restart: Json) -> None:
        """Install what an entry of a step's ``restarts`` asks for, and start the node without waiting for it."""
        node_id = restart["nodeId"]
        if node_id in self.unstartable_ids:
            self.crashed_ids.add(node_id)
            return
        release = None if node_id in self.pinned_ids else restart["release"]
        self.cluster.install(node_id, release, restart["dropVoters"], restart["properties"])
        self.start_soon(node_id)

    def start_soon(self, node_id: int) -> None:
        self.crashed_ids.discard(node_id)
        self._launches[node_id] = trio.Event()
        self._nursery.start_soon(self._start, node_id)

    async def _start(self, node_id: int) -> None:
        """Take a node through three phases: it is down, it lags in the metadata log, and its replicas lag."""
        cluster = self.cluster
        raft = cluster.raft
        await self._pass_phase()
        async with self.lock:
            raft.broker_state.lagging.add(node_id)
            await cluster.start(node_id)
            if cluster.leader is not None and node_id != raft.leader_id:
                raft.start_lagging(node_id, int(read_clock() * 1000))
            # The node's nursery ends this task if the node stops.
            cluster.processes[node_id].nursery.start_soon(self._catch_up, node_id)
            self._launches[node_id].set()
            await self._update_metadata()

    async def _catch_up(self, node_id: int) -> None:
        raft = self.cluster.raft
        await self._pass_phase()
        if node_id in raft.lagging:
            raft.stop_lagging(node_id)
        await self._pass_phase()
        if node_id not in self.offline_replica_ids:
            raft.broker_state.lagging.discard(node_id)

    async def _pass_phase(self) -> None:
        longest_s = self._rng.choice(_LONGEST_PHASES_S)
        await trio.sleep(self._rng.uniform(0, longest_s))

    async def _maintain_metadata(self) -> None:
        while True:
            await trio.sleep(_TICK_S)
            async with self.lock:
                await self._update_metadata()

    async def _update_metadata(self) -> None:
        """Write what real nodes would cause by themselves: changes of the ISRs, and a growing log."""
        cluster = self.cluster
        await reconcile(cluster.raft)
        if cluster.leader is None:
            return
        # A lagging node is behind only once there is a newer record.
        records = [NoOpRecord()] if cluster.raft.lagging else []
        for node_id in self.offline_replica_ids:
            records += handle_broker_fenced(cluster.leader.state, node_id)
        if records:
            with contextlib.suppress(NotLeaderError):
                await cluster.write(*records)

    def _handle_request(self, controller: Controller, context: RequestContext) -> Reply | Awaitable[Reply]:
        api_key = context.request.header.request_api_key
        self.on_request(controller, api_key)
        if api_key in FORWARDED and controller.node_id in self.cluster.isolated_ids:
            return hold_request()
        if api_key == ApiKey.DESCRIBE_LOG_DIRS and controller.node_id in self.failed_directory_ids:
            return Reply(_describe_failed_directory(), context.request.api_version)
        return self.respond(controller, context)


async def hold_request() -> Reply:
    """Never respond, like a broker that finds no controller to forward a request to."""
    await trio.sleep_forever()


def _describe_failed_directory() -> DescribeLogDirsResponse:
    """Describe the failed directory of all replicas, and an empty one, without which a real broker would exit."""
    failed = DescribeLogDirsResult(log_dir=LOG_DIR, error_code=int(ErrorCode.KAFKA_STORAGE_ERROR))
    return DescribeLogDirsResponse(results=[failed, DescribeLogDirsResult(log_dir="/spare")])
