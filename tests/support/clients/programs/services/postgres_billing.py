"""Inserts a row into PostgreSQL for each order, with confluent-kafka and psycopg.

An order is JSON with an ``id``. The table is ``invoices (order_id TEXT)``, and ``--upsert`` needs that as its key.
"""

import argparse
import json
import signal
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial

import psycopg
from confluent_kafka import Consumer, Message

INSERT = "INSERT INTO invoices (order_id) VALUES (%s)"
UPSERT = f"{INSERT} ON CONFLICT (order_id) DO NOTHING"


class SingleConnection:
    """Commits each statement by itself, and connects again after a failure."""

    def __init__(self, dsn: str) -> None:
        self._connect = partial(psycopg.connect, dsn, autocommit=True)
        self._connection = self._connect()

    def execute(self, statement: str, values: list[str]) -> None:
        if self._connection.closed:
            self._connection = self._connect()
        self._connection.execute(statement, values)

    def close(self) -> None:
        self._connection.close()


class Pool:
    """Checks a connection before each use, and runs each statement in a transaction."""

    def __init__(self, dsn: str) -> None:
        from psycopg_pool import ConnectionPool  # Only --pool needs this package.

        self._pool = ConnectionPool(dsn, min_size=2, check=ConnectionPool.check_connection, open=True)
        self._pool.wait()

    def execute(self, statement: str, values: list[str]) -> None:
        with self._pool.connection() as connection:
            connection.execute(statement, values)

    def close(self) -> None:
        self._pool.close()


def store_order(database: SingleConnection | Pool, statement: str, on_error: str, order: Message) -> None:
    order_id = json.loads(order.value())["id"]
    while True:
        try:
            database.execute(statement, [order_id])
        except psycopg.OperationalError as error:
            if on_error == "exit":
                raise
            print(f"cannot store {order_id}: {error}", file=sys.stderr)
            if on_error == "skip":
                return
            time.sleep(0.5)
        else:
            return


def poll_orders(consumer: Consumer) -> Iterator[Message]:
    consumer.subscribe(["orders"])
    while True:
        order = consumer.poll(1)
        if order is None:
            continue
        if order.error():
            print(order.error(), file=sys.stderr)
            continue
        yield order


def store_and_commit(consumer: Consumer, store: Callable[[Message], None]) -> None:
    for order in poll_orders(consumer):
        store(order)
        consumer.commit(order, asynchronous=False)


def store_in_worker(consumer: Consumer, store: Callable[[Message], None]) -> None:
    with ThreadPoolExecutor(max_workers=1) as worker:
        for order in poll_orders(consumer):
            worker.submit(store, order)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--dsn", default="postgresql://postgres@127.0.0.1:15432/postgres")
    parser.add_argument("--upsert", action="store_true", help="ignore an order that is already stored")
    parser.add_argument("--pool", action="store_true", help="use psycopg_pool, with checks")
    parser.add_argument("--on-error", choices=["retry", "exit", "skip"], default="retry", help="after a failed insert")
    parser.add_argument("--worker", action="store_true", help="insert in another thread, and auto-commit offsets")
    return parser.parse_args()


def main() -> None:
    options = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    config = {
        "bootstrap.servers": "localhost:9092",
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": options.worker,
    }
    database = Pool(options.dsn) if options.pool else SingleConnection(options.dsn)
    store = partial(store_order, database, UPSERT if options.upsert else INSERT, options.on_error)
    consume = store_in_worker if options.worker else store_and_commit
    with closing(database), closing(Consumer(config)) as consumer:
        consume(consumer, store)


if __name__ == "__main__":
    main()
