"""Loads a table of prices at its start, and then writes an invoice for each new order."""

import sys

from reading import create_consumer, read_records
from sending import create_producer, send_or_raise
from serving import handle_sigterm, read_until_stopped

servers = sys.argv[1]
handle_sigterm()
table = create_consumer(servers, "prices")
prices = {record.key(): record.value() for record in read_records(table, "prices")}
table.close()

consumer = create_consumer(servers, "billing", ["auto.offset.reset=latest"])
producer = create_producer(servers)
for record in read_until_stopped(consumer, "orders"):
    send_or_raise(producer, "invoices", record.value() + b" at " + prices.get(record.key(), b"no price"), record.key())
    consumer.commit(record, asynchronous=True)
consumer.close()
