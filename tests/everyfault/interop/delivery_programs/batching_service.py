"""Appends orders to a file, eight at a time. Arguments: BOOTSTRAP_SERVER FILE COMMITS, which is auto or written."""

import sys
from pathlib import Path

from reading import create_consumer
from serving import handle_sigterm, read_until_stopped

BATCH_SIZE = 8

servers, path, commits = sys.argv[1:]
handle_sigterm()
consumer = create_consumer(servers, "billing", [f"enable.auto.commit={commits == 'auto'}"])
rows = []
for record in read_until_stopped(consumer, "orders"):
    rows.append(record.value() + b"\n")
    if len(rows) == BATCH_SIZE:
        with Path(path).open("ab") as file:
            file.writelines(rows)
        rows.clear()
        if commits == "written":
            consumer.commit(asynchronous=False)
consumer.close()
