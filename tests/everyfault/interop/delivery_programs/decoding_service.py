"""Decodes orders, writes their invoices, and then commits them. No option makes it lose an order."""

import argparse
import socket
import sys

from confluent_kafka import TopicPartition
from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import POLL_S, handle_sigterm, read_until_stopped, stopping

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("servers")
parser.add_argument("--no-reset", action="store_true", help="exit if a committed offset is out of range")
parser.add_argument("--invalid", choices=["skip", "exit", "retry"], default="skip", help="at an undecodable record")
parser.add_argument("--batch-size", type=int, default=1, help="it waits for that many orders, without a timer")
parser.add_argument("--suffix", choices=["offset", "end-offset"], help="adds that number to each invoice")
parser.add_argument("--port", type=int, default=0, help="it listens there, as for health checks")
options = parser.parse_args()


def decode(record):
    """Return the order, or ``None`` to skip it."""
    while True:
        try:
            return record.value().decode()
        except (AttributeError, UnicodeDecodeError) as error:
            if options.invalid == "skip":
                return None
            if options.invalid == "exit" or stopping.wait(POLL_S):
                sys.exit(f"invalid order: {error}")


def format_invoice(order, record):
    if options.suffix == "offset":
        return f"invoice for {order} at {record.offset()}"
    if options.suffix == "end-offset":
        _, end = consumer.get_watermark_offsets(TopicPartition(record.topic(), record.partition()))
        return f"invoice for {order} of {end}"
    return f"invoice for {order}"


def commit_initial_offsets():
    """Commit offset 0 where the group has none, since the client would fail there too."""
    indexes = consumer.list_topics("orders").topics["orders"].partitions
    for committed in consumer.committed([TopicPartition("orders", index) for index in indexes]):
        if committed.offset < 0:
            consumer.commit(offsets=[TopicPartition("orders", committed.partition, 0)], asynchronous=False)


handle_sigterm()
with socket.create_server(("127.0.0.1", options.port)):
    consumer = create_consumer(options.servers, "billing", ["auto.offset.reset=error"] if options.no_reset else [])
    if options.no_reset:
        commit_initial_offsets()
    producer = create_producer(options.servers)
    invoices = []
    for record in read_until_stopped(consumer, "orders"):
        if (order := decode(record)) is not None:
            invoices.append((record.key(), format_invoice(order, record)))
        if len(invoices) == options.batch_size:
            for key, invoice in invoices:
                send_or_raise(producer, "invoices", invoice, key)
            invoices.clear()
            consumer.commit(asynchronous=False)
    consumer.close()
