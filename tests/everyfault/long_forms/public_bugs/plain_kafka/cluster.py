"""A cluster of plain Kafka nodes, and what an administrator does to that cluster."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager

from confluent_kafka import ElectionType, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

from mockcontroller.real_kafka.quorum_member import OF_ONE_BROKER
from tests.support.real_kafka.nodes import RealBroker, RealCombined, RealController, RealNode, wait_until
from tests.support.releases import NEWEST

FIRST_NODE_ID = 1
_BROKER_PORT = 9092
CLIENT_CONFIG = {"bootstrap.servers": f"127.0.0.1:{_BROKER_PORT}", "log_level": 0}
_PROPERTIES = {
    **OF_ONE_BROKER,
    "offsets.topic.num.partitions": "1",
    "log.cleaner.backoff.ms": "1000",
    "auto.leader.rebalance.enable": "false",
    # The clients of an earlier cluster may still ask for their topics.
    "auto.create.topics.enable": "false",
}
_TIMEOUT_SECONDS = 30


class _FirstNode(RealCombined):
    """A combined node at the port that the services have in their source."""

    def configure(self) -> None:
        self.broker_port = _BROKER_PORT
        RealController.configure(self)


class Cluster:
    """One combined node, to which a trigger can add a broker. The nodes run until `resources` is closed."""

    def __init__(self, resources: ExitStack) -> None:
        self._resources = resources
        self._first_node = resources.enter_context(_FirstNode(NEWEST, FIRST_NODE_ID, properties=_PROPERTIES))
        self._admin = AdminClient(CLIENT_CONFIG)
        # The groups stay on the first node, so that a failure of another broker causes no rebalance.
        self.create_topic("__consumer_offsets")

    def add_broker(self) -> RealBroker:
        """Start a second broker."""
        properties = {**_PROPERTIES, "controlled.shutdown.enable": "true"}
        return self._resources.enter_context(RealBroker(self._first_node, FIRST_NODE_ID + 1, properties=properties))

    def restart_first_node(self) -> None:
        """Stop the combined node with SIGTERM, and start the node again."""
        self._first_node.stop()
        self._first_node.restart()

    def create_topic(
        self,
        name: str,
        partition_count: int = 1,
        replicas: Sequence[int] = (FIRST_NODE_ID,),
        configs: Mapping[str, str] | None = None,
    ) -> None:
        """Create a topic whose partitions all have the same replicas."""
        self.create_assigned_topic(name, [list(replicas)] * partition_count, configs)

    def create_assigned_topic(
        self, name: str, assignment: list[list[int]], configs: Mapping[str, str] | None = None
    ) -> None:
        """Create a topic with these replicas for each partition."""
        topic = NewTopic(name, len(assignment), replica_assignment=assignment, config=dict(configs or {}))
        self._admin.create_topics([topic])[name].result()

    def set_topic_config(self, topic: str, name: str, value: object) -> None:
        """Change a config of a topic."""
        entry = ConfigEntry(name, str(value), incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource("topic", topic, incremental_configs=[entry])
        self._admin.incremental_alter_configs([resource])[resource].result()

    def wait_for_leader(self, topic: str, leader_id: int) -> None:
        """Wait until the first partition of a topic has that leader, and all its replicas are in sync."""

        def has_leader() -> bool:
            partition = self._admin.list_topics(topic, _TIMEOUT_SECONDS).topics[topic].partitions.get(0)
            return bool(partition) and partition.leader == leader_id and len(partition.isrs) == len(partition.replicas)

        wait_until(has_leader, f"broker {leader_id} leads {topic}")

    def send_requests_to_first_node(self) -> None:
        """Let the next admin request go to the first node. Each Metadata response names a random broker for those."""
        wait_until(
            lambda: self._admin.list_topics(timeout=_TIMEOUT_SECONDS).controller_id == FIRST_NODE_ID,
            "a Metadata response names the first node",
        )

    def elect_preferred_leader(self, topic: str) -> None:
        """Elect the preferred leader of a topic's first partition."""
        (error,) = self._admin.elect_leaders(ElectionType.PREFERRED, [TopicPartition(topic, 0)]).result().values()
        if error:
            raise KafkaException(error)


@contextmanager
def freeze(node: RealNode) -> Iterator[None]:
    """Stop a node's process during the block. Its connections stay open."""
    os.kill(node.pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(node.pid, signal.SIGCONT)
