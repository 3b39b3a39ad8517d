"""Real Kafka controllers and brokers, booted as processes on 127.0.0.1 for one test or one session.

    with RealController("4.4.0") as controller:
        KafkaTools("4.4.0").cluster("cluster-id", "--bootstrap-controller", controller.bootstrap)

Inside the `with` block the node responds, knows the leader, and is listed by itself and by the nodes that it joined, so
no client has to wait. Leaving the block stops the process. Each node writes `node.log` in its directory, and a node
that fails to start raises NodeFailedError with the end of that log.

The names that tests need from `mockcontroller.real_kafka.process` and `kafka_frames` are re-exported here.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from mockcontroller import MockController
from mockcontroller.real_kafka.process import (
    CLUSTER_ID,
    POLL_S,
    READY_TIMEOUT_S,
    NodeFailedError,
    PortTakenError,
    RealNode,
    random_uuid,
    reserve_port,
    running_nodes,
)

from .kafka_frames import (
    BROKER_ENDPOINT,
    CLUSTER_AUTHORIZATION_FAILED,
    CONTROLLER_ENDPOINT,
    UNSUPPORTED_VERSION,
    ClusterView,
    describe_cluster,
    leads_quorum,
    register_controller,
    serves_api_versions,
)
from .shared_tools import SharedTools

__all__ = [
    "CLUSTER_ID",
    "FEATURES_OF_4_0",
    "ClusterView",
    "NodeFailedError",
    "PortTakenError",
    "RealBroker",
    "RealCombined",
    "RealController",
    "RealNode",
    "Voter",
    "add_stale_registration",
    "describe_cluster",
    "leads_quorum",
    "random_uuid",
    "reserve_port",
    "running_nodes",
    "serves_api_versions",
    "wait_until",
]

FEATURES_OF_4_0: Mapping[str, tuple[int, int]] = {
    "metadata.version": (7, 25),
    "kraft.version": (0, 1),
    "transaction.version": (0, 2),
    "group.version": (0, 1),
    "eligible.leader.replicas.version": (0, 1),
}
"""What a 4.0 controller registers: name → (lowest, highest) level."""

_READY = ""
"""The result of `RealNode.readiness` for a ready node. Any other result is the reason why the node is not ready."""


def wait_until(condition: Callable[[], bool], what: str) -> None:
    """Poll until the condition holds. Raises NodeFailedError, naming `what`, after READY_TIMEOUT_S."""
    deadline = time.monotonic() + READY_TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise NodeFailedError(f"{what}: timed out after {READY_TIMEOUT_S:.0f} s")
        time.sleep(POLL_S)


def add_stale_registration(
    controller: RealController | MockController,
    controller_id: int,
    *,
    features: Mapping[str, tuple[int, int]] = FEATURES_OF_4_0,
    host: str = "127.0.0.1",
    port: int = 1,
    listener: str = "CONTROLLER",
) -> None:
    """Register a controller that does not exist. `controller` must be the active controller.

    `features` maps names to (lowest, highest). Returns once the registration is committed and, for the CONTROLLER
    listener, listed. Raises NodeFailedError with the error code if it is rejected.
    """
    error = register_controller(controller.host, controller.port, controller_id, features, (listener, host, port))
    if error:
        raise NodeFailedError(
            f"registering controller {controller_id} at {controller.bootstrap} returned error {error}"
        )
    if listener == "CONTROLLER":
        # The response is sent at the commit, shortly before DescribeCluster shows the change.
        wait_until(lambda: _lists(controller, [controller_id]), f"controller {controller_id} is listed")


def _lists(controller: RealController | MockController, node_ids: Sequence[int]) -> bool:
    view = describe_cluster(controller.host, controller.port)
    return view.error == CLUSTER_AUTHORIZATION_FAILED or view.nodes.keys() >= set(node_ids)


@dataclass(frozen=True, slots=True)
class Voter:
    """A controller of a quorum known before it starts. `directory_id` matters to dynamic quorums only."""

    node_id: int
    port: int
    directory_id: str

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.port}"


class ProbedNode(RealNode):
    """A node whose readiness is probed with ApiVersions and DescribeCluster."""

    endpoint_type: int

    def __init__(self, version: str, node_id: int, *, folder: Path | None, cluster_id: str, port: int) -> None:
        super().__init__(version, node_id, folder=folder, cluster_id=cluster_id, port=port)
        self.tools = SharedTools(version)

    def readiness(self) -> str:
        """Return why the node is not ready, or an empty string if it is."""
        if not serves_api_versions(self.host, self.port):
            return "ApiVersions returns an error"
        view = describe_cluster(self.host, self.port, self.endpoint_type)
        if view.error == CLUSTER_AUTHORIZATION_FAILED:
            return _READY  # Without permission, nothing more can be checked.
        if view.error:
            return f"DescribeCluster returns error {view.error}"
        if view.active_id < 0:
            return "no controller is active"
        if self.node_id not in view.nodes:
            return "it doesn't list itself"
        return _READY


def _format_listeners(first: str, extra: Mapping[str, str]) -> str:
    """Format the value of `listeners`. Only the first has a fixed port; the node binds the others to free ports."""
    return ",".join([first, *(f"{name}://127.0.0.1:0" for name in extra)])


def _format_protocol_map(listeners: Mapping[str, str]) -> str:
    return ",".join(f"{name}:{protocol}" for name, protocol in {"CONTROLLER": "PLAINTEXT", **listeners}.items())


class RealController(ProbedNode):
    """A controller-only node.

    `quorum`: "dynamic" (kraft.version 1, voters in the log) or "static" (controller.quorum.voters).
    `voters`: all voters of a quorum of several; None: this node alone.
    `join`: an active controller of a dynamic quorum that this node follows as an observer.
    `metadata_version`: an IV or release name such as "3.9-IV0" or "4.3"; None: the release's latest.
    `features`: levels of further features, by name. `properties`: more lines for server.properties.
    `listeners`: further listeners, name → security protocol, at any free ports.
    """

    role = "controller"
    endpoint_type = CONTROLLER_ENDPOINT

    def __init__(
        self,
        version: str,
        node_id: int = 3000,
        quorum: Literal["dynamic", "static"] = "dynamic",
        *,
        voters: Sequence[Voter] | None = None,
        join: RealController | None = None,
        metadata_version: str | None = None,
        features: Mapping[str, int] | None = None,
        properties: Mapping[str, str] | None = None,
        listeners: Mapping[str, str] | None = None,
        cluster_id: str = CLUSTER_ID,
        folder: Path | None = None,
        port: int = 0,
    ) -> None:
        if voters is not None and port == 0:
            port = next(voter.port for voter in voters if voter.node_id == node_id)
        super().__init__(version, node_id, folder=folder, cluster_id=join.cluster_id if join else cluster_id, port=port)
        self.quorum = quorum
        self.metadata_version = metadata_version
        self._voters = voters
        self._join = join
        self._features = dict(features or {})
        self._properties = dict(properties or {})
        self._listeners = dict(listeners or {})

    def quorum_property(self) -> tuple[str, str]:
        """The line of server.properties by which a node finds this controller's quorum."""
        if self._join is not None:
            return self._join.quorum_property()
        voters = self._voters or (Voter(self.node_id, self.port, directory_id=""),)
        if self.quorum == "static":
            return "controller.quorum.voters", ",".join(f"{voter.node_id}@{voter.address}" for voter in voters)
        return "controller.quorum.bootstrap.servers", ",".join(voter.address for voter in voters)

    def properties(self) -> dict[str, str]:
        name, value = self.quorum_property()
        return {
            "process.roles": "controller",
            "node.id": str(self.node_id),
            "listeners": _format_listeners(f"CONTROLLER://{self.bootstrap}", self._listeners),
            "controller.listener.names": ",".join(["CONTROLLER", *self._listeners]),
            "listener.security.protocol.map": _format_protocol_map(self._listeners),
            name: value,
            "log.dirs": str(self.data_folder),
            # Nodes on one machine need not wait for one another as long as nodes across a network.
            "controller.quorum.election.timeout.ms": "500",
            **self._properties,
        }

    def format_options(self) -> list[str]:
        options = []
        if self.metadata_version is not None:
            options += ["--release-version", self.metadata_version]
        for name, level in self._features.items():
            options += ["--feature", f"{name}={level}"]
        if self._join is not None:
            options += ["--no-initial-controllers"]
        elif self.quorum == "dynamic":
            if self._voters is None:
                options += ["--standalone"]
            else:
                voters = [f"{voter.node_id}@{voter.address}:{voter.directory_id}" for voter in self._voters]
                options += ["--initial-controllers", ",".join(voters)]
        return options

    @property
    def registers(self) -> bool:
        """Whether controllers register, which they do from metadata.version 15 (3.7-IV0)."""
        return self.metadata_version is None or not re.match(r"3\.[0-6]\b", self.metadata_version)

    def readiness(self) -> str:
        if self.registers:
            return super().readiness()
        # A node at a later metadata.version also returns this error until it has loaded its metadata.
        if describe_cluster(self.host, self.port).error != UNSUPPORTED_VERSION:
            return "DescribeCluster is unexpectedly supported"
        is_only_voter = self._voters is None and self._join is None
        if is_only_voter and not leads_quorum(self.host, self.port):
            return "it doesn't lead"
        return _READY

    def wait_until_ready(self) -> None:
        super().wait_until_ready()
        if self._join is not None:
            # The leader may publish the registration later than this node does.
            leader = self._join
            wait_until(lambda: leader.lists(self.node_id), f"{leader} lists {self.node_id}")

    def active_id(self) -> int:
        """The id of the active controller as this node knows it; -1 if there is none."""
        return describe_cluster(self.host, self.port).active_id

    def lists(self, *node_ids: int) -> bool:
        """Return whether these controllers are registered, or True if that cannot be checked."""
        return not self.registers or _lists(self, node_ids)

    def registered(self) -> dict[int, tuple[str, int]]:
        """The registered controllers that have an endpoint on this listener: id → (host, port)."""
        return dict(describe_cluster(self.host, self.port).nodes)


