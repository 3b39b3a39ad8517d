"""Appends each order to a file, and then commits it. It can also write how many orders of that key the file has."""

import argparse
from pathlib import Path

from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import handle_sigterm, read_until_stopped

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("servers")
parser.add_argument("file", type=Path)
parser.add_argument("--commit", choices=["first", "last"], default="last")
parser.add_argument("--counts", choices=["keyed", "unkeyed"])
options = parser.parse_args()

handle_sigterm()
consumer = create_consumer(options.servers, "billing")
producer = create_producer(options.servers)
for record in read_until_stopped(consumer, "orders"):
    if options.commit == "first":
        consumer.commit(record, asynchronous=False)
    prefix = record.key() + b" "
    with options.file.open("ab") as file:
        file.write(prefix + record.value() + b"\n")
    if options.counts:
        count = sum(line.startswith(prefix) for line in options.file.read_bytes().splitlines())
        send_or_raise(producer, "counts", str(count), record.key() if options.counts == "keyed" else None)
    if options.commit == "last":
        consumer.commit(record, asynchronous=False)
consumer.close()
