"""Copies orders to priced-orders in transactions, and those to invoices. Arguments: BOOTSTRAP_SERVER PAUSE_SECONDS.

The second stage pauses at its first record. It never commits past the last transaction marker, so its lag stays 1.
"""

import sys
import threading
import time

from confluent_kafka import TopicPartition
from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import read_until_stopped

servers, pause_s = sys.argv[1:]


def price_orders():
    producer = create_producer(servers, ["transactional.id=pricing"])
    producer.init_transactions()
    consumer = create_consumer(servers, "pricing")
    for record in read_until_stopped(consumer, "orders"):
        producer.begin_transaction()
        send_or_raise(producer, "priced-orders", b"priced " + record.value(), record.key())
        offsets = [TopicPartition(record.topic(), record.partition(), record.offset() + 1)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        producer.commit_transaction()


def write_invoices():
    producer = create_producer(servers)
    consumer = create_consumer(servers, "billing")
    for index, record in enumerate(read_until_stopped(consumer, "priced-orders")):
        if index == 0:
            time.sleep(float(pause_s))
        send_or_raise(producer, "invoices", b"invoice for " + record.value(), record.key())
        consumer.commit(record, asynchronous=False)


threading.Thread(target=write_invoices, daemon=True).start()
price_orders()
