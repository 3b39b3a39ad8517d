"""A real cluster on 127.0.0.1 whose nodes can be restarted with another release and other properties."""

from __future__ import annotations

import copy
import os
import shlex
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from functools import cache
from pathlib import Path

import confluent_kafka
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
from javaproperties import dumps

from kafkaproto.client import ClientConfig
from kafkaproto.protocol.releases import registered_features
from mockcontroller.real_kafka.tools import KafkaTools
from mockcontroller.storage.remote_log import read_cluster
from tests.interop.kafka_frames import register_controller
from tests.interop.real_kafka import CLUSTER_ID, NodeFailedError, RealNode, free_port, random_uuid

VERSIONS = {
    version.rpartition(".")[0]: version
    for version in ("3.3.2", "3.6.2", "3.7.2", "3.8.1", "3.9.1", "4.0.2", "4.1.2", "4.2.1", "4.3.1", "4.4.0")
}
BROKER, CONTROLLER, COMBINED = "broker", "controller", "broker,controller"
VOTERS, BOOTSTRAP_SERVERS = "controller.quorum.voters", "controller.quorum.bootstrap.servers"
MIN_ISR = "min.insync.replicas"
RECORDS = [f"record {number}".encode() for number in range(20)]
TIMEOUT_S = 120
FETCH_TIMEOUT_MS = 4000

_SMALL = {
    "log.cleaner.dedupe.buffer.size": "2097152",
    "num.network.threads": "1",
    "num.io.threads": "2",
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "broker.heartbeat.interval.ms": "500",
    "broker.session.timeout.ms": "6000",
    "controller.quorum.fetch.timeout.ms": str(FETCH_TIMEOUT_MS),
}


def eventually(condition, what):
    """Poll slowly, since the nodes need the CPU. Returns the first true result."""
    deadline = time.monotonic() + TIMEOUT_S
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.3)
    return result


@cache
def shared_classes(release):
    """The release's tools with a class-data archive, which makes each start cheaper."""
    tools = KafkaTools(VERSIONS[release])
    archive = tools.distribution.folder / "node.jsa"
    if not archive.exists():
        with tempfile.TemporaryDirectory(dir=archive.parent) as scratch, Cluster(Path(scratch)) as cluster:
            node = cluster.add(1, release, COMBINED)
            node.settings[VOTERS] = f"1@{node.bootstrap}"
            node.tools = tools
            node.format()
            tools.jvm_options = [f"-XX:ArchiveClassesAtExit={scratch}/node.jsa"]
            RealNode.launch(node)
            node.wait_until_ready()
            node.stop(TIMEOUT_S)
            Path(scratch, "node.jsa").rename(archive)
    tools.jvm_options = [f"-XX:SharedArchiveFile={archive}", "-Xlog:disable"]
    return tools


class Node(RealNode):
    """``settings`` is its server.properties, and ``bootstrap`` the address of its controller listener."""

    role = "node"

    def __init__(self, cluster, node_id, release, roles):
        directory = cluster.directory / f"{node_id}-{roles.replace(',', '-')}"
        super().__init__(VERSIONS[release], node_id, folder=directory, cluster_id=CLUSTER_ID, port=free_port())
        self.release, self.roles = release, roles
        self.broker_address = f"127.0.0.1:{free_port()}"
        self.storage_options = []
        self.jvm_options = []
        listeners = {BROKER: f"CLIENT://{self.broker_address}", CONTROLLER: f"CONTROLLER://{self.bootstrap}"}
        self.settings = {
            **_SMALL,
            "process.roles": roles,
            "node.id": str(node_id),
            "listeners": ",".join(listeners[role] for role in roles.split(",")),
            "controller.listener.names": "CONTROLLER",
            "inter.broker.listener.name": "CLIENT",
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,CLIENT:PLAINTEXT",
            "log.dirs": str(self.data_folder),
            **cluster.settings,
        }

    def properties(self):
        return self.settings

    def format_options(self):
        return self.storage_options

    def launch(self):
        self.version, self.tools = VERSIONS[self.release], copy.copy(shared_classes(self.release))
        self.tools.jvm_options = [*self.tools.jvm_options, *self.jvm_options]
        if self.log_file.exists():
            self.log_file.rename(self.folder / f"node-{time.time_ns()}.log")
        self.configure()
        if not self.data_folder.exists() and "process.roles" in self.settings:
            self.format_data()
        super().launch()

    def wait_until_ready(self):
        def is_started():
            if not self.alive:
                raise NodeFailedError(f"{self} exited during startup:\n{self.log_tail(40)}")
            return b"Kafka Server started" in self.log_file.read_bytes()

        eventually(is_started, f"{self} starts")


