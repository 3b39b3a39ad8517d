"""Copies orders to invoices, and appends each to a file that stands for a mail API."""

import sys
from pathlib import Path

from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import handle_sigterm, read_until_stopped

servers, mails = sys.argv[1:]
handle_sigterm()
producer = create_producer(servers)
consumer = create_consumer(servers, "billing")
for order in read_until_stopped(consumer, "orders"):
    if (order.value() or b"").startswith(b"{"):
        send_or_raise(producer, "invoices", order.value(), order.key())
        with Path(mails).open("ab") as file:
            file.write(order.value() + b"\n")
    consumer.commit(order, asynchronous=False)
consumer.close()
