"""Publishes the unsent rows of a SQLite table to ``events``. Arguments: BOOTSTRAP_SERVER DATABASE STEP..."""

import signal
import sqlite3
import sys

from reading import create_consumer
from sending import create_producer
from serving import read_until_stopped

servers, path, *steps = sys.argv[1:]
database = sqlite3.connect(path, isolation_level=None)
database.execute("CREATE TABLE IF NOT EXISTS outbox (event TEXT PRIMARY KEY, sent DEFAULT 0)")
producer = create_producer(servers, ["linger.ms=1000"])


def insert(event):
    database.execute("INSERT OR IGNORE INTO outbox (event) VALUES (?)", [event])


def publish():
    """Send all unsent rows in one request, and return whether that has succeeded."""
    errors = []
    producer.list_topics("events")
    for (event,) in database.execute("SELECT event FROM outbox WHERE NOT sent").fetchall():
        producer.produce("events", event, partition=0, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    return not any(errors)


def mark_as_sent():
    database.execute("UPDATE outbox SET sent = 1")


def publish_with_check():
    if is_published := publish():
        mark_as_sent()
    return is_published


def relay_orders():
    """After an error, only the next start sends again, as if a retry were far away."""
    is_sending = publish_with_check()
    consumer = create_consumer(servers, "billing")
    for record in read_until_stopped(consumer, "orders"):
        insert(record.value().decode())
        consumer.commit(record, asynchronous=False)
        is_sending = is_sending and publish_with_check()


for step in steps:
    match step:
        case "fill":
            for number in range(20):
                insert(f"event {number}")
        case "ignore-errors":
            publish()
            mark_as_sent()
        case "print-errors":
            if not publish():
                print("the events were not published")
            mark_as_sent()
        case "keep-failed":
            publish_with_check()
        case "exit-at-errors":
            sys.exit(not publish_with_check())
        case "relay":
            relay_orders()
        case "wait":
            signal.pause()
