"""The operator's inputs to an inspection: how to reach the cluster, and the facts that its log does not show."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from kafkaproto.client import ClientConfig
from kafkaproto.client.connect import Connector, open_stream
from kafkaproto.kraft.log_reading.record_copy import RecordCopy
from kafkaproto.kraft.log_reading.replay import Progress
from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.addresses import Address
from kafkaproto.sets import SchemaSet

OVERLAY = "static-configs"
"""The schema overlay for reading logs. It adds the records with static configs, and reads stock Kafka's logs too."""


@dataclass(frozen=True, kw_only=True)
class Inputs:
    """The keyword arguments of `inspect_cluster` and `inspect_directory`."""

    bootstrap_controllers: str | None = None
    bootstrap_servers: str | None = None
    spare_addresses: Collection[str] = ()
    """The bootstrap addresses that ``apply`` has added to the operator's. Another cluster may have one by now."""
    config: ClientConfig = field(default_factory=ClientConfig)
    """The client settings, including the address mappings and the expected cluster id."""
    broker_config: ClientConfig | None = None
    """Replaces ``config`` for brokers, if they need different credentials."""
    controller_config: ClientConfig | None = None
    """Replaces ``config`` for controllers, if they need different credentials."""
    config_file: str | None = None
    """The file that ``config`` was read from, which the commands of a plan name."""
    broker_config_file: str | None = None
    """The file that ``broker_config`` was read from."""
    controller_config_file: str | None = None
    """The file that ``controller_config`` was read from."""
    server_properties: Sequence[str | Path] = ()
    """The nodes' properties or environment files, each as ``[ID=]FILE``."""
    static_voters: Collection[int] | None = None
    """The ids in the leader's ``controller.quorum.voters``."""
    voter_addresses: Mapping[int, Address] = field(default_factory=dict)
    """The addresses in ``controller.quorum.voters``, which are used for voters that have registered a wildcard."""
    patched: bool | None = None
    """Whether the controllers have the decommission patch. By default, this is detected from their APIs."""
    schemas: Sequence[Path] = ()
    """The directories or jars with a vendor's record definitions."""
    release_version: str | None = None
    """The target version. If the log cannot be read, a dry run asks Kafka whether it accepts this metadata.version."""
    kafka_home: str | Path | None = None
    """An installation of ``release_version``, whose classes validate the configs and the log, or ``auto``."""
    for_gate: bool = False
    """Whether the facts are only for `check_stop` and `check_health`.

    Those need no metadata.version, and the brokers can supply their facts if the log has unreadable records.
    """
    coordinator_ids: Collection[int] = ()
    """The brokers whose coordinators are asked, so that `check_health` judges those of its ``node_ids``."""
    listener_clients: Mapping[str, ClientConfig] = field(default_factory=dict)
    """The clients that ask the brokers ``listener_node_ids``, by the name of the only listener that each may use."""
    listener_node_ids: Collection[int] = ()
    leader_wait_s: float = math.inf
    """How long to wait for a leader before reporting without one, at most ``default.api.timeout.ms``."""
    connect: Connector = open_stream
    """Opens the connections to the nodes."""
    codec: SchemaSet | None = None
    """The schemas that decode the log. The default is the bundled set with `OVERLAY`."""
    on_image: Callable[[Image], object] = lambda _: None
    """Receives the whole metadata image, of which the facts keep only a part."""
    on_progress: Callable[[Progress], None] | None = None
    """Receives the progress of reading the log."""
    on_replay_progress: Callable[[Progress], None] = lambda _: None
    """Receives the progress of replaying the log with ``kafka_home``."""
    record_copy: RecordCopy | None = None
    """Collects the records that are read, so that ``kafka_home`` can replay them."""
    on_notice: Callable[[str], object] = lambda _: None
    """Receives the reason for each retry, and for each group of nodes that could not be asked."""

    def __post_init__(self) -> None:
        """Accept a list of bootstrap addresses, as the admin client does, and a single path in place of a list."""
        for name in ("bootstrap_controllers", "bootstrap_servers"):
            addresses = getattr(self, name)
            if addresses is not None and not isinstance(addresses, str):
                object.__setattr__(self, name, ",".join(map(str, addresses)))
        for name in ("server_properties", "schemas"):
            paths = getattr(self, name)
            if isinstance(paths, str | Path):
                object.__setattr__(self, name, [paths])

    @property
    def for_brokers(self) -> ClientConfig:
        """The client settings for connections to brokers."""
        return self.broker_config or self.config

    @property
    def for_controllers(self) -> ClientConfig:
        """The client settings for connections to controllers."""
        return self.controller_config or self.config

    def make_codec(self) -> SchemaSet:
        """Return the schemas that decode the log."""
        return self.codec or SchemaSet.bundled(OVERLAY)

    def make_unknown_records(self) -> UnknownRecords:
        """Create the collector for records that the codec does not define.

        Raises ``SchemaError`` if the vendor's definitions are invalid.
        """
        vendor_schemas = SchemaSet.from_path(*self.schemas) if self.schemas else None
        return UnknownRecords(vendor_schemas, skips_unreadable=self.for_gate)
