"""Writes the records 1 to 20 with confluent-kafka. Arguments: BOOTSTRAP_SERVER TOPIC default|safe."""

import sys

from confluent_kafka import KafkaError, KafkaException, Message, Producer

SETTINGS = {"default": {}, "safe": {"acks": "all", "enable.idempotence": True}}


def check_delivery(error: KafkaError | None, _message: Message) -> None:
    if error is not None:
        raise KafkaException(error)


bootstrap_server, topic, settings = sys.argv[1:]
producer = Producer({"bootstrap.servers": bootstrap_server, **SETTINGS[settings]})
for number in range(1, 21):
    producer.produce(topic, key=str(number), value=str(number), on_delivery=check_delivery)
    if number % 5 == 0:
        producer.flush()
