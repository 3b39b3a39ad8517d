"""Three combined nodes on the old release, each on its own host."""

from __future__ import annotations

import re
from contextlib import contextmanager

from mockcontroller.real_kafka.process import random_uuid
from tests.upgrade.real_clusters.polling import eventually
from tests.upgrade.real_clusters.topics import Topics
from tests.upgrade.real_clusters.traffic import Traffic

from .container import boot
from .host import Host
from .network import NODE_IDS, create_network
from .workstation import Workstation


class Cluster:
    """The hosts by node id as ``nodes``, the operator's ``workstation``, and the ``topics`` with the test's records."""

    def __init__(self, image, directory, log_directory):
        create_network()
        self.workstation = Workstation(directory / "workstation", image, log_directory)
        self.nodes = {node_id: Host(node_id, self.workstation) for node_id in NODE_IDS}
        self.topics = Topics(self)
        self._containers = {
            host.name: boot(
                host.name,
                image=image,
                directory=directory / host.name,
                log_directory=log_directory / host.name,
                public_key=self.workstation.public_key,
            )
            for host in self.hosts
        }

    @property
    def hosts(self):
        return list(self.nodes.values())

    @property
    def broker_addresses(self):
        return ",".join(host.broker_address for host in self.hosts)

    def start(self):
        """Format and start the nodes, and create a topic for each to lead, with replicas on all."""
        cluster_id = random_uuid()
        for host in self.hosts:
            self._wait_for_boot(host)
            host.set_up_node(cluster_id)
        for host in self.hosts:
            host.run("systemctl enable --now kafka")
        for position, node_id in enumerate(NODE_IDS):
            replicas = [*NODE_IDS[position:], *NODE_IDS[:position]]
            self.topics.create(f"led-by-{node_id}", replicas=replicas)

    @contextmanager
    def under_load(self):
        """Run an acks=all producer. Afterwards each topic must still accept records, and have all acknowledged ones."""
        with Traffic(self.topics) as traffic:
            yield
            last_round = traffic.round
            eventually(lambda: traffic.list_written_after(last_round) == set(self.topics), "each topic is written to")
        assert self.topics.find_lost_records() == {}
        rounds = {str(number).encode() for number in range(1, traffic.round + 1)}
        acknowledged_count = sum(len(values & rounds) for values in self.topics.acknowledged.values())
        sent_count = len(rounds) * len(self.topics)
        print(f"  {acknowledged_count} of {sent_count} records were acknowledged, and all of those were read back")

    def read_metadata_version(self):
        """Return the finalized level's name, according to Kafka's own tool."""
        features = self.hosts[0].run_tool("kafka-features", f"--bootstrap-server {self.broker_addresses} describe")
        (name,) = re.findall(r"Feature: metadata\.version\s.*FinalizedVersionLevel: (\S+)", features)
        return name

    def _wait_for_boot(self, host):
        def has_booted():
            assert self._containers[host.name].poll() is None, f"{host.name} has ended, see its console.log"
            return host.succeeds("systemctl is-active multi-user.target")

        eventually(has_booted, f"{host.name} has booted")
