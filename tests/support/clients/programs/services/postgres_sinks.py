"""Correct sinks on PostgreSQL that a backlog or a long outage could wrongly accuse. An order is JSON with an ``id``."""

import argparse
import json
import signal
import sys
import time
from contextlib import closing

import psycopg
from confluent_kafka import Consumer

INSERT = "INSERT INTO invoices (order_id) VALUES (%(id)s) ON CONFLICT DO NOTHING"
STATEMENTS = {
    "insert": INSERT,
    # Each order has its own amount, which stands for its customer.
    "by-customer": "INSERT INTO invoices (customer, order_id) VALUES (%(amount)s, %(id)s) "
    "ON CONFLICT (customer) DO UPDATE SET order_id = excluded.order_id",
    "inbox": "WITH seen AS (INSERT INTO inbox VALUES (%(amount)s) ON CONFLICT DO NOTHING RETURNING 1) "
    "INSERT INTO invoices (order_id) SELECT %(id)s FROM seen",
}


class Database:
    """Retries a statement for ever, and doubles its pause each time."""

    def __init__(self, dsn: str, max_pause_s: float) -> None:
        self._dsn = dsn
        self._max_pause_s = max_pause_s
        self._connection = psycopg.connect(dsn, autocommit=True)

    def execute(self, statement: str, order: dict[str, object]) -> None:
        # A long outage then ends early in a pause of 51 s.
        pause_s = 0.4
        while True:
            try:
                if self._connection.closed:
                    self._connection = psycopg.connect(self._dsn, autocommit=True)
                self._connection.execute(statement, order)
            except psycopg.Error as error:
                print(f"cannot store {order['id']}: {error}", file=sys.stderr)
                time.sleep(pause_s)
                pause_s = min(2 * pause_s, self._max_pause_s)
            else:
                return


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dsn")
    parser.add_argument("--statement", choices=STATEMENTS, default="insert")
    parser.add_argument("--max-pause", type=float, default=0.5, help="the longest backoff, in seconds")
    parser.add_argument("--row-time", type=float, default=0, help="the seconds that each row takes")
    parser.add_argument("--commit-every", type=int, default=1, help="the rows between two commits")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    database = Database(options.dsn, options.max_pause)
    config = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    with closing(Consumer({"bootstrap.servers": "localhost:9092", **config})) as consumer:
        consumer.subscribe(["orders"])
        row_count = 0
        while True:
            order = consumer.poll(1)
            if order is None or order.error():
                continue
            database.execute(STATEMENTS[options.statement], json.loads(order.value()))
            time.sleep(options.row_time)
            row_count += 1
            if row_count % options.commit_every == 0:
                consumer.commit(asynchronous=False)


if __name__ == "__main__":
    main()
