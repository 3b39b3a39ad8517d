"""The process and the disks of one real node.

The disks are formatted here as ``kafka-storage`` would, which saves a JVM for each node.
"""

from __future__ import annotations

import time
import uuid
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.common.uuids import uuid_from_text
from kafkaproto.kraft.metadata.bootstrap import FIRST_DYNAMIC_KRAFT_VERSION
from kafkaproto.messages import QuorumStateData
from kafkaproto.protocol.bootstrap_features import bootstrap_feature_levels
from kafkaproto.records.state_files import QUORUM_STATE_FILE, MetaProperties, write_quorum_state
from kafkaproto.records.storage_format import format_directory, write_bootstrap_checkpoint
from mockcontroller.real_kafka.process import random_uuid
from mockcontroller.real_kafka.supervised_broker import SupervisedBroker
from mockcontroller.real_kafka.supervised_node import SupervisedNode

if TYPE_CHECKING:
    from kafkaproto.messages.voters_record import Voter
    from kafkaproto.protocol.addresses import Address
    from mockcontroller.options.node import NodeConfig
    from mockcontroller.real_kafka.tools import KafkaTools

_QUORUM_STATE_VERSION = 1


def create_directory_id() -> uuid.UUID:
    """Return the id of a newly formatted directory."""
    return uuid_from_text(random_uuid())


class NodeProcess(SupervisedNode):
    """A node with any roles. ``address`` is that of its first listener."""

    def __init__(self, config: NodeConfig, cluster_id: str, address: Address, tools: KafkaTools) -> None:
        self.role = "controller" if config.is_controller else "broker"
        if config.is_broker:
            self.heap_mb = SupervisedBroker.heap_mb
        super().__init__(
            tools.version, config.node_id, folder=None, cluster_id=cluster_id, port=address.port, tools=tools
        )
        self.settings: Mapping[str, str] = {}
        """The properties of its next launch, except its directories."""
        self.directory_id = create_directory_id()
        """The id of its metadata directory, which identifies it as a voter."""
        self.metadata_directory = self.folder / "metadata"
        self._disk_count = 0
        self._last_log = ""

    def properties(self) -> dict[str, str]:
        return {**self.settings, "log.dirs": str(self.data_folder), "metadata.log.dir": str(self.metadata_directory)}

    def log(self) -> str:
        """Return the node's log, or its last lines once its directory is deleted."""
        return super().log() or self._last_log

    def end(self, timeout: float | None = None) -> None:
        # A trio test's cluster ends before pytest writes the report.
        self._last_log = self.log_tail()
        super().end(timeout)

    def format_disks(self, config: NodeConfig, voters: Sequence[Voter] = ()) -> None:
        """Format both directories. Only an initial voter of a dynamic quorum gets ``voters``."""
        if config.is_controller:
            write_bootstrap_checkpoint(
                self.metadata_directory,
                bootstrap_feature_levels(config.facts, config.metadata_version),
                timestamp=time.time_ns() // 1_000_000,
                kraft_version=FIRST_DYNAMIC_KRAFT_VERSION,
                voters=voters,
            )
        format_directory(self.metadata_directory, MetaProperties(self.cluster_id, self.node_id, self.directory_id))
        self.data_folder = self.format_log_directory()

    def format_log_directory(self) -> Path:
        """Format and return a further directory for partitions."""
        self._disk_count += 1
        directory = self.folder / f"data-{self._disk_count}"
        format_directory(directory, MetaProperties(self.cluster_id, self.node_id, create_directory_id()))
        return directory

    def make_candidate(self) -> None:
        """Let the node start as a candidate of the first epoch, instead of waiting for an election timeout."""
        directory = self.metadata_directory / METADATA_PARTITION
        directory.mkdir(exist_ok=True)
        state = QuorumStateData(
            leader_id=-1, leader_epoch=1, voted_id=self.node_id, voted_directory_id=self.directory_id
        )
        write_quorum_state(directory / QUORUM_STATE_FILE, state, _QUORUM_STATE_VERSION)
