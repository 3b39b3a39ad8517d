"""Posts an invoice to an HTTP API for each order, with confluent-kafka and Requests."""

import argparse
import json
import signal
import sys
import time
from contextlib import closing

import requests
from confluent_kafka import Consumer

CONFIG = {
    "bootstrap.servers": "localhost:9092",
    "group.id": "billing",
    "auto.offset.reset": "earliest",
    "enable.auto.commit": False,
}


def post_invoice(session: requests.Session, url: str, order_id: str, *, ignore_status: bool) -> None:
    while True:
        try:
            response = session.post(url, json={"order_id": order_id}, timeout=10)
            if not ignore_status:
                response.raise_for_status()
        except requests.RequestException as error:
            print(f"cannot post {order_id}: {error}", file=sys.stderr)
            time.sleep(0.5)
        else:
            return


def bill_orders(consumer: Consumer, session: requests.Session, url: str, *, ignore_status: bool) -> None:
    while True:
        order = consumer.poll(1)
        if order is None:
            continue
        if order.error():
            print(order.error(), file=sys.stderr)
            continue
        post_invoice(session, url, json.loads(order.value())["id"], ignore_status=ignore_status)
        consumer.commit(order, asynchronous=False)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("url", help="where to post the invoices")
    parser.add_argument("--ignore-status", action="store_true", help="treat any response as a success")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with requests.Session() as session, closing(Consumer(CONFIG)) as consumer:
        # The API is on loopback, which a proxy from the environment cannot reach.
        session.trust_env = False
        consumer.subscribe(["orders"])
        bill_orders(consumer, session, options.url, ignore_status=options.ignore_status)


if __name__ == "__main__":
    main()
