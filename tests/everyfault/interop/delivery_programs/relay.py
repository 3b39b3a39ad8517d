"""Writes an invoice for each record, and then commits the record. Without options, it delivers at least once."""

import argparse
import sys

from confluent_kafka import KafkaException, Producer
from reading import create_consumer, read_records
from sending import send

parser = argparse.ArgumentParser(description=__doc__)
for name in ("servers", "source", "target", "group"):
    parser.add_argument(name)
parser.add_argument("--consumer", action="append", default=[], metavar="NAME=VALUE")
parser.add_argument("--producer", action="append", default=[], metavar="NAME=VALUE")
parser.add_argument("--idle-timeout", type=float, default=-1, metavar="SECONDS")
parser.add_argument("--failed-write", choices=["exit", "ignore", "dead-letter", "repeat-at-end"], default="exit")
parser.add_argument("--failed-commit", choices=["continue", "stop"], default="continue")
options = parser.parse_args()

consumer = create_consumer(options.servers, options.group, options.consumer)
producer = Producer({"bootstrap.servers": options.servers, **dict(entry.split("=") for entry in options.producer)})
postponed = []


def write_invoice(record):
    error = send(producer, options.target, b"invoice for " + record.value(), record.key())
    if error and options.failed_write == "dead-letter":
        error = send(producer, "dead-letters", record.value(), record.key())
    if error and options.failed_write == "repeat-at-end":
        postponed.append(record)
    elif error and options.failed_write != "ignore":
        sys.exit(str(error))


for record in read_records(consumer, options.source, options.idle_timeout):
    write_invoice(record)
    try:
        consumer.commit(record, asynchronous=False)
    except KafkaException as exception:
        if options.failed_commit == "stop":
            consumer.close()
            print(f"stopped by {exception.args[0].name()}", file=sys.stderr)
            sys.exit(0)
while postponed:
    write_invoice(postponed.pop(0))
consumer.close()
