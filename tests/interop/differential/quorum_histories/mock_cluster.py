"""The mock's cluster."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from mockcontroller import MockCluster, running_cluster
from tests.interop.differential.quorum_histories.cluster import FORWARDING_TIMEOUT, HOST
from tests.interop.differential.quorum_histories.steps import BROKER_ID, CONTROLLER_IDS, Fault
from tests.support.releases import NEWEST_RELEASE


class SimulatedCluster:
    """Implements `Cluster`. The mock has no node that is only a broker, so the broker is a combined observer."""

    def __init__(self, mock: MockCluster, fetch_timeout_ms: int) -> None:
        self._mock = mock
        self.fetch_timeout_s = fetch_timeout_ms / 1000
        nodes = mock.nodes
        addresses = {node_id: nodes[node_id].bootstrap for node_id in CONTROLLER_IDS}
        addresses[BROKER_ID] = nodes[BROKER_ID].bootstrap_server
        self.ports = {node_id: int(address.rpartition(":")[2]) for node_id, address in addresses.items()}
        self.advertised_ports = self.ports
        self.kill, self.stop, self.start = mock.kill, mock.stop, mock.start
        self.pause, self.resume, self.elect = mock.pause, mock.resume, mock.elect

    def inject(self, fault: Fault, node_id: int) -> None:
        self._mock.fault(fault.value, node=node_id)


@contextmanager
def running_mock(leader_id: int, fetch_timeout_ms: int) -> Iterator[SimulatedCluster]:
    # The first voter leads.
    voter_ids = sorted(CONTROLLER_IDS, key=lambda node_id: node_id != leader_id)
    with running_cluster(
        nodes=[f"{node_id}={NEWEST_RELEASE}/vanilla" for node_id in (*voter_ids, BROKER_ID)],
        voters=CONTROLLER_IDS,
        broker_listen=f"{HOST}:0",
        controller_quorum_fetch_timeout_ms=fetch_timeout_ms,
        controller_socket_timeout_ms=round(FORWARDING_TIMEOUT * fetch_timeout_ms),
    ) as mock:
        yield SimulatedCluster(mock, fetch_timeout_ms)
