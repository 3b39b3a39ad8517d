"""A cluster's topics, through librdkafka. Each has one partition."""

from __future__ import annotations

import time

import confluent_kafka
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from .node import BROKER
from .polling import TIMEOUT_S, eventually

_INITIAL_RECORD_COUNT = 20
_QUICK_RECOVERY = {
    "reconnect.backoff.max.ms": 500,
    "retry.backoff.max.ms": 300,
    "topic.metadata.refresh.interval.ms": 1000,
}


def _list_broker_ids(admin):
    try:
        return admin.list_topics(timeout=TIMEOUT_S).brokers.keys()
    except confluent_kafka.KafkaException as error:
        # librdkafka rejects a response that has no broker yet.
        if error.args[0].code() != confluent_kafka.KafkaError._PARTIAL:
            raise
        return set()


def _try_to_create(admin, topic):
    """Request a topic, and return whether it now exists.

    librdkafka fails a request to a broker that its next metadata omits, as that of a new cluster may.
    """
    try:
        admin.create_topics([topic])[topic.topic].result()
    except confluent_kafka.KafkaException as failure:
        error_name = failure.args[0].name()
        if error_name == "_DESTROY_BROKER":
            return False
        if error_name != "TOPIC_ALREADY_EXISTS":
            raise
    return True


class Topics:
    """Creates and reads topics, and tracks the records that they must keep."""

    def __init__(self, cluster):
        self._cluster = cluster
        self.acknowledged = {}
        """The set of acknowledged record values, by topic."""
        self.security = {}
        """The security properties for librdkafka."""

    def __iter__(self):
        return iter(self.acknowledged)

    def __len__(self):
        return len(self.acknowledged)

    def make_client_config(self):
        brokers = [node.broker_address for node in self._cluster.nodes.values() if BROKER in node.roles]
        return {"bootstrap.servers": ",".join(brokers), "log_level": 0, **_QUICK_RECOVERY, **self.security}

    def make_admin(self):
        return AdminClient(self.make_client_config() | {"bootstrap.servers": self._cluster.broker_addresses})

    def create_empty(self, name, config=(), replicas=None):
        """Create a topic on these brokers, or on all. Its records are not tracked."""
        assert name not in self.acknowledged, "a retried creation would take the existing topic for its own"
        replicas = replicas or [node.node_id for node in self._cluster.list_running(BROKER)]
        admin = self.make_admin()
        eventually(lambda: _list_broker_ids(admin) >= set(replicas), "they are unfenced")
        topic = NewTopic(name, num_partitions=1, replica_assignment=[replicas], config=dict(config))
        eventually(lambda: _try_to_create(admin, topic), f"topic {name} exists")

    def create(self, name, config=(), replicas=None):
        """Create a topic on these brokers, or on all, and produce some records."""
        self.create_empty(name, config, replicas)
        producer = confluent_kafka.Producer(self.make_client_config())
        values = [f"record {number}".encode() for number in range(_INITIAL_RECORD_COUNT)]
        errors = []
        for value in values:
            producer.produce(name, value, on_delivery=lambda error, _: errors.append(error))
        producer.flush(TIMEOUT_S)
        assert errors == [None] * len(values)
        self.acknowledged[name] = set(values)

    def delete(self, name):
        admin = self.make_admin()
        admin.delete_topics([name])[name].result()
        del self.acknowledged[name]

    def read_config(self, topic, name):
        """The value that each running broker applies, by id."""
        admin = self.make_admin()
        values = {}
        for node in self._cluster.list_running(BROKER):
            (future,) = admin.describe_configs([ConfigResource("topic", topic)], broker=node.node_id).values()
            values[node.node_id] = future.result()[name].value
        return values

    def find_lost_records(self):
        """The acknowledged values that cannot be read, by topic."""
        missing = {topic: set(values) for topic, values in self.acknowledged.items()}
        consumer = confluent_kafka.Consumer({**self.make_client_config(), "group.id": "g", "enable.auto.commit": False})
        deadline = time.monotonic() + TIMEOUT_S
        try:
            consumer.assign([confluent_kafka.TopicPartition(topic, partition=0, offset=0) for topic in missing])
            while any(missing.values()) and time.monotonic() < deadline:
                batch = consumer.consume(num_messages=10_000, timeout=0.2)
                records = [message for message in batch if message.error() is None]
                for record in records:
                    missing[record.topic()].discard(record.value())
        finally:
            consumer.close()
        return {topic: sorted(values) for topic, values in missing.items() if values}
