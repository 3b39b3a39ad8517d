"""Writes an invoice for each order, with kafka-python, and commits after each poll. --listener logs rebalances."""

import signal
import sys
from contextlib import closing

from kafka import ConsumerRebalanceListener, KafkaConsumer, KafkaProducer, TopicPartition


class AssignmentLogger(ConsumerRebalanceListener):
    def on_partitions_revoked(self, revoked: set[TopicPartition]) -> None:
        print("revoked", revoked)

    def on_partitions_assigned(self, assigned: set[TopicPartition]) -> None:
        print("assigned", assigned)


signal.signal(signal.SIGTERM, lambda *_: sys.exit())
producer = KafkaProducer(bootstrap_servers="localhost:9092", acks="all")
consumer = KafkaConsumer(
    bootstrap_servers="localhost:9092",
    group_id="billing",
    auto_offset_reset="earliest",
    enable_auto_commit=False,
)
consumer.subscribe(["orders"], listener=AssignmentLogger() if "--listener" in sys.argv else None)
with closing(consumer):
    while True:
        batches = consumer.poll(timeout_ms=1000)
        for orders in batches.values():
            for order in orders:
                producer.send("invoices", key=order.key, value=order.value).get()
        if batches:
            consumer.commit()
