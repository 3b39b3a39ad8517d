"""A real node that can be restarted with another release and other properties."""

from __future__ import annotations

import os
import time

from kafkaproto.kraft.binaries.distribution import parse_version
from kafkaproto.protocol.releases import LAST_TESTED_PATCHES
from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.real_kafka.nodes import CLUSTER_ID, NodeFailedError, RealNode

from .network import format_host_name, format_ip
from .polling import eventually

VERSIONS = dict(LAST_TESTED_PATCHES)
"""The patch release that is run for each release line."""
BROKER = "broker"
CONTROLLER = "controller"
COMBINED = "broker,controller"
VOTERS = "controller.quorum.voters"
BOOTSTRAP_SERVERS = "controller.quorum.bootstrap.servers"
MIN_ISR = "min.insync.replicas"
SNAPSHOT_BYTES = "metadata.log.max.record.bytes.between.snapshots"
FETCH_TIMEOUT_MS = 4000
STALE_ID = 11
"""The id for a stale controller registration."""

_SMALL_NODE_SETTINGS = {
    "log.cleaner.dedupe.buffer.size": "2097152",
    "num.network.threads": "1",
    "num.io.threads": "2",
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "auto.create.topics.enable": "false",
    "broker.heartbeat.interval.ms": "500",
    "broker.session.timeout.ms": "6000",
    "controller.quorum.fetch.timeout.ms": str(FETCH_TIMEOUT_MS),
}


def _select_patch(release):
    """Return the version to run for a release such as ``4.0``. A full version stands for itself."""
    return VERSIONS.get(release, release)


def _drop_voters(voter_list, dropped_ids):
    """Return a value of controller.quorum.voters without these ids."""
    kept = []
    for entry in voter_list.split(","):
        voter_id, _, _address = entry.partition("@")
        if int(voter_id) not in dropped_ids:
            kept.append(entry)
    return ",".join(kept)


class _ToolsWithPlugins(KafkaTools):
    """A release with further directories on its class path."""

    def __init__(self, version, plugins):
        super().__init__(version)
        self._plugins = plugins

    def command(self, *arguments, **options):
        classpath = self.distribution.classpath
        extended = os.pathsep.join([classpath, *map(str, self._plugins)])
        return [extended if part == classpath else part for part in super().command(*arguments, **options)]


class Node(RealNode):
    """A real Kafka node whose server.properties are ``settings``.

    Peers know its controller listener as ``endpoint``, a host name, and tests reach it at ``bootstrap``. The broker
    listener has no name, since librdkafka cannot read a hosts file.
    """

    role = "node"

    def __init__(self, parent, network, node_id, release, roles, listener="CONTROLLER"):
        directory = parent / f"{node_id}-{roles.replace(',', '-')}"
        port = network.add_endpoint(node_id)
        super().__init__(_select_patch(release), node_id, folder=directory, cluster_id=CLUSTER_ID, port=port)
        self._network = network
        self.release = release
        self.roles = roles
        self.host = format_ip(node_id)
        self.broker_address = f"{self.host}:{network.reserve_port()}"
        self.properties_file = directory / "server.properties"
        self.metadata_directory = self.data_folder / "__cluster_metadata-0"
        self.storage_options = []
        self.jvm_options = []
        self.plugins = []
        listeners = {BROKER: f"CLIENT://{self.broker_address}", CONTROLLER: f"{listener}://{self.endpoint}"}
        self.settings = {
            **_SMALL_NODE_SETTINGS,
            "process.roles": roles,
            "node.id": str(node_id),
            "listeners": ",".join(listeners[role] for role in roles.split(",")),
            "controller.listener.names": listener,
            "inter.broker.listener.name": "CLIENT",
            "listener.security.protocol.map": f"{listener}:PLAINTEXT,CLIENT:PLAINTEXT",
            "log.dirs": str(self.data_folder),
        }

    @property
    def endpoint(self):
        return f"{format_host_name(self.node_id)}:{self.port}"

    @property
    def voter(self):
        """Its entry in ``controller.quorum.voters``."""
        return f"{self.node_id}@{self.endpoint}"

    def properties(self):
        """Return what `RealNode` writes to server.properties."""
        return self.settings

    def format_options(self):
        """Return the options that `RealNode` passes to ``kafka-storage format``."""
        return self.storage_options

    def prepare(self):
        """Write the node's files, and format its directory if it has none."""
        if self.log_file.exists():
            self.log_file.rename(self.folder / f"node-{time.time_ns()}.log")
        self.configure()
        hosts = self.folder / "hosts"
        hosts.write_text(self._network.format_hosts_file(self.node_id))
        self.version = _select_patch(self.release)
        self.tools = _ToolsWithPlugins(self.version, self.plugins)
        self.tools.jvm_options = [f"-Djdk.net.hosts.file={hosts}", *self.jvm_options]
        # A broker in ZooKeeper mode has no roles, and needs no formatting.
        if not self.data_folder.exists() and "process.roles" in self.settings:
            self.format_data()

    def launch(self):
        self.prepare()
        super().launch()

    def wait_until_ready(self):
        self.wait_for_log("Kafka Server started")

    def wait_for_log(self, text):
        def is_logged():
            if not self.alive:
                raise NodeFailedError(f"{self} exited during startup:\n{self.log_tail(40)}")
            return text.encode() in self.log_file.read_bytes()

        eventually(is_logged, f"{self} logs {text!r}")

    def change(self, release=None, properties=()):
        """Set what the next start uses. A property whose new value is ``None`` is removed."""
        self.release = release or self.release
        merged = self.settings | dict(properties)
        self.settings = {name: value for name, value in merged.items() if value is not None}

    def change_as_planned(self, restart):
        """Give the next start the release and the properties of a plan's restart."""
        self.change(restart["release"], restart["properties"])
        if restart["dropVoters"]:
            self.settings[VOTERS] = _drop_voters(self.settings[VOTERS], restart["dropVoters"])
        if restart["minimumVersion"]:
            assert parse_version(VERSIONS[self.release]) >= parse_version(restart["minimumVersion"])

    def find_snapshot_offset(self):
        """The end offset of the latest metadata snapshot, or 0."""
        offsets = [int(path.name.partition("-")[0]) for path in self.metadata_directory.glob("*.checkpoint")]
        return max(offsets, default=0)

    def wait_for_snapshot(self, after_offset):
        eventually(lambda: self.find_snapshot_offset() > after_offset, f"{self} has a new snapshot")

    def move_controller_listener(self):
        """Use another port from the next start on."""
        old_endpoint = self.endpoint
        self.port = self._fixed_port = self._network.add_endpoint(self.node_id)
        self.settings["listeners"] = self.settings["listeners"].replace(old_endpoint, self.endpoint)
