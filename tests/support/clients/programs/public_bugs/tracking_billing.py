"""Replaces each order by an invoice, and pauses while 1,000 orders are unsettled.

Auto-commit covers only the settled orders. With --settle-dropped, an order is settled when the service drops it in
favour of its invoice.
"""

import signal
import sys
from contextlib import closing

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

MAX_UNSETTLED = 1000


def check_delivery(error: KafkaError | None, _record: Message) -> None:
    if error:
        raise KafkaException(error)


settles_dropped = "--settle-dropped" in sys.argv
cluster = {"bootstrap.servers": "localhost:9092"}
producer = Producer(cluster)
consumer = Consumer(
    {**cluster, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.offset.store": False}
)
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
consumer.subscribe(["orders"])
unsettled_count = 0
with closing(consumer):
    while True:
        if unsettled_count >= MAX_UNSETTLED:
            consumer.pause(consumer.assignment())
        order = consumer.poll(1)
        if order is None or order.error():
            continue
        unsettled_count += 1
        producer.produce("invoices", order.value(), order.key(), on_delivery=check_delivery)
        producer.flush()
        if settles_dropped:
            consumer.store_offsets(order)
            unsettled_count -= 1
