"""Writes an invoice for each order, and then commits the order. Without options, it delivers at least once."""

import argparse
import sys
import threading
import uuid

from reading import create_consumer
from sending import create_producer, send, send_or_raise
from serving import handle_sigterm, read_until_stopped, stopping

HEARTBEAT_INTERVAL_S = 0.5

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("servers")
parser.add_argument("--consumer", action="append", default=[], metavar="NAME=VALUE")
parser.add_argument("--producer", action="append", default=[], metavar="NAME=VALUE")
parser.add_argument("--route", action="append", default=["orders=invoices"], metavar="SOURCE=TARGET")
parser.add_argument("--commit", choices=["first", "last", "never"], default="last")
parser.add_argument("--random-group", action="store_true")
parser.add_argument("--stall", action="store_true", help="stay alive after a failed write, and do nothing")
parser.add_argument("--skip", action="store_true", help="go on after a failed write, without its commit")
parser.add_argument("--traces", action="store_true", help="write a random id for each order")
parser.add_argument("--heartbeats", action="store_true", help="write records without any input")
parser.add_argument("--exit-code", type=int, default=0, help="after SIGTERM")
options = parser.parse_args()


def write_heartbeats():
    heartbeat_producer = create_producer(options.servers)
    while not stopping.wait(HEARTBEAT_INTERVAL_S):
        send(heartbeat_producer, "heartbeats", b"alive")


handle_sigterm()
targets = dict(route.split("=") for route in options.route)
consumer = create_consumer(options.servers, uuid.uuid4().hex if options.random_group else "billing", options.consumer)
producer = create_producer(options.servers, options.producer)
if options.heartbeats:
    threading.Thread(target=write_heartbeats, daemon=True).start()

for record in read_until_stopped(consumer, *targets):
    if options.commit == "first":
        consumer.commit(record, asynchronous=False)
    if error := send(producer, targets[record.topic()], b"invoice for " + record.value(), record.key()):
        if options.skip:
            continue
        if options.stall:
            stopping.wait()
        sys.exit(str(error))
    if options.traces:
        send_or_raise(producer, "traces", uuid.uuid4().hex)
    if options.commit == "last":
        consumer.commit(record, asynchronous=False)
consumer.close()
sys.exit(options.exit_code)
