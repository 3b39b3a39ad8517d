"""Posts each order to an API. Arguments: the brokers, the API's URL, a directory, and one of these modes.

no-group      It reads from the end of each partition without a group, and exits at any error.
marker        It stores a marker for an order, posts only if that marker was new, and exits at any error.
never-commits The same, and it never commits.
health        It reads nothing until the API's health is green.
backoff       It waits for a minute after a failed request, and then tries again.
half          It stops reading after half of its input.
lookup        It reads an order from the API first, and then creates or updates it. It retries each error.
unchecked     The same, but it ignores the status of its write.
"""

import json
import sys
import time
import urllib.error
import urllib.request
from contextlib import suppress
from pathlib import Path

from confluent_kafka import Consumer
from kafka import KafkaConsumer
from serving import handle_sigterm, read_until_stopped, stopping

servers, url, directory, mode = sys.argv[1:]
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def send(method, path, body=None):
    with opener.open(urllib.request.Request(url + path, body, method=method), timeout=30) as response:
        return json.load(response)


def store(order):
    order_id = json.loads(order)["id"]
    if mode in ("marker", "never-commits"):
        marker = Path(directory, order_id)
        if marker.exists():
            return
        marker.touch()
    if mode not in ("lookup", "unchecked"):
        send("POST", "/invoices", order)
        return
    exists = send("GET", f"/invoices/{order_id}")["exists"]
    with suppress(*[urllib.error.HTTPError] if mode == "unchecked" else []):
        send(*("PATCH", f"/invoices/{order_id}") if exists else ("POST", "/invoices"), order)


def store_with_retries(order):
    while True:
        try:
            store(order)
        except OSError:
            if mode in ("marker", "never-commits"):
                raise
            time.sleep(60 if mode == "backoff" else 0.2)
        else:
            return


if mode == "no-group":
    for record in KafkaConsumer("orders", bootstrap_servers=servers):
        store(record.value)

handle_sigterm()
while mode == "health" and send("GET", "/_cluster/health").get("status") != "green":
    if stopping.wait(0.5):
        sys.exit()
config = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
consumer = Consumer({"bootstrap.servers": servers, **config})
for count, record in enumerate(read_until_stopped(consumer, "orders"), start=1):
    store_with_retries(record.value())
    if mode != "never-commits":
        consumer.commit(record, asynchronous=False)
    if mode == "half" and count == 10:
        stopping.wait()
consumer.close()
