"""A synchronous send on confluent-kafka."""

from confluent_kafka import KafkaException, Producer


def send(producer, topic, value, key=None, **fields):
    """Write one record in a request of its own, and return its error or ``None``."""
    errors = []
    try:
        producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error), **fields)
    except KafkaException as exception:
        # After TOPIC_AUTHORIZATION_FAILED, the client itself rejects further records for that topic.
        return exception.args[0]
    producer.flush()
    return errors[0]


def send_or_raise(producer, topic, value, key=None, **fields):
    if error := send(producer, topic, value, key, **fields):
        raise KafkaException(error)


def raise_error(error, _record):
    """Raise the error of a delivery report, if it has one."""
    if error:
        raise KafkaException(error)


def create_producer(servers, entries=()):
    """Return a producer. ``entries`` are further settings, each as NAME=VALUE."""
    settings = dict(entry.split("=") for entry in entries)
    # With the default strategy, librdkafka 2.16 can hang after a lost connection; see docs/dev/upstream-defects.md.
    return Producer({"bootstrap.servers": servers, "metadata.recovery.strategy": "none", **settings})
