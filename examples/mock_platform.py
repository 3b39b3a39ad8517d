"""The reconciler's platform for tests, in which a mock cluster stands for Kubernetes."""

from kafkaproto.client import RaftEndpoint
from mockcontroller import MockCluster, MockController


class MockPlatform:
    """Runs the reconciler's controllers in a mock cluster."""

    def __init__(self, cluster: MockCluster) -> None:
        self.cluster = cluster
        self.endpoints: dict[int, RaftEndpoint] = {}
        for node in cluster.nodes.values():
            if "controller" in node.roles:
                self._record(node)

    def list_controllers(self) -> dict[int, RaftEndpoint]:
        return dict(self.endpoints)

    def create_controller(self, node_id: int) -> None:
        self._record(self.cluster.add(f"{node_id}=4.4/roles=controller"))

    def delete_controller(self, node_id: int) -> None:
        if node_id in self.cluster.nodes:
            self.cluster.stop(node_id)
        self.cluster.delete(node_id)
        del self.endpoints[node_id]

    def _record(self, node: MockController) -> None:
        self.endpoints[node.node_id] = RaftEndpoint("CONTROLLER", node.host, node.port)
