"""Runs confluent-kafka clients against the proxied brokers of a mock."""

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

TIMEOUT_S = 60
DELIVERED = "delivered"


def build_settings(mock, **settings):
    return {"bootstrap.servers": mock.bootstrap_server, "log_level": 0, **settings}


def create_topic(settings, name):
    admin = AdminClient(settings)
    topic = NewTopic(name, num_partitions=1, replication_factor=1)
    creations = admin.create_topics([topic], request_timeout=TIMEOUT_S)
    creations[name].result()


def produce(settings, topic, values):
    """Produce the values, and return for each one `DELIVERED` or the name of its error."""
    outcomes = []

    def record_outcome(error, _record):
        outcomes.append(DELIVERED if error is None else error.name())

    producer = Producer(settings)
    for value in values:
        producer.produce(topic, value, on_delivery=record_outcome)
    assert producer.flush(TIMEOUT_S) == 0
    return outcomes


def consume(settings, topic, count):
    consumer = Consumer({**settings, "group.id": "reader"})
    consumer.assign([TopicPartition(topic, partition=0, offset=0)])
    values = [message.value() for message in consumer.consume(count, TIMEOUT_S)]
    consumer.close()
    return values


def list_requests(mock, api):
    return [request for request in mock.received if request.api == api]
