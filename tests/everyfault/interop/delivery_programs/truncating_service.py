"""Copies orders to invoices, but writes only the first 1,000 orders of a poll, and commits them all."""

import sys
from itertools import chain, islice

from kafka import KafkaConsumer, KafkaProducer
from serving import POLL_S, handle_sigterm, stopping

(servers,) = sys.argv[1:]
LIMIT = 1000
handle_sigterm()
producer = KafkaProducer(bootstrap_servers=servers, acks="all")
consumer = KafkaConsumer(
    "orders",
    bootstrap_servers=servers,
    group_id="billing",
    auto_offset_reset="earliest",
    enable_auto_commit=False,
    max_poll_records=10_000,
)
while not stopping.is_set():
    if batches := consumer.poll(timeout_ms=POLL_S * 1000):
        orders = islice(chain(*batches.values()), LIMIT)
        for write in [producer.send("invoices", order.value, order.key) for order in orders]:
            write.get()
        consumer.commit()
consumer.close()
