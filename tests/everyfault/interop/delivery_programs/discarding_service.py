"""Copies orders to invoices, but writes and commits only the first 100 orders of a poll, and discards the rest."""

import sys

from confluent_kafka import TopicPartition
from reading import create_consumer
from sending import create_producer, raise_error
from serving import POLL_S, handle_sigterm, stopping

(servers,) = sys.argv[1:]
handle_sigterm()
producer = create_producer(servers)
consumer = create_consumer(servers, "billing")
consumer.subscribe(["orders"])
while not stopping.is_set():
    if orders := [order for order in consumer.consume(5000, 5 * POLL_S) if not order.error()][:100]:
        for order in orders:
            producer.produce("invoices", order.value(), order.key(), on_delivery=raise_error)
        producer.flush()
        ends = {order.partition(): order.offset() + 1 for order in orders}
        consumer.commit(offsets=[TopicPartition("orders", *item) for item in ends.items()], asynchronous=False)
consumer.close()
