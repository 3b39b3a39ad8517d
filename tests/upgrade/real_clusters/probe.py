"""Reads the state of a real cluster from its controllers, without the planner, and waits for it to change."""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import replace

import trio

from kafkaproto.client import Address, ClientError, Connection
from kafkaproto.client.connect import open_connection, open_stream
from kafkaproto.client.quorum_info import read_quorum
from kafkaproto.client.remote_log import read_cluster
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL

from .node import BROKER, CONTROLLER, FETCH_TIMEOUT_MS, VOTERS
from .polling import eventually

_REQUEST_TIMEOUT_S = 10


class Probe:
    """A client of a cluster's running controllers."""

    def __init__(self, cluster):
        self._cluster = cluster

    def read_metadata(self):
        """Read the cluster's metadata and quorum from the running controllers."""
        config = replace(self._cluster.controller_config, connect_to=self._cluster.network.connect_to)
        return read_cluster(self._cluster.controller_addresses, config=config)

    def _call(self, node, action):
        """Await ``action(connection, deadline)`` on a new connection to the node's controller listener."""
        address = Address(node.host, node.port)
        config = self._cluster.controller_config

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
        for node in self._cluster.list_running(CONTROLLER):
            with suppress(ClientError):
                return self._call(node, read_quorum)
        return None

    def find_leader_id(self):
        return eventually(self.find_quorum, "there is a leader").leader_id

    def find_follower_id(self):
        """Return the lowest id of a running controller above the leader's, or else the lowest of all."""
        leader_id = self.find_leader_id()
        controller_ids = [node.node_id for node in self._cluster.list_running(CONTROLLER)]
        higher_ids = [node_id for node_id in controller_ids if node_id > leader_id]
        return min(higher_ids or controller_ids)

    def send_to_leader(self, request, response_type):
        leader = self._cluster.nodes[self.find_leader_id()]
        return self._call(leader, lambda connection, deadline: connection.request(request, response_type, deadline))

    def read_level(self, feature):
        """Read a feature's finalized level."""
        image = self.read_metadata().loaded.image
        return image.quorum.kraft_version if feature == "kraft.version" else image.features.get(feature, 0)

    def read_partitions(self):
        """The only partition of each topic."""
        topics = self.read_metadata().loaded.image.topics
        return {name: topics.partitions(topic_id)[0] for topic_id, name in topics.items()}

    def wait_until_registered(self):
        """Wait until all running controllers have registered, unless metadata.version is too old for that."""

        def has_registered():
            image = self.read_metadata().loaded.image
            level = image.features.metadata_version
            if level and level < CONTROLLER_REGISTRATION_LEVEL:
                return True
            return all(node.node_id in image.registrations for node in self._cluster.list_running(CONTROLLER))

        eventually(has_registered, "the controllers have registered")

    def wait_until_down(self, *node_ids):
        """Wait until the leader sees these nodes as down, and has fenced the brokers among them."""

        def is_down():
            metadata = self.read_metadata()
            brokers = metadata.loaded.image.brokers
            unfenced = [node_id for node_id in node_ids if node_id in brokers and not brokers[node_id].fenced]
            return not unfenced and not any(map(metadata.runs, node_ids))

        eventually(is_down, f"the leader sees nodes {node_ids} as down")

    def wait_until_in_sync(self):
        def is_in_sync():
            brokers = {node.node_id for node in self._cluster.list_running(BROKER)}
            partitions = self.read_partitions().values()
            return all(brokers & set(partition.replicas) <= set(partition.isr) for partition in partitions)

        eventually(is_in_sync, "all running replicas are in sync")

    def wait_until_caught_up(self):
        """Wait until each running node has replicated what is committed now."""
        committed = eventually(self.find_quorum, "there is a leader").high_watermark
        running = {node.node_id for node in self._cluster.nodes.values() if node.alive}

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

        has_several_static_voters = "," in self._cluster.settings.get(VOTERS, "")
        if has_several_static_voters:
            eventually(is_settled, "the leader is stable")
