"""Inserts a row into SQLite for each order, with confluent-kafka."""

import argparse
import signal
import sqlite3
import sys
from contextlib import closing

from confluent_kafka import Consumer

CONFIG = {
    "bootstrap.servers": "localhost:9092",
    "group.id": "billing",
    "auto.offset.reset": "earliest",
    "enable.auto.commit": False,
}


def store_orders(consumer: Consumer, database: sqlite3.Connection, *, commit_first: bool) -> None:
    while True:
        order = consumer.poll(1)
        if order is None:
            continue
        if order.error():
            print(order.error(), file=sys.stderr)
            continue
        if commit_first:
            consumer.commit(order, asynchronous=False)
        with database:
            database.execute("INSERT INTO invoices VALUES (?)", [order.value().decode()])
        if not commit_first:
            consumer.commit(order, asynchronous=False)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("database", help="a file that has the table invoices")
    parser.add_argument("--commit-first", action="store_true", help="commit an order's offset before its row")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with closing(sqlite3.connect(options.database)) as database, closing(Consumer(CONFIG)) as consumer:
        consumer.subscribe(["orders"])
        store_orders(consumer, database, commit_first=options.commit_first)


if __name__ == "__main__":
    main()
