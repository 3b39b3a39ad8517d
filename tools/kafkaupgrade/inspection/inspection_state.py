"""What repeated inspections of one cluster share: the connections, the log so far, and responses that stay valid."""

from __future__ import annotations

from dataclasses import replace
from weakref import WeakKeyDictionary

import trio

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.concurrency import gather
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.node_probe import StaticConfigCache
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.log_directories import DirectoryReader
from kafkaupgrade.inspection.log_follower import LogFollower
from kafkaupgrade.inspection.log_history import LogHistory
from kafkaupgrade.inspection.node_files import read_node_files
from kafkaupgrade.inspection.probing import Prober

_REFRESH_S = 2.0
"""How long a kept connection may take to respond. A slower node is not given up, but gets a new connection."""


class InspectionState:
    """The state of an inspector. Creating it raises ``ToolError`` or ``SchemaError`` if an input file is invalid."""

    def __init__(self, inputs: Inputs) -> None:
        self.inputs = inputs
        self.files = read_node_files(map(str, inputs.server_properties))
        self.log = LogFollower(inputs)
        self.log_history: LogHistory | None = None
        self.directory_reader = DirectoryReader()
        self._static_configs: StaticConfigCache = WeakKeyDictionary()
        self._discoveries: list[Discovery] = []
        self._broker_discovery: Discovery | None = None

    def make_prober(self) -> Prober:
        """Create the prober of one inspection."""
        return Prober(self.inputs, self._static_configs)

    def keep(self, discovery: Discovery) -> None:
        """Keep a client's connections open between inspections, until `aclose`."""
        self._discoveries.append(discovery)

    def get_broker_discovery(self, cluster_id: str | None) -> Discovery:
        """Return the discovery for brokers that the log names, and that need other credentials than the controllers."""
        if self._broker_discovery is None:
            config = replace(self.inputs.for_brokers, expect_cluster_id=cluster_id)
            self._broker_discovery = Discovery(bootstrap=(), role=BROKER, config=config, connect=self.inputs.connect)
            self.keep(self._broker_discovery)
        return self._broker_discovery

    async def refresh_connections(self) -> None:
        """Close the connections of nodes that no longer respond, since a probe takes an open one for a sign of life."""
        deadline = trio.current_time() + _REFRESH_S
        await gather(lambda discovery: discovery.pool.refresh(deadline), self._discoveries)

    async def aclose(self) -> None:
        """Close all connections."""
        for discovery in self._discoveries:
            await discovery.aclose()
