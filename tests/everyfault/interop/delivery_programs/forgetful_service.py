"""Copies each batch of orders, but never resets its counter, and so drops orders from its second batch on.

Argument: BOOTSTRAP_SERVER
"""

import sys

from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import handle_sigterm, stopping

PAUSE_S = 1
"""A batch ends after this silence, so the input of a run without faults is one batch."""

(servers,) = sys.argv[1:]
handle_sigterm()
consumer = create_consumer(servers, "billing", ["enable.partition.eof=false"])
consumer.subscribe(["orders"])
producer = create_producer(servers)
batch = []
written_count = 0
while not stopping.is_set():
    record = consumer.poll(PAUSE_S)
    if record is not None:
        batch.append(record)
    elif batch:
        for record in batch[written_count:]:
            send_or_raise(producer, "invoices", record.value(), record.key())
            written_count += 1
        consumer.commit(asynchronous=False)
        batch = []
consumer.close()
