"""Copies a topic with confluent-kafka. Arguments: BOOTSTRAP_SERVER INPUT OUTPUT GROUP commit-first|commit-last.

A crash between the commit and the writes loses records if the commit comes first, and duplicates them if it comes last.
"""

import sys

from confluent_input import create_consumer, list_next_offsets, read_batches
from confluent_kafka import KafkaError, KafkaException, Message, Producer

bootstrap_server, input_topic, output_topic, group, order = sys.argv[1:]
consumer = create_consumer(bootstrap_server, group)
producer = Producer({"bootstrap.servers": bootstrap_server, "enable.idempotence": True})


def check_delivery(error: KafkaError | None, _message: Message) -> None:
    if error is not None:
        raise KafkaException(error)


def write(batch: list[Message]) -> None:
    for message in batch:
        producer.produce(output_topic, key=message.key(), value=message.value(), on_delivery=check_delivery)
    producer.flush()


def commit(batch: list[Message]) -> None:
    for partition in consumer.commit(offsets=list_next_offsets(batch), asynchronous=False):
        if partition.error is not None:
            raise KafkaException(partition.error)


STEPS = {"commit-first": (commit, write), "commit-last": (write, commit)}

try:
    for batch in read_batches(consumer, input_topic):
        for step in STEPS[order]:
            step(batch)
finally:
    consumer.close()
