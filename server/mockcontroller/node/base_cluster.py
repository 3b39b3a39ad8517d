"""What a cluster of mock nodes and one of real nodes have in common, which is all that handles and routes use."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING

import trio

from mockcontroller.node.errors import ClusterStateError
from mockcontroller.node.notifier import Notifier
from mockcontroller.options.listener_config import loopback_of

if TYPE_CHECKING:
    from uuid import UUID

    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.kraft.metadata.log import Batch
    from kafkaproto.protocol.addresses import Address
    from kafkaproto.sets import SchemaSet
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.faults.registry import FaultRegistry
    from mockcontroller.node.cluster_faults import ClusterFaults
    from mockcontroller.node.node_life import NodeStatus, OutsideStatus
    from mockcontroller.node.plan import Plan
    from mockcontroller.node.real_brokers.brokers import RealBrokers
    from mockcontroller.node.real_brokers.leadership import BrokerLeadership
    from mockcontroller.node.real_brokers.runner import BrokerRunner
    from mockcontroller.options.listener_config import ListenerKind
    from mockcontroller.real_kafka.process import RealNode
    from mockcontroller.state.committer import HeldCommitter
    from mockcontroller.state.node import NodeState


class BaseCluster(ABC):
    """The nodes of one quorum. A cluster can be started once.

    ``on_request`` receives the id of the receiving node and each request, before the node does. An action raises
    `ClusterStateError` if the node's state does not permit it, and ``MockOnlyError`` if real nodes lack it.
    """

    def __init__(self, plan: Plan, on_request: Callable[[int, RequestContext], None] | None) -> None:
        self.plan = plan
        """The plan, with the release and properties that each node last started with."""
        self.changes = Notifier()
        """The notifier of each commit, election and triggered fault."""
        self.listeners = {node.node_id: plan.listeners_of(node) for node in plan.nodes}
        """The listeners of each node, killed ones included. Once the cluster runs, they have their bound ports."""
        self.client_files: Mapping[str, str] = {}
        """The paths of ``ca_file`` and ``client_properties``, if there are any."""
        self._initial_plan = plan
        self._on_request = on_request
        self._faults: ClusterFaults | None = None
        self._real_brokers: RealBrokers | None = None
        self._nursery: trio.Nursery | None = None
        self._stopping = trio.Event()
        self._ended = trio.Event()

    @property
    @abstractmethod
    def cluster_id(self) -> str:
        """The cluster id."""

    @property
    @abstractmethod
    def active_id(self) -> int:
        """The leader's id, or -1 if there is no leader."""

    @property
    @abstractmethod
    def responsive_leader_id(self) -> int:
        """The leader's id, or -1 if there is no leader, or it is paused or has resigned."""

    @property
    @abstractmethod
    def epoch(self) -> int:
        """The latest leader epoch."""

    @property
    @abstractmethod
    def high_watermark(self) -> int:
        """The offset after the last committed record."""

    @property
    @abstractmethod
    def committed(self) -> Image:
        """The committed metadata."""

    @property
    @abstractmethod
    def state(self) -> NodeState:
        """The state of a mock node that has all committed records."""

    @property
    @abstractmethod
    def voter_ids(self) -> Collection[int]:
        """The ids of the voters."""

    @property
    @abstractmethod
    def running_ids(self) -> Collection[int]:
        """The ids of the nodes that run or are paused."""

    @property
    @abstractmethod
    def statuses(self) -> Mapping[int, NodeStatus]:
        """The state of each node and of each real broker, by id. It may also have deleted nodes."""

    @property
    @abstractmethod
    def directory_ids(self) -> Mapping[int, UUID]:
        """The id of the metadata directory of each node that runs or is paused."""

    @property
    @abstractmethod
    def process_revision(self) -> int:
        """A number that changes when a node starts, ends, pauses or resumes."""

    @property
    @abstractmethod
    def schema_set(self) -> SchemaSet:
        """The messages of an arbitrary node's listeners."""

    @abstractmethod
    def find_outside_statuses(self, controller_ids: Collection[int]) -> Mapping[int, OutsideStatus]:
        """Return what is known about these controllers, none of which is a node of this cluster."""

    @abstractmethod
    def list_batches(self, offset: int) -> Sequence[Batch]:
        """Return the committed batches from the one that holds the offset on, as far as the log still has them."""

    @abstractmethod
    async def start_in(self, nursery: trio.Nursery) -> None:
        """Start in a nursery, and run there until `stop`. Returns once clients can connect to every node."""

    @abstractmethod
    async def reset(self) -> None:
        """Restore the initial state, with the same addresses and cluster id."""

    @abstractmethod
    async def fork(self, *, new_cluster_id: bool = False) -> Plan:
        """Return the plan of another cluster with the same nodes and committed state."""

    @abstractmethod
    async def elect(self, node_id: int) -> None:
        """Make a node the leader in a new epoch."""

    @abstractmethod
    async def resign(self) -> int:
        """Make the leader give up its epoch, and return the next leader's id, or -1 without one."""

    @abstractmethod
    async def kill(self, node_id: int) -> int:
        """End a node at once, as a crash would. Returns the leader's id, or -1 if this node led."""

    @abstractmethod
    async def shut_down(self, node_id: int) -> None:
        """End a node gracefully. Returns once a leader has its successor, and a broker is fenced."""

    @abstractmethod
    async def pause(self, node_id: int) -> None:
        """Suspend a node."""

    @abstractmethod
    async def resume(self, node_id: int) -> None:
        """Continue a paused node."""

    @abstractmethod
    async def start(
        self,
        node_id: int,
        *,
        new_log_directory: bool = False,
        original_log_directory: bool = False,
        free_bytes: int | None = None,
        release: str | None = None,
        new_port: bool = False,
        properties: Mapping[str, object] | None = None,
    ) -> None:
        """Start a node that is down."""

    @abstractmethod
    async def add(self, entry: str) -> int:
        """Start a further node with an empty disk, given in the form of ``--nodes``, and return its id."""

    @abstractmethod
    async def delete(self, node_id: int) -> None:
        """Remove a node that is down, together with its disks."""

    @abstractmethod
    def committer_of(self, node_id: int) -> HeldCommitter:
        """Return the committer that can hold or fail a node's commits."""

    @abstractmethod
    def hold_commits(self) -> None:
        """Hold the commits of every node."""

    @abstractmethod
    def release_commits(self) -> None:
        """End all holds on commits."""

    @abstractmethod
    def _create_faults(self) -> ClusterFaults:
        """Create the faults of this cluster, at their first use."""

    @property
    def ready_facts(self) -> dict[str, object]:
        """The fields of the ready line."""
        fields: dict[str, object] = {
            "bootstrap_controller": ",".join(map(str, self.addresses().values())),
            "cluster_id": self.cluster_id,
            "node_id": self.active_id,
            **self.client_files,
        }
        servers = self.list_bootstrap_servers()
        if servers:
            fields["bootstrap_server"] = ",".join(map(str, servers))
        if self.plan.several:
            fields["nodes"] = {str(node_id): str(address) for node_id, address in self.addresses(kind=None).items()}
        return fields

    @property
    def nursery(self) -> trio.Nursery:
        """The nursery that the cluster was started in. Raises ``trio.RunFinishedError`` once the cluster has ended."""
        assert self._nursery is not None, "start the cluster first"
        if self._ended.is_set():
            raise trio.RunFinishedError("the cluster has ended")
        return self._nursery

    @property
    def real_brokers(self) -> Mapping[int, BrokerRunner]:
        """The brokers of ``--real-brokers`` by id, including those that are down."""
        return {} if self._real_brokers is None else self._real_brokers.runners

    @property
    def leadership(self) -> BrokerLeadership:
        """The partition leaders and coordinators of the real brokers. Raises `ClusterStateError` without any."""
        return self._require_real_brokers().leadership

    def addresses(self, kind: ListenerKind | None = "controller") -> dict[int, Address]:
        """Return the local address of each node's first listener of a kind or of any, killed nodes included."""
        addresses = {}
        for node_id, listeners in self.listeners.items():
            matching = [listener for listener in listeners if kind in (None, listener.kind)]
            if matching:
                addresses[node_id] = loopback_of(matching[0].listen)
        return addresses

    def list_processes(self) -> list[RealNode]:
        """Return the cluster's processes of Kafka, including those that are down."""
        return [runner.process for runner in self.real_brokers.values()]

    def list_bootstrap_servers(self, node_id: int | None = None) -> list[Address]:
        """Return the address of the broker listener of that node, or of all nodes."""
        return [address for owner_id, address in self.addresses("broker").items() if node_id in (None, owner_id)]

    @property
    def faults(self) -> FaultRegistry:
        """The active faults of all nodes."""
        return self._get_cluster_faults().registry

    def report_request(self, node_id: int, context: RequestContext) -> None:
        """Report a request to ``on_request``."""
        if self._on_request is not None:
            self._on_request(node_id, context)

    def take_failed_faults(self) -> list[str]:
        """Describe the required faults that failed since the last call, each with the reason."""
        if self._faults is None:
            return []
        return self._faults.take_failed()

    def take_unmet_faults(self) -> list[str]:
        """Remove the required faults that never triggered, and describe them."""
        if self._faults is None:
            return []
        return self._faults.take_untriggered()

    def stop(self) -> None:
        """Begin to stop every node. May be called more than once."""
        self._stopping.set()
        self.changes.notify()

    async def roll(self) -> None:
        """Restart the real brokers, one at a time. Raises `ClusterStateError` without any."""
        await self._require_real_brokers().roll()

    def check_resettable(self) -> None:
        """Raise `ClusterStateError` if part of the state is outside this process."""
        if self.plan.store is not None and self.plan.store.disk_log is not None:
            raise ClusterStateError("a log in a --data-dir can't be reset")
        if self.plan.real_brokers is not None:
            raise ClusterStateError("a cluster with real brokers cannot be reset; start a new one")

    async def _stop_and_wait(self) -> None:
        """Stop after a failed start, and return once nothing is left open, even if the caller is cancelled."""
        self.stop()
        with trio.CancelScope(shield=True):
            await self._ended.wait()

    def _check_not_stopping(self) -> None:
        if self._stopping.is_set():
            raise ClusterStateError("the mock has stopped")

    def _remove_from_plan(self, node_id: int) -> None:
        plan = self.plan.remove_node(node_id)
        if not any(node.is_controller for node in plan.nodes):
            raise ClusterStateError(f"cannot delete: node {node_id} is the last controller, and has the only log")
        self.plan = plan
        del self.listeners[node_id]

    def _get_cluster_faults(self) -> ClusterFaults:
        if self._faults is None:
            self._faults = self._create_faults()
        return self._faults

    def _restore_initial_faults(self) -> None:
        if self._faults is not None or self.plan.faults:
            self._get_cluster_faults().restore_initial_faults()

    def _require_real_brokers(self) -> RealBrokers:
        if self._real_brokers is None:
            raise ClusterStateError("the mock has no real brokers; start it with --real-brokers")
        return self._real_brokers

    def _get_real_broker(self, node_id: int) -> BrokerRunner:
        if node_id not in self.real_brokers:
            broker_ids = ", ".join(map(str, self.real_brokers)) or "none"
            raise ClusterStateError(
                f"node {node_id!r} is not one of the real brokers ({broker_ids}), which new_port is for"
            )
        return self.real_brokers[node_id]
