"""Copies each order to ``audit`` and commits it. A slow thread then writes its invoice, from a queue in memory."""

import queue
import sys
import threading
import time

from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import read_until_stopped

WORK_S = 1.5

(servers,) = sys.argv[1:]
orders = queue.Queue()


def write_invoices():
    invoice_producer = create_producer(servers)
    while order := orders.get():
        time.sleep(WORK_S)
        send_or_raise(invoice_producer, "invoices", order.value(), order.key())


threading.Thread(target=write_invoices, daemon=True).start()
consumer = create_consumer(servers, "billing")
producer = create_producer(servers)
for record in read_until_stopped(consumer, "orders"):
    send_or_raise(producer, "audit", record.value(), record.key())
    consumer.commit(record, asynchronous=False)
    orders.put(record)
