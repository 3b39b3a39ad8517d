"""Defines, starts and stops the nodes of a real cluster on loopback addresses."""

from __future__ import annotations

import shutil
import time
import uuid
from contextlib import ExitStack

from javaproperties import dumps

from kafkaproto.client import ClientConfig
from kafkaproto.messages import ControllerRegistrationRequest, ControllerRegistrationResponse
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import registered_features
from tests.support.real_kafka.nodes import random_uuid

from .network import Network
from .node import BOOTSTRAP_SERVERS, BROKER, CONTROLLER, VOTERS, Node
from .polling import eventually
from .probe import Probe
from .shell import Shell
from .topics import Topics


class Cluster(ExitStack):
    """A set of real nodes, which are killed on exit.

    Its ``probe`` reads its state, its ``shell`` runs tools against it, and its ``topics`` hold the test's records.
    """

    def __init__(self, directory):
        super().__init__()
        self.directory = directory
        self.network = self.enter_context(Network())
        self.nodes = {}
        self.topics = Topics(self)
        self.probe = Probe(self)
        self.shell = Shell(self)
        self.listener = "CONTROLLER"
        """The name of the controller listener."""
        self.settings = {}
        """The server properties that every new node gets."""
        self.controller_config = ClientConfig()
        """The client config for the test's own requests to controllers."""
        self.broker_credentials = []
        """Options for the test's own commands at brokers."""
        self.planner_credentials = []
        """Options for each command of the planner."""
        self.plan_options = []
        """Options for the first report and plan, and for applying that plan."""

    def add(self, node_id, release, roles, settings=()):
        """Define a node without starting it."""
        node = self.nodes[node_id] = Node(self.directory, self.network, node_id, release, roles, self.listener)
        node.settings |= self.settings | dict(settings)
        if roles != BROKER and BOOTSTRAP_SERVERS in self.settings:
            node.storage_options = ["--no-initial-controllers"]
        self.callback(node.kill)
        return node

    def define(self, release, roles, *, dynamic=False, metadata_version=None, settings=None):
        """Define the initial nodes, and return them. All controllers among them are voters.

        Args:
            release: The Kafka release of all nodes.
            roles: The process.roles by node id.
            dynamic: Whether the quorum is dynamic.
            metadata_version: The version to format with, by default the latest of the release.
            settings: Additional server properties by node id.
        """
        settings = settings or {}
        nodes = [self.add(node_id, release, role, settings.get(node_id, ())) for node_id, role in roles.items()]
        voters = [node for node in nodes if node.roles != BROKER]
        if dynamic:
            self.settings[BOOTSTRAP_SERVERS] = ",".join(node.endpoint for node in voters)
        else:
            self.settings[VOTERS] = ",".join(node.voter for node in voters)
        initial_controllers = ",".join(f"{node.voter}:{random_uuid()}" for node in voters)
        for node in nodes:
            node.settings = self.settings | node.settings
            if metadata_version:
                node.storage_options += ["--release-version", metadata_version]
            if dynamic and node in voters:
                node.storage_options += ["--initial-controllers", initial_controllers]
        return nodes

    def boot(self, release, roles, *, absent=(), **options):
        """`define` the nodes, and start all but the ``absent`` ones."""
        self.define(release, roles, **options)
        for node_id in absent:
            del self.nodes[node_id]
        self.start_all()

    def start_all(self):
        """Start all nodes, and wait until the controllers have registered.

        Dedicated brokers start after a dynamic quorum of several controllers has committed. Otherwise a lost first
        leadership can leave one without the voters, as docs/dev/upstream-defects.md describes.
        """
        nodes = list(self.nodes.values())
        brokers = [node for node in nodes if node.roles == BROKER]
        controller_count = len(nodes) - len(brokers)
        late_nodes = brokers if BOOTSTRAP_SERVERS in self.settings and controller_count > 1 else []
        self.start(*(node for node in nodes if node not in late_nodes))
        self.probe.wait_until_registered()
        self.start(*late_nodes)

    def launch(self, *nodes):
        """Start the processes of these nodes, and return at once."""
        for node in nodes:
            node.prepare()
        for node in nodes:
            self.log(f"start node {node.node_id} with {node.release}")
            node.launch()

    def start(self, *nodes):
        """Launch all these nodes before waiting for any, since a voter may need the others to become ready."""
        self.launch(*nodes)
        for node in nodes:
            node.wait_until_ready()

    def restart(self, node_id, release=None, changes=()):
        """Restart a node, optionally with another release or with changed server properties."""
        node = self.nodes[node_id]
        node.stop()
        node.change(release, changes)
        self.start(node)

    def destroy(self, node_id):
        """Kill a node, and remove it from ``nodes``."""
        self.nodes.pop(node_id).kill()

    def replace_disk(self, node_id):
        """Start a stopped node on a newly formatted directory."""
        node = self.nodes[node_id]
        shutil.rmtree(node.data_folder)
        if "--initial-controllers" in node.storage_options:
            position = node.storage_options.index("--initial-controllers")
            option_and_value = slice(position, position + 2)
            node.storage_options[option_and_value] = ["--no-initial-controllers"]
        self.start(node)

    def list_running(self, role):
        return [node for node in self.nodes.values() if node.alive and role in node.roles]

    @property
    def controller_addresses(self):
        return ",".join(node.bootstrap for node in self.list_running(CONTROLLER))

    @property
    def broker_addresses(self):
        return ",".join(node.broker_address for node in self.list_running(BROKER))

    @property
    def connect_to_options(self):
        """The options by which a command reaches the nodes' host names."""
        return [f"--connect-to={advertised}={local}" for advertised, local in self.network.connect_to.items()]

    def add_stale_registration(self, controller_id, release):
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

        def try_to_register():
            response = self.probe.send_to_leader(request, ControllerRegistrationResponse)
            return response.error_code == ErrorCode.NONE

        eventually(try_to_register, f"controller {controller_id} is registered")

    def write_client_properties(self, name, properties):
        """Write a properties file, and return its path. The name tests that commands quote it for the shell."""
        path = self.directory / f"{name}'s client.properties"
        path.write_text(dumps(properties))
        return str(path)

    def log(self, text):
        with (self.directory / "commands.log").open("a") as log:
            print(time.strftime("%T"), text, file=log)
