"""Posts up to 30 invoices at a time to the URL in its first argument, and commits after each poll.

A guard should keep a commit behind each pending call. The guard works only with --working-guard.
"""

import json
import signal
import sys
import time
import urllib.request
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing
from threading import Event

from confluent_kafka import Consumer, Message, TopicPartition

CONCURRENCY = 30
POLL_S = 0.5

url = sys.argv[1]
has_guard = "--working-guard" in sys.argv
# The API is on loopback, which a proxy from the environment cannot reach.
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
calls: dict[tuple[int, int], Future[None]] = {}
"""The call of each uncommitted order, by partition and offset."""
stopping = Event()


def post_invoice(order: Message) -> None:
    try:
        body = json.dumps({"order_id": json.loads(order.value())["id"]}).encode()
    except (TypeError, ValueError):
        print(f"skipping the invalid order at offset {order.offset()}", file=sys.stderr)
        return
    while True:
        try:
            opener.open(url, body, timeout=120).close()
            return
        except OSError as error:
            print(error, file=sys.stderr)
            time.sleep(0.5)


def commit_finished(consumer: Consumer) -> None:
    blocked_partitions = set()
    next_offsets = {}
    for (partition, offset), call in sorted(calls.items()):
        if not call.done():
            blocked_partitions.add(partition)
        elif not (has_guard and partition in blocked_partitions):
            calls.pop((partition, offset)).result()
            next_offsets[partition] = offset + 1
    if next_offsets:
        offsets = [TopicPartition("orders", partition, offset) for partition, offset in next_offsets.items()]
        consumer.commit(offsets=offsets, asynchronous=False)


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
config = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
with closing(Consumer({"bootstrap.servers": "localhost:9092", **config})) as consumer:
    consumer.subscribe(["orders"], on_revoke=lambda *_: calls.clear())
    with ThreadPoolExecutor(CONCURRENCY) as pool:
        while not stopping.is_set():
            for order in consumer.consume(500, POLL_S):
                if not order.error():
                    calls[order.partition(), order.offset()] = pool.submit(post_invoice, order)
            commit_finished(consumer)
    commit_finished(consumer)
