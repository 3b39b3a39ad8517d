"""Writes each order to two topics in the same request, and checks the results of only one."""

import sys

from kafka import KafkaConsumer, KafkaProducer

(servers,) = sys.argv[1:]
producer = KafkaProducer(bootstrap_servers=servers, linger_ms=5000)
consumer = KafkaConsumer(
    "orders", bootstrap_servers=servers, group_id="billing", auto_offset_reset="earliest", enable_auto_commit=False
)
while True:
    if orders := [order for records in consumer.poll(500).values() for order in records]:
        invoices = [producer.send("invoices", order.value, order.key) for order in orders]
        for order in orders:
            producer.send("audit", order.value, order.key)
        producer.flush()
        for invoice in invoices:
            invoice.get()
        consumer.commit()
