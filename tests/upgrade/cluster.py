"""Runs a real cluster on loopback addresses, and inspects it independently of the planner."""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
import sys
import time
import uuid
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path

import trio
from javaproperties import dumps

from kafkaproto.client import Address, ClientConfig, ClientError, Connection
from kafkaproto.client.connect import open_connection, open_stream
from kafkaproto.client.quorum_info import read_quorum
from kafkaproto.messages import ControllerRegistrationRequest, ControllerRegistrationResponse
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.protocol.releases import registered_features
from mockcontroller.storage.remote_log import read_cluster
from tests.interop.real_kafka import random_uuid

from .network import Network
from .node import BOOTSTRAP_SERVERS, BROKER, COMBINED, CONTROLLER, FETCH_TIMEOUT_MS, VOTERS, Node
from .polling import eventually
from .topics import Topics

_REQUEST_TIMEOUT_S = 10
_COMMAND_TIMEOUT_S = 150
_FIRST_REGISTERING_LEVEL = 15


class Cluster(ExitStack):
    """A set of real nodes, which are killed on exit."""

    def __init__(self, directory):
        super().__init__()
        self.directory = directory
        self.network = self.enter_context(Network())
        self.nodes = {}
        self.topics = Topics(self)
        self.listener = "CONTROLLER"
        self.settings = {}
        """The server properties that every new node gets."""
        self.controller_config = ClientConfig()
        """The client config for the test's own requests to controllers."""
        self.broker_credentials = []
        """Options for the test's own commands at brokers."""
        self.credentials = []
        """Options for each command of the planner."""
        self.options = []
        """Options for the first report and plan."""

    def add(self, node_id, release, roles, settings=()):
        """Define a node without starting it."""
        node = self.nodes[node_id] = Node(self.directory, self.network, node_id, release, roles, self.listener)
        node.settings |= self.settings | dict(settings)
        if roles != BROKER and BOOTSTRAP_SERVERS in self.settings:
            node.storage_options = ["--no-initial-controllers"]
        self.callback(node.kill)
        return node

    def define(self, release, roles=(COMBINED,), *, dynamic=False, level=None, settings=None):
        """Define nodes 1, 2, … with these roles; the controllers are the voters. ``settings`` are by node id."""
        settings = settings or {}
        nodes = [self.add(node_id, release, role, settings.get(node_id, ())) for node_id, role in enumerate(roles, 1)]
        voters = [node for node in nodes if node.roles != BROKER]
        if dynamic:
            self.settings[BOOTSTRAP_SERVERS] = ",".join(node.endpoint for node in voters)
        else:
            self.settings[VOTERS] = ",".join(node.voter for node in voters)
        initial = ",".join(f"{node.voter}:{random_uuid()}" for node in voters)
        for node in nodes:
            node.settings = self.settings | node.settings
            if level:
                node.storage_options += ["--release-version", level]
            if dynamic and node in voters:
                node.storage_options += ["--initial-controllers", initial]
        return nodes

    def boot(self, release, roles=(COMBINED,), *, absent=(), **options):
        """`define` the nodes, and start all but the ``absent`` ones."""
        self.define(release, roles, **options)
        for node_id in absent:
            del self.nodes[node_id]
        self.start_all()

    def start_all(self):
        """Start all nodes, and wait until the controllers have registered."""
        self.start(*self.nodes.values())

        def has_registered():
            image = self.read_metadata().loaded.image
            level = image.features.metadata_version
            if level and level < _FIRST_REGISTERING_LEVEL:
                return True
            return all(node.node_id in image.registrations for node in self.list_running(CONTROLLER))

        eventually(has_registered, "the controllers have registered")

    def start(self, *nodes):
        for node in nodes:
            node.prepare()
        for node in nodes:
            self.log(f"start node {node.node_id} with {node.release}")
            node.launch()
        for node in nodes:
            node.wait_until_ready()

    def restart(self, node_id, release=None, changes=()):
        node = self.nodes[node_id]
        node.stop()
        node.change(release, changes)
        self.start(node)

    def destroy(self, node_id):
        self.nodes.pop(node_id).kill()

    def replace_disk(self, node_id):
        """Start a stopped node on a newly formatted directory."""
        node = self.nodes[node_id]
        shutil.rmtree(node.data_folder)
        if "--initial-controllers" in node.storage_options:
            # `define` appends this option and its value last.
            node.storage_options[-2:] = ["--no-initial-controllers"]
        self.start(node)

    def list_running(self, role):
        return [node for node in self.nodes.values() if node.alive and role in node.roles]

    @property
    def controllers(self):
        return ",".join(node.bootstrap for node in self.list_running(CONTROLLER))

    @property
    def brokers(self):
        return ",".join(node.broker_address for node in self.list_running(BROKER))

    @property
    def mappings(self):
        """The options by which a command reaches the nodes' host names."""
        return [f"--connect-to={advertised}={local}" for advertised, local in self.network.connect_to.items()]

    def read_metadata(self):
        """Read the cluster's metadata and quorum from the running controllers."""
        config = replace(self.controller_config, connect_to=self.network.connect_to)
        return read_cluster(self.controllers, config=config)

    def _call(self, node, action):
        """Await ``action(connection, deadline)`` on a new connection to the node's controller listener."""
        address = Address(node.host, node.port)
        config = self.controller_config

        async def call():
            deadline = trio.current_time() + _REQUEST_TIMEOUT_S
            connection = await open_connection(
                open_stream, address, config, lambda stream: Connection(stream, address, config), deadline
            )
            try:
                return await action(connection, deadline)
            finally:
                await connection.aclose()

        return trio.run(call)

    def find_quorum(self):
        """The quorum as described by a node that considers itself the leader, or ``None``."""
        for node in self.list_running(CONTROLLER):
            with suppress(ClientError):
                return self._call(node, read_quorum)
        return None

    def leader_id(self):
        return eventually(self.find_quorum, "there is a leader").leader_id

    def follower_id(self):
        """The voter after the leader, in a quorum of nodes 1 to 3."""
        return self.leader_id() % 3 + 1

    def send_to_leader(self, request, response_type):
        leader = self.nodes[self.leader_id()]
        return self._call(leader, lambda connection, deadline: connection.request(request, response_type, deadline))

    def read_level(self, feature):
        """Read a feature's finalized level."""
        image = self.read_metadata().loaded.image
        return image.quorum.kraft_version if feature == "kraft.version" else image.features.get(feature, 0)

    def read_partitions(self):
        """The only partition of each topic."""
        topics = self.read_metadata().loaded.image.topics
        return {name: topics.partitions(topic_id)[0] for topic_id, name in topics.items()}

    def wait_until_down(self, *node_ids):
        def is_down():
            live = self.read_metadata()
            brokers = live.loaded.image.brokers
            unfenced = [node_id for node_id in node_ids if node_id in brokers and not brokers[node_id].fenced]
            return not unfenced and not any(map(live.runs, node_ids))

        eventually(is_down, f"the leader misses nodes {node_ids}")

    def wait_until_in_sync(self):
        def is_in_sync():
            brokers = {node.node_id for node in self.list_running(BROKER)}
            partitions = self.read_partitions().values()
            return all(brokers & set(partition.replicas) <= set(partition.isr) for partition in partitions)

        eventually(is_in_sync, "all running replicas are in sync")

    def wait_until_caught_up(self):
        """Wait until each running node has replicated what is committed now."""
        committed = eventually(self.find_quorum, "there is a leader").high_watermark
        running = {node.node_id for node in self.nodes.values() if node.alive}

        def is_caught_up():
            quorum = self.find_quorum()
            if quorum is None:
                return False
            replicas = (*quorum.voters, *quorum.observers)
            return running <= {replica.replica_id for replica in replicas if replica.log_end_offset >= committed}

        eventually(is_caught_up, "all running nodes follow the leader")

    def wait_for_voters(self):
        """Wait for two fetch timeouts under one leader, by when each static voter has reported to it."""
        first_seen = {}

        def is_settled():
            epoch = eventually(self.find_quorum, "there is a leader").leader_epoch
            since = first_seen.setdefault(epoch, time.monotonic())
            return time.monotonic() - since > 2 * FETCH_TIMEOUT_MS / 1000

        has_several_static_voters = "," in self.settings.get(VOTERS, "")
        if has_several_static_voters:
            eventually(is_settled, "the leader is stable")

    def register(self, controller_id, release):
        """Leave a stale registration without the cost of starting and stopping a controller."""
        request = ControllerRegistrationRequest(
            controller_id=controller_id,
            incarnation_id=uuid.uuid4(),
            listeners=[Listener(name=self.listener, host="127.0.0.1", port=self.network.reserve_port())],
            features=[
                Feature(name=name, min_supported_version=lowest, max_supported_version=highest)
                for name, (lowest, highest) in registered_features(release).items()
            ],
        )
        eventually(lambda: not self.send_to_leader(request, ControllerRegistrationResponse).error_code, "it registers")

    def write_client_properties(self, name, properties):
        """Write a properties file, and return its path. The name tests that commands quote it for the shell."""
        path = self.directory / f"{name}'s client.properties"
        path.write_text(dumps(properties))
        return str(path)

    def log(self, text):
        with (self.directory / "commands.log").open("a") as log:
            print(time.strftime("%T"), text, file=log)

    def run_shell(self, command):
        """Run a command line as an operator would paste it."""
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        self.log(f"$ {command}")
        result = subprocess.run(
            ["sh", "-c", command],
            env=os.environ | {"PATH": path},
            capture_output=True,
            text=True,
            timeout=_COMMAND_TIMEOUT_S,
            check=False,
        )
        self.log(f"exit code {result.returncode}\n{result.stdout}{result.stderr}")
        return result

    def run_at_brokers(self, tool, arguments):
        connection = shlex.join(["--bootstrap-server", self.brokers, *self.broker_credentials])
        return self.run_shell(f"{tool} {connection} {arguments}")

    def run_at_controllers(self, tool, arguments):
        connection = shlex.join(["--bootstrap-controller", self.controllers, *self.mappings])
        return self.run_shell(f"{tool} {connection} {arguments}")

    def run_features(self, arguments):
        return self.run_at_brokers("kafka-features", arguments)

    def alter_configs(self, entity, configs):
        result = self.run_at_brokers("kafka-configs", f"--alter {entity} --add-config {configs}")
        assert result.returncode == 0, result.stderr
