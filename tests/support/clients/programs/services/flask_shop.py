"""Accepts orders at ``POST /orders``, and writes an event to the topic ``orders`` for each, with Flask.

Its tables are ``orders (id TEXT)`` and ``outbox (position SERIAL, order_id TEXT)``. The designs are:

- respond-first: responds before the event is acknowledged, and has no database.
- dual-write: commits the row, and then sends the event and waits for it.
- outbox: commits the row together with the event, which a relay deletes once it is acknowledged.
- unchecked-outbox: the same, but the relay only flushes.
"""

import argparse
import json
import signal
import sys
import threading
import time
from http import HTTPStatus

import psycopg
from confluent_kafka import KafkaException, Producer
from flask import Flask, request

CONFIG = {"bootstrap.servers": "localhost:9092", "enable.idempotence": True}
OUTBOX_DESIGNS = ("outbox", "unchecked-outbox")


def format_event(order_id: str) -> str:
    return json.dumps({"type": "placed", "order_id": order_id})


def send_events(producer: Producer, order_ids: list[str], *, check_delivery: bool) -> None:
    results = []
    for order_id in order_ids:
        producer.produce("orders", format_event(order_id), order_id, on_delivery=lambda error, _: results.append(error))
    producer.flush()
    errors = [error for error in results if error is not None]
    if check_delivery and errors:
        raise KafkaException(errors[0])


def store_order(dsn: str, order_id: str, *, with_event: bool) -> None:
    with psycopg.connect(dsn) as connection:
        connection.execute("INSERT INTO orders (id) VALUES (%s)", [order_id])
        if with_event:
            connection.execute("INSERT INTO outbox (order_id) VALUES (%s)", [order_id])


def poll_outbox(connection: psycopg.Connection, producer: Producer, *, check_delivery: bool) -> None:
    while True:
        events = dict(connection.execute("SELECT position, order_id FROM outbox ORDER BY position").fetchall())
        if events:
            send_events(producer, list(events.values()), check_delivery=check_delivery)
            connection.execute("DELETE FROM outbox WHERE position = ANY(%s)", [list(events)])
        time.sleep(0.2)


def run_relay(dsn: str, *, check_delivery: bool) -> None:
    while True:
        try:
            with psycopg.connect(dsn, autocommit=True) as connection:
                # An error can be fatal for a producer, so each attempt has a new one.
                poll_outbox(connection, Producer(CONFIG), check_delivery=check_delivery)
        except (psycopg.OperationalError, KafkaException) as error:
            print(f"cannot relay the outbox: {error}", file=sys.stderr)
            time.sleep(0.5)


def create_app(design: str, dsn: str, producer: Producer | None) -> Flask:
    app = Flask(__name__)

    @app.post("/orders")
    def place_order() -> tuple[dict[str, str], HTTPStatus]:
        order_id = request.json["id"]
        if design == "respond-first":
            producer.produce("orders", format_event(order_id), order_id)
            producer.poll(0)
            return {"id": order_id}, HTTPStatus.ACCEPTED
        store_order(dsn, order_id, with_event=design in OUTBOX_DESIGNS)
        if design == "dual-write":
            send_events(producer, [order_id], check_delivery=True)
        return {"id": order_id}, HTTPStatus.CREATED

    return app


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("design", choices=["respond-first", "dual-write", *OUTBOX_DESIGNS])
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--dsn", default="postgresql://postgres@127.0.0.1:15432/postgres")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    producer = None
    if options.design in OUTBOX_DESIGNS:
        settings = {"dsn": options.dsn, "check_delivery": options.design == "outbox"}
        threading.Thread(target=run_relay, kwargs=settings, daemon=True).start()
    else:
        producer = Producer(CONFIG)
    try:
        create_app(options.design, options.dsn, producer).run("127.0.0.1", options.port)
    finally:
        if producer is not None:
            producer.flush(10)


if __name__ == "__main__":
    main()