class Cluster(ExitStack):
    """``settings`` go to each new node, ``client`` to librdkafka, and ``options`` to ``explain-upgrade``."""

    def __init__(self, directory):
        super().__init__()
        self.directory = directory
        self.nodes = {}
        self.settings = {}
        self.client = {}
        self.command_config = []
        self.options = []
        self._admin_config = ClientConfig()
        self.topics = []

    def add(self, node_id, release, roles, settings=()):
        """Define a node without starting it."""
        node = self.nodes[node_id] = Node(self, node_id, release, roles)
        node.settings.update(settings)
        if roles != BROKER and BOOTSTRAP_SERVERS in self.settings:
            node.storage_options = ["--no-initial-controllers"]
        self.callback(node.kill)
        return node

    def boot(self, release, roles=(COMBINED,), *, dynamic=False, level=None, settings=None, absent=()):
        """Start nodes 1, 2, … with these roles; the controllers are the voters. ``settings`` are by node id."""
        nodes = [self.add(n, release, role, (settings or {}).get(n, ())) for n, role in enumerate(roles, 1)]
        voters = [node for node in nodes if node.roles != BROKER]
        if dynamic:
            self.settings[BOOTSTRAP_SERVERS] = ",".join(node.bootstrap for node in voters)
        else:
            self.settings[VOTERS] = ",".join(f"{node.node_id}@{node.bootstrap}" for node in voters)
        initial = ",".join(f"{node.node_id}@{node.bootstrap}:{random_uuid()}" for node in voters)
        for node in nodes:
            node.settings = self.settings | node.settings
            node.storage_options += ["--release-version", level] if level else []
            node.storage_options += ["--initial-controllers", initial] if dynamic and node in voters else []
        for node_id in absent:
            del self.nodes[node_id]
        self.start(*self.nodes.values())

        def has_registered():
            image = self.read().loaded.image
            expected = {node.node_id for node in self.running(CONTROLLER)}
            return (image.features.metadata_version or 15) < 15 or image.registrations.keys() == expected

        eventually(has_registered, "the controllers have registered")

    def start(self, *nodes):
        for node in nodes:
            node.launch()
        for node in nodes:
            node.wait_until_ready()

    def restart(self, node_id, release=None, changes=()):
        """Restart a node. A property whose new value is ``None`` is removed."""
        node = self.nodes[node_id]
        node.stop()
        node.release = release or node.release
        node.settings = {name: value for name, value in (node.settings | dict(changes)).items() if value is not None}
        self.start(node)

    def destroy(self, node_id):
        self.nodes.pop(node_id).kill()

    def running(self, role):
        return [node for node in self.nodes.values() if node.alive and role in node.roles]

    @property
    def controllers(self):
        return ",".join(node.bootstrap for node in self.running(CONTROLLER))

    @property
    def brokers(self):
        return ",".join(node.broker_address for node in self.running(BROKER))

    def read(self):
        return read_cluster(self.controllers, config=self._admin_config)

    def leader_id(self):
        return self.read().quorum.leader_id

    def level(self, feature):
        image = self.read().loaded.image
        return image.quorum.kraft_version if feature == "kraft.version" else image.features.get(feature, 0)

    def wait_until_down(self, node_id):
        def is_down():
            live = self.read()
            broker = live.loaded.image.brokers.get(node_id)
            return not live.runs(node_id) and (broker is None or broker.fenced)

        eventually(is_down, f"the leader misses node {node_id}")

    def wait_until_in_sync(self):
        def is_in_sync():
            topics, brokers = self.read().loaded.image.topics, {node.node_id for node in self.running(BROKER)}
            partitions = [partition for topic in topics for partition in topics.partitions(topic).values()]
            return all(brokers & set(partition.replicas) <= set(partition.isr) for partition in partitions)

        eventually(is_in_sync, "all running replicas are in sync")

    def wait_for_voters(self):
        """Wait for two fetch timeouts under one leader, by when each static voter has reported to it."""
        first_seen = {}

        def is_settled():
            since = first_seen.setdefault(self.read().quorum.leader_epoch, time.monotonic())
            return time.monotonic() - since > 2 * FETCH_TIMEOUT_MS / 1000

        if "," in self.settings.get(VOTERS, ""):
            eventually(is_settled, "the leader is stable")

    def register(self, controller_id, release):
        """Leave a stale registration without the cost of starting and stopping a controller."""
        request = controller_id, registered_features(release), ("CONTROLLER", "127.0.0.1", free_port())
        nodes = self.running(CONTROLLER)
        eventually(lambda: any(register_controller(n.host, n.port, *request) == 0 for n in nodes), "it is registered")

    def use_command_config(self, properties):
        path = self.directory / "admin's client.properties"
        path.write_text(dumps(properties))
        self._admin_config = ClientConfig.from_properties(properties)
        self.command_config = ["--command-config", str(path)]

    def shell(self, command):
        """Run a command line as an operator would paste it."""
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        result = subprocess.run(
            ["sh", "-c", command], env=os.environ | {"PATH": path}, capture_output=True, text=True, timeout=300,
            check=False,
        )  # fmt: skip
        with (self.directory / "commands.log").open("a") as log:
            print(f"{time.strftime('%T')} $ {command}\n{result.stdout}{result.stderr}", file=log)
        return result

    def alter(self, entity, configs):
        connection = shlex.join(["--bootstrap-server", self.brokers, *self.command_config])
        result = self.shell(f"kafka-configs {connection} --alter {entity} --add-config {configs}")
        assert result.returncode == 0, result.stderr

    def _client_config(self):
        return {"bootstrap.servers": self.brokers, "log_level": 0, **self.client}

    def create_topic(self, name, config=(), replicas=None):
        """Create a topic on these brokers, or on all, and produce `RECORDS`."""
        replicas = replicas or [node.node_id for node in self.running(BROKER)]
        admin = AdminClient(self._client_config())
        admin.create_topics([NewTopic(name, 1, replica_assignment=[replicas], config=dict(config))])[name].result()
        producer = confluent_kafka.Producer(self._client_config())
        errors = []
        for record in RECORDS:
            producer.produce(name, record, on_delivery=lambda error, _: errors.append(error))
        producer.flush(TIMEOUT_S)
        assert errors == [None] * len(RECORDS)
        self.topics.append(name)

    def consume(self, topic):
        consumer = confluent_kafka.Consumer({**self._client_config(), "group.id": "g", "enable.auto.commit": False})
        try:
            consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
            return [message.value() for message in consumer.consume(len(RECORDS), TIMEOUT_S)]
        finally:
            consumer.close()

    def topic_config(self, topic, name):
        """The value that the topic's first running replica applies."""
        admin = AdminClient(self._client_config())
        replicas = admin.list_topics(topic, TIMEOUT_S).topics[topic].partitions[0].replicas
        broker = next(node_id for node_id in replicas if node_id in self.nodes and self.nodes[node_id].alive)
        (future,) = admin.describe_configs([ConfigResource("topic", topic)], broker=broker).values()
        return future.result()[name].value
