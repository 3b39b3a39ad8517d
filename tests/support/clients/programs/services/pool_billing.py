"""Stores each order in one of four threads, and commits what has finished.

The target is the URL of an API, the URL of a PostgreSQL database with the table ``invoices``, or a topic.
"""

import argparse
import json
import signal
import sys
import threading
import time
import urllib.request
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from itertools import takewhile

from confluent_kafka import Consumer, KafkaException, Message, Producer

Store = Callable[[str], None]
THREAD_COUNT = 4
stopping = threading.Event()


def connect_to_api(url: str) -> Store:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    return lambda order_id: opener.open(url, json.dumps({"order_id": order_id}).encode(), timeout=30).close()


def connect_to_database(url: str) -> Store:
    import psycopg  # Only this target needs the package.

    local = threading.local()

    def store(order_id: str) -> None:
        if not hasattr(local, "connection") or local.connection.closed:
            local.connection = psycopg.connect(url, autocommit=True)
        local.connection.execute("INSERT INTO invoices (order_id) VALUES (%s) ON CONFLICT DO NOTHING", [order_id])

    return store


def connect_to_topic(topic: str, servers: str) -> Store:
    producer = Producer({"bootstrap.servers": servers})

    def store(order_id: str) -> None:
        errors = []
        producer.produce(topic, order_id, order_id, on_delivery=lambda error, _: errors.append(error))
        while not errors:
            producer.poll(0.01)
        if errors[0]:
            raise KafkaException(errors[0])

    return store


def bill(order: Message, store: Store) -> Message:
    try:
        order_id = json.loads(order.value())["id"]
    except (TypeError, ValueError):
        return order
    while True:
        try:
            store(order_id)
        except Exception as error:
            print(f"cannot store {order_id}: {error}", file=sys.stderr)
            time.sleep(0.5)
        else:
            return order


def commit_finished(consumer: Consumer, futures: list[Future[Message]], *, in_order: bool) -> None:
    finished = list(takewhile(Future.done, futures) if in_order else filter(Future.done, futures))
    for future in finished:
        futures.remove(future)
    if finished:
        consumer.commit(finished[-1].result(), asynchronous=False)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("servers")
    parser.add_argument("target")
    parser.add_argument("--in-order", action="store_true", help="commit only up to the first unfinished order")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    if options.target.startswith("http:"):
        store = connect_to_api(options.target)
    elif options.target.startswith("postgresql:"):
        store = connect_to_database(options.target)
    else:
        store = connect_to_topic(options.target, options.servers)

    config = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({"bootstrap.servers": options.servers, **config})
    pending: dict[int, list[Future[Message]]] = defaultdict(list)
    consumer.subscribe(["orders"], on_revoke=lambda *_: pending.clear())
    pool = ThreadPoolExecutor(THREAD_COUNT)
    try:
        while not stopping.is_set():
            for order in consumer.consume(100, timeout=0.1):
                if not order.error():
                    pending[order.partition()].append(pool.submit(bill, order, store))
            for futures in pending.values():
                commit_finished(consumer, futures, in_order=options.in_order)
    finally:
        consumer.close()
        pool.shutdown(cancel_futures=True)


if __name__ == "__main__":
    main()
