"""Writes an invoice for each order, with kafka-python, and commits after each order.

With --name-offset, a commit names the offset behind that order. Otherwise a commit names no offsets.
"""

import signal
import sys
from contextlib import closing
from threading import Event

from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata

names_offset = "--name-offset" in sys.argv
stopping = Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())
producer = KafkaProducer(bootstrap_servers="localhost:9092", acks="all")
consumer = KafkaConsumer(
    "orders",
    bootstrap_servers="localhost:9092",
    group_id="billing",
    auto_offset_reset="earliest",
    enable_auto_commit=False,
)
with closing(consumer):
    while not stopping.is_set():
        for partition, orders in consumer.poll(timeout_ms=1000).items():
            for order in orders:
                producer.send("invoices", key=order.key, value=order.value).get()
                consumer.commit({partition: OffsetAndMetadata(order.offset + 1, "", -1)} if names_offset else None)
