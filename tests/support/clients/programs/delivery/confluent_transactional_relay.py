"""Copies a topic exactly once with confluent-kafka. Arguments: BOOTSTRAP_SERVER INPUT OUTPUT GROUP [NAME=VALUE ...].

The further arguments are the consumer's settings.
"""

import sys
from collections.abc import Callable

from confluent_input import create_consumer, list_next_offsets, read_batches
from confluent_kafka import OFFSET_BEGINNING, KafkaException, Message, Producer

bootstrap_server, input_topic, output_topic, group, *entries = sys.argv[1:]
consumer = create_consumer(bootstrap_server, group, entries)
producer = Producer({"bootstrap.servers": bootstrap_server, "transactional.id": group})


def call_with_retries(call: Callable[..., None], *arguments: object) -> None:
    while True:
        try:
            return call(*arguments)
        except KafkaException as exception:
            if not exception.args[0].retriable():
                raise


def copy_in_transaction(batch: list[Message]) -> None:
    producer.begin_transaction()
    for message in batch:
        producer.produce(output_topic, key=message.key(), value=message.value())
    offsets = list_next_offsets(batch)
    call_with_retries(producer.send_offsets_to_transaction, offsets, consumer.consumer_group_metadata())
    call_with_retries(producer.commit_transaction)


def rewind_to_committed_offsets() -> None:
    for partition in consumer.committed(consumer.assignment()):
        if partition.offset < 0:
            partition.offset = OFFSET_BEGINNING
        consumer.seek(partition)


try:
    # This comes first, because it ends the open transaction of an earlier run, which blocks reading the offsets.
    call_with_retries(producer.init_transactions)
    for batch in read_batches(consumer, input_topic):
        try:
            copy_in_transaction(batch)
        except KafkaException as exception:
            if not exception.args[0].txn_requires_abort():
                raise
            call_with_retries(producer.abort_transaction)
            rewind_to_committed_offsets()
finally:
    consumer.close()
