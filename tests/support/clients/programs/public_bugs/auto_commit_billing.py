"""Writes an invoice for each order, with auto-commit. With --store-last, it stores an offset only after the write."""

import signal
import sys
from contextlib import closing

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer


def check_delivery(error: KafkaError | None, _record: Message) -> None:
    if error:
        raise KafkaException(error)


stores_last = "--store-last" in sys.argv
cluster = {"bootstrap.servers": "localhost:9092"}
producer = Producer(cluster)
consumer = Consumer(
    {**cluster, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.offset.store": not stores_last}
)
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
consumer.subscribe(["orders"])
with closing(consumer):
    while True:
        order = consumer.poll(1)
        if order is None:
            continue
        if order.error():
            print(order.error(), file=sys.stderr)
            continue
        producer.produce("invoices", order.value(), order.key(), on_delivery=check_delivery)
        producer.flush()
        if stores_last:
            consumer.store_offsets(order)
