"""The reconciler's platform for tests, in which a mock cluster stands for Kubernetes."""

from kafkaproto.client import RaftEndpoint
from mockcontroller import MockCluster


class MockPlatform:
    """Runs the reconciler's controllers in a mock cluster. New controllers have the given release of Kafka."""

    def __init__(self, cluster: MockCluster, release: str) -> None:
        self.cluster = cluster
        self.release = release

    def list_controllers(self) -> dict[int, RaftEndpoint]:
        addresses = self.cluster.controller_addresses
        return {node_id: RaftEndpoint("CONTROLLER", host, port) for node_id, (host, port) in addresses.items()}

    def create_controller(self, node_id: int) -> None:
        self.cluster.add(f"{node_id}={self.release}/roles=controller")

    def delete_controller(self, node_id: int) -> None:
        if node_id in self.cluster.nodes:
            self.cluster.stop(node_id)
        self.cluster.delete(node_id)
