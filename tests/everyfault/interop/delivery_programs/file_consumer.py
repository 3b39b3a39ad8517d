"""Prints a banner, and commits each record before it stores it. Arguments: BOOTSTRAP_SERVER TOPIC GROUP FILE."""

import sys
from pathlib import Path

from reading import create_consumer, read_records

servers, topic, group, path = sys.argv[1:]
print("service started", flush=True)
consumer = create_consumer(servers, group)
with Path(path).open("ab", buffering=0) as file:
    for record in read_records(consumer, topic):
        consumer.commit(record, asynchronous=False)
        file.write(record.value() + b"\n")
consumer.close()
