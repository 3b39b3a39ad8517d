"""Writes an invoice for each order, and then commits the order, on kafka-python. Argument: BOOTSTRAP_SERVER."""

import sys

from kafka import KafkaConsumer, KafkaProducer

producer = KafkaProducer(bootstrap_servers=sys.argv[1], acks="all")
consumer = KafkaConsumer(
    "orders", bootstrap_servers=sys.argv[1], group_id="billing", auto_offset_reset="earliest", enable_auto_commit=False
)
while True:
    batches = consumer.poll(timeout_ms=100)
    for records in batches.values():
        for record in records:
            producer.send("invoices", b"invoice for " + record.value, record.key).get()
    if batches:
        consumer.commit()
