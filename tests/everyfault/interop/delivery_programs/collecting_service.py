"""Collects orders for a second, writes them, and then commits. It skips the records that it cannot decode."""

import argparse
import json
import time
import urllib.request

from confluent_kafka import TopicPartition
from reading import create_consumer
from sending import create_producer, raise_error
from serving import POLL_S, handle_sigterm, stopping

COLLECTION_S = 1.0

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("servers")
parser.add_argument("--url", help="post each batch there, instead of writing it to the topic invoices")
parser.add_argument("--commit-skipped", action="store_true", help="commit a skipped record at once, which is a mistake")
options = parser.parse_args()
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
orders = []
offsets = {}


def collect(record):
    offsets[record.partition()] = record.offset() + 1
    try:
        order = json.loads(record.value())
    except (TypeError, ValueError):
        if options.commit_skipped:
            consumer.commit(record, asynchronous=False)
        return
    orders.append(order)
    if not options.url:
        producer.produce("invoices", record.value(), record.key(), on_delivery=raise_error)


def flush(*_):
    if not options.url:
        producer.flush()
    elif orders:
        opener.open(options.url, json.dumps(orders).encode(), timeout=30).close()
    if offsets:
        consumer.commit(offsets=[TopicPartition("orders", *entry) for entry in offsets.items()], asynchronous=False)
    orders.clear()
    offsets.clear()


handle_sigterm()
producer = None if options.url else create_producer(options.servers)
consumer = create_consumer(options.servers, "billing", ["enable.partition.eof=false"])
consumer.subscribe(["orders"], on_revoke=flush)
while not stopping.is_set():
    deadline = time.monotonic() + COLLECTION_S
    while time.monotonic() < deadline:
        record = consumer.poll(POLL_S)
        if record is not None and not record.error():
            if not offsets:
                deadline = time.monotonic() + COLLECTION_S
            collect(record)
    flush()
consumer.close()
