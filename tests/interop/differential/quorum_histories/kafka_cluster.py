"""The cluster of real Kafka nodes."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.interop.differential.quorum_histories.cluster import FORWARDING_TIMEOUT, HOST
from tests.interop.differential.quorum_histories.faulty_hop import FaultyHop, running_hop
from tests.interop.differential.quorum_histories.state import RESPONDS, read_node
from tests.interop.differential.quorum_histories.steps import BROKER_ID, CONTROLLER_IDS, Fault
from tests.support.real_kafka.nodes import (
    RealBroker,
    RealController,
    RealNode,
    Voter,
    random_uuid,
    reserve_port,
    wait_until,
)
from tests.support.releases import NEWEST

_FETCH_TIMEOUT_MS = 2000
_PROPERTIES = {
    "controller.quorum.election.timeout.ms": "1000",  # Kafka's default, which RealController would halve
    "controller.socket.timeout.ms": str(round(FORWARDING_TIMEOUT * _FETCH_TIMEOUT_MS)),
}


class KafkaCluster:
    """Implements `Cluster` with signals."""

    fetch_timeout_s = _FETCH_TIMEOUT_MS / 1000

    def __init__(self, nodes: Mapping[int, RealNode], hops: Mapping[int, FaultyHop]) -> None:
        self._nodes = nodes
        self._hops = hops
        self.ports = {node_id: node.port for node_id, node in nodes.items()}
        self.advertised_ports = self.ports | {node_id: hop.port for node_id, hop in hops.items()}

    def kill(self, node_id: int) -> None:
        self._nodes[node_id].kill()

    def stop(self, node_id: int) -> None:
        self._nodes[node_id].stop()

    def pause(self, node_id: int) -> None:
        os.kill(self._nodes[node_id].pid, signal.SIGSTOP)

    def resume(self, node_id: int) -> None:
        os.kill(self._nodes[node_id].pid, signal.SIGCONT)

    def start(self, node_id: int) -> None:
        node = self._nodes[node_id]
        node.launch()
        # Without a majority, the node never becomes ready.
        wait_until(
            lambda: read_node(node_id, node.port, self.fetch_timeout_s).reachability == RESPONDS, f"{node} responds"
        )

    def inject(self, fault: Fault, node_id: int) -> None:
        # Kafka's own rejection of the request shows where an error at the broker belongs.
        if node_id != BROKER_ID:
            self._hops[node_id].fault = fault


@contextmanager
def running_kafka(folder: Path, *, with_hops: bool) -> Iterator[KafkaCluster]:
    """Run the nodes in a folder. ``with_hops`` lets them reach each controller through a `FaultyHop`."""
    with ExitStack() as stack:
        ports = {node_id: reserve_port() for node_id in CONTROLLER_IDS}
        hops = {node_id: stack.enter_context(running_hop(port)) for node_id, port in ports.items() if with_hops}
        voters = [
            Voter(node_id, hops[node_id].port if with_hops else port, random_uuid()) for node_id, port in ports.items()
        ]
        # Nodes of another test may still dial one of these ports, and must not join.
        cluster_id = random_uuid()
        nodes: dict[int, RealNode] = {
            voter.node_id: RealController(
                NEWEST,
                voter.node_id,
                voters=voters,
                cluster_id=cluster_id,
                port=ports[voter.node_id],
                properties=_PROPERTIES | {"advertised.listeners": f"CONTROLLER://{HOST}:{voter.port}"},
                folder=folder / str(voter.node_id),
            )
            for voter in voters
        }
        nodes[BROKER_ID] = RealBroker(
            nodes[CONTROLLER_IDS[0]], BROKER_ID, properties=_PROPERTIES, folder=folder / str(BROKER_ID)
        )
        for node in nodes.values():
            node.format()
        # A broker that fetches from a leader that never commits may lose the voter set when it truncates its log.
        for node_ids in (CONTROLLER_IDS, [BROKER_ID]):
            for node_id in node_ids:
                stack.callback(nodes[node_id].kill)
                nodes[node_id].launch()
            for node_id in node_ids:
                nodes[node_id].wait_until_ready()
        yield KafkaCluster(nodes, hops)
        assert not any(hop.fault for hop in hops.values()), "no request triggered the fault"
