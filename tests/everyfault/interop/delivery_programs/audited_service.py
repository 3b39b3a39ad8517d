"""Reads orders in JSON, and has the mistake that its mode names.

Arguments: BOOTSTRAP_SERVER MODE. Each invoice has the time.

- ``correct`` writes an audit record and an invoice, and then commits. It writes an invalid order to ``errors``.
- ``commit-first`` commits between the audit record and the invoice.
- ``fail-batch`` gives all orders of a poll the status ``failed`` if one of them is invalid.
- ``stall`` never polls again after its first idle second.
- ``log`` only prints that it has received an order.
"""

import json
import sys
import time

from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import POLL_S, handle_sigterm, stopping

STALL_AFTER_S = 1

servers, mode = sys.argv[1:]


def decode(record):
    try:
        return json.loads(record.value())["order"]
    except (TypeError, ValueError):
        return None


def process(records):
    orders = list(map(decode, records))
    status = "failed" if mode == "fail-batch" and None in orders else "invoiced"
    for record, order in zip(records, orders, strict=True):
        if order is None:
            send_or_raise(producer, "errors", record.value(), record.key())
        elif mode == "log":
            print("received", order, flush=True)
        else:
            send_or_raise(producer, "audit", f"received {order}", None)
            if mode == "commit-first":
                consumer.commit(record, asynchronous=False)
            send_or_raise(producer, "invoices", json.dumps({"order": order, "status": status, "at": time.time()}), None)
    if mode != "commit-first":
        consumer.commit(asynchronous=False)


handle_sigterm()
consumer = create_consumer(servers, "billing", ["enable.partition.eof=false"])
consumer.subscribe(["orders"])
producer = create_producer(servers)
last_work_time = None
while not stopping.is_set():
    if batch := [record for record in consumer.consume(100, POLL_S) if not record.error()]:
        process(batch)
        last_work_time = time.monotonic()
    elif mode == "stall" and last_work_time and time.monotonic() - last_work_time > STALL_AFTER_S:
        stopping.wait()
consumer.close()