class RealBroker(ProbedNode):
    """A broker-only node that registers with a running controller's quorum; ready once it is unfenced."""

    role = "broker"
    endpoint_type = BROKER_ENDPOINT
    heap_mb = 384

    def __init__(
        self,
        controller: RealController,
        node_id: int = 1,
        *,
        version: str | None = None,
        properties: Mapping[str, str] | None = None,
        listeners: Mapping[str, str] | None = None,
        folder: Path | None = None,
        port: int = 0,
    ) -> None:
        super().__init__(
            version or controller.version, node_id, folder=folder, cluster_id=controller.cluster_id, port=port
        )
        self.controller = controller
        self._properties = dict(properties or {})
        self._listeners = dict(listeners or {})

    def properties(self) -> dict[str, str]:
        name, value = self.controller.quorum_property()
        return {
            "process.roles": "broker",
            "node.id": str(self.node_id),
            "listeners": _format_listeners(f"PLAINTEXT://{self.bootstrap}", self._listeners),
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": _format_protocol_map({"PLAINTEXT": "PLAINTEXT", **self._listeners}),
            name: value,
            "log.dirs": str(self.data_folder),
            "offsets.topic.replication.factor": "1",
            # No other broker can take over leadership, so this would only slow the shutdown.
            "controlled.shutdown.enable": "false",
            **self._properties,
        }

    def format_options(self) -> list[str]:
        return []


class RealCombined(RealController):
    """A node that is controller and broker. `bootstrap_server` is for clients of the broker."""

    heap_mb = 384
    broker_port = 0

    @property
    def bootstrap_server(self) -> str:
        return f"{self.host}:{self.broker_port}"

    def configure(self) -> None:
        self.broker_port = reserve_port()
        super().configure()

    def properties(self) -> dict[str, str]:
        controller_properties = super().properties()
        return {
            **controller_properties,
            "process.roles": "broker,controller",
            "listeners": f"{controller_properties['listeners']},PLAINTEXT://{self.bootstrap_server}",
            "listener.security.protocol.map": _format_protocol_map({"PLAINTEXT": "PLAINTEXT"}),
        }

    def readiness(self) -> str:
        view = describe_cluster(self.host, self.broker_port, BROKER_ENDPOINT)
        if reason := super().readiness():
            return reason
        if self.node_id not in view.nodes:
            return "the broker is fenced"
        return _READY
