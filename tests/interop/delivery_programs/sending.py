"""A synchronous send on confluent-kafka."""

from confluent_kafka import KafkaException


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
