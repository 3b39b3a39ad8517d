"""Reads 20 orders, and pauses halfway through their invoices. SIGTERM ends it at once, so an early stop shows."""

import argparse
import itertools
import signal
import time

from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import read_until_stopped

BATCH_SIZE = 20

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("servers")
parser.add_argument("--pause", type=float, required=True, metavar="SECONDS")
parser.add_argument("--commit", choices=["first", "last"], required=True)
options = parser.parse_args()

consumer = create_consumer(options.servers, "billing")
producer = create_producer(options.servers)
batch = list(itertools.islice(read_until_stopped(consumer, "orders"), BATCH_SIZE))
if options.commit == "first":
    consumer.commit(asynchronous=False)
for index, record in enumerate(batch):
    if index == BATCH_SIZE // 2:
        time.sleep(options.pause)
    send_or_raise(producer, "invoices", record.value(), record.key())
if options.commit == "last":
    consumer.commit(asynchronous=False)
signal.pause()
