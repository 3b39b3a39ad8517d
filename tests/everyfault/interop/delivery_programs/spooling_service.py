"""Stores each order in an outbox in its temporary directory, commits it, and then writes its invoice.

So after a crash, only a restart of the same instance delivers that order. Argument: BOOTSTRAP_SERVER.
"""

import sqlite3
import sys
import tempfile
from pathlib import Path

from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import handle_sigterm, read_until_stopped

handle_sigterm()
database = sqlite3.connect(Path(tempfile.gettempdir(), "outbox.db"), isolation_level=None)
# A second instance with the same directory fails at this lock.
database.execute("PRAGMA locking_mode = EXCLUSIVE")
database.execute("CREATE TABLE IF NOT EXISTS outbox (key, value)")
consumer = create_consumer(sys.argv[1], "billing")
producer = create_producer(sys.argv[1])


def publish():
    for key, value in database.execute("SELECT key, value FROM outbox").fetchall():
        send_or_raise(producer, "invoices", value, key)
    database.execute("DELETE FROM outbox")


publish()
for record in read_until_stopped(consumer, "orders"):
    database.execute("INSERT INTO outbox VALUES (?, ?)", [record.key(), record.value()])
    consumer.commit(record, asynchronous=False)
    publish()
consumer.close()
