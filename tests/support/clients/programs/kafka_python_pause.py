"""Copies orders to invoices with kafka-python, and pauses its partitions while it works on a batch.

Its argument is the address of a broker. With kafka-python 2.1.1, a poll during the pause discards the records that the
consumer has fetched but not yet returned, and the next Fetch starts after them.
"""

import signal
import sys
from contextlib import closing

from kafka import KafkaConsumer, KafkaProducer
from kafka.structs import OffsetAndMetadata

(servers,) = sys.argv[1:]
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
producer = KafkaProducer(bootstrap_servers=servers, acks="all")
consumer = KafkaConsumer(
    "orders", bootstrap_servers=servers, group_id="billing", auto_offset_reset="earliest", enable_auto_commit=False
)
with closing(consumer):
    while True:
        batches = consumer.poll(timeout_ms=100)
        if not batches:
            continue
        consumer.pause(*consumer.assignment())
        writes = [producer.send("invoices", order.value, order.key) for orders in batches.values() for order in orders]
        # This poll returns no records. It keeps the consumer in its group during a long batch.
        consumer.poll(timeout_ms=100)
        for write in writes:
            write.get()
        consumer.commit(
            {partition: OffsetAndMetadata(orders[-1].offset + 1, "", -1) for partition, orders in batches.items()}
        )
        consumer.resume(*consumer.paused())
