"""What the operator gives an inspection: how to reach the cluster, and what its log does not show."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from kafkaproto.client import ClientConfig
from kafkaproto.client.connect import Connector, open_stream
from kafkaproto.protocol.addresses import Address
from kafkaproto.sets import SchemaSet
from mockcontroller.metadata.image import Image
from mockcontroller.storage.record_copy import RecordCopy
from mockcontroller.storage.replay import Progress
from mockcontroller.storage.unknown_records import UnknownRecords

OVERLAY = "static-configs"
"""With it, logs can be read that no release of Kafka reads, and all others too."""


@dataclass(frozen=True, kw_only=True)
class Inputs:
    """The keyword arguments of `inspect_cluster` and `inspect_directory`."""

    bootstrap_controllers: str | None = None
    bootstrap_servers: str | None = None
    config: ClientConfig = field(default_factory=ClientConfig)
    """The client settings, also for the address mappings and the expected cluster id."""
    broker_config: ClientConfig | None = None
    controller_config: ClientConfig | None = None
    """These two replace ``config`` where brokers and controllers need different credentials."""
    config_file: str | None = None
    broker_config_file: str | None = None
    controller_config_file: str | None = None
    """The files of the three configs, for the commands of a plan."""
    server_properties: Sequence[str | Path] = ()
    """The nodes' properties or environment files, each as ``[ID=]FILE``."""
    static_voters: Collection[int] | None = None
    """The ids in the leader's ``controller.quorum.voters``."""
    voter_addresses: Mapping[int, Address] = field(default_factory=dict)
    """The addresses in that setting, for voters that have registered a wildcard."""
    patched: bool | None = None
    """Whether the controllers have the decommission patch. By default their APIs show it."""
    schemas: Sequence[Path] = ()
    """A vendor's record definitions."""
    release_version: str | None = None
    """If the log cannot be read, Kafka is asked in a dry run whether it accepts this metadata.version."""
    kafka_home: str | Path | None = None
    """An installation of ``release_version``, whose classes validate the configs and the log, or ``auto``."""
    leader_wait_s: float = math.inf
    """How long to wait for a leader before reporting without one, at most ``default.api.timeout.ms``."""
    connect: Connector = open_stream
    codec: SchemaSet | None = None
    on_image: Callable[[Image], object] = lambda _: None
    """Gets the whole metadata image, of which the facts keep only a part."""
    on_progress: Callable[[Progress], None] | None = None
    on_replay_progress: Callable[[Progress], None] = lambda _: None
    """Gets the progress of ``kafka_home`` in the log."""
    record_copy: RecordCopy | None = None
    on_notice: Callable[[str], object] = lambda _: None
    """Gets the reason for each retry, and for each group of nodes that could not be asked."""

    def __post_init__(self) -> None:
        """Accept lists of addresses, as the admin client does, and a single path for a list of them."""
        for name in ("bootstrap_controllers", "bootstrap_servers"):
            addresses = getattr(self, name)
            if addresses is not None and not isinstance(addresses, str):
                object.__setattr__(self, name, ",".join(map(str, addresses)))
        for name in ("server_properties", "schemas"):
            if isinstance(getattr(self, name), str | Path):
                object.__setattr__(self, name, [getattr(self, name)])

    @property
    def for_brokers(self) -> ClientConfig:
        return self.broker_config or self.config

    @property
    def for_controllers(self) -> ClientConfig:
        return self.controller_config or self.config

    def make_codec(self) -> SchemaSet:
        return self.codec or SchemaSet.bundled(OVERLAY)

    def make_unknown_records(self) -> UnknownRecords:
        """Raises ``SchemaError``."""
        return UnknownRecords(SchemaSet.from_path(*self.schemas) if self.schemas else None)
