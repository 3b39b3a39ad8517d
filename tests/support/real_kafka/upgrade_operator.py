"""Runs the Kafka tools that an operator uses during an upgrade."""

from __future__ import annotations

from typing import NamedTuple

from mockcontroller import MockCluster, MockController
from mockcontroller.real_kafka.tools import Completed, KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.real_kafka.nodes import RealController
from tests.support.releases import NEWEST

OLDER = "4.2.1"
Node = MockController | MockCluster | RealController


class UpgradeResult(NamedTuple):
    succeeded: bool
    output: str


class Operator:
    """Runs Kafka's own tools. All are those of 4.4.0, except that `upgrade` defaults to 4.2.1's `kafka-features`."""

    def __init__(self, tools: GetKafkaTools) -> None:
        self._older = tools(OLDER)
        self._newest = tools(NEWEST)

    def upgrade(self, node: Node, *levels: str, tools: KafkaTools | None = None) -> UpgradeResult:
        """Upgrade to ``levels``, which are ``feature=level`` pairs or one release."""
        options = []
        for level in levels:
            options += ["--feature" if "=" in level else "--release-version", level]
        result = (tools or self._older).features("--bootstrap-controller", node.bootstrap, "upgrade", *options)
        return UpgradeResult(result.returncode == 0, result.stdout)

    def upgrade_by_newest(self, node: Node, *levels: str) -> UpgradeResult:
        """Upgrade with 4.4.0's `kafka-features`, to levels that 4.2.1's does not know."""
        return self.upgrade(node, *levels, tools=self._newest)

    def unregister_controller(self, node: Node, controller_id: int) -> Completed:
        """Run ``unregister-controller``. Below 4.4-IV2, a patched controller only marks the registration."""
        connection = ("--bootstrap-controller", node.bootstrap)
        return self._newest.cluster("unregister-controller", *connection, "--id", str(controller_id))

    def remove_voter(self, node: Node, controller_id: int, *options: str) -> Completed:
        connection = ("--bootstrap-controller", node.bootstrap)
        return self._newest.metadata_quorum(*connection, "remove-controller", "-i", str(controller_id), *options)

    def configure(self, node: Node, *change: str) -> Completed:
        connection = ("--bootstrap-controller", node.bootstrap)
        return self._newest.configs(*connection, "--alter", "--entity-type", "brokers", *change)

    def list_ids(self, node: Node) -> set[int]:
        """The ids that ``list-endpoints`` prints."""
        result = self._newest.cluster("list-endpoints", "--bootstrap-controller", node.bootstrap)
        return {int(line.split()[0]) for line in result.stdout.splitlines()[1:] if line.strip()}
