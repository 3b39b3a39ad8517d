"""Copies orders to invoices, up to 500 at a time. Its last argument chooses what it does under load.

correct     It copies each order.
leak        It pauses while 1,000 records are undelivered, and never lowers that count.
silent-leak The same, and it never commits.
overflow    It drops what exceeds a queue of 100 records.
quota       It drops all orders after the first 1,000, on purpose.
latest      It keeps only the latest order of each amount in a poll, on purpose.
batches     It waits for five orders, and never flushes fewer.
hold        It waits for 100 orders, and flushes fewer only at its stop.
"""

import json
import sys

from confluent_kafka import Consumer, KafkaException, Producer
from serving import POLL_S, handle_sigterm, stopping

servers, mode = sys.argv[1:]
LIMIT = 1000
QUEUE_SIZE = 100
batch_size = {"batches": 5, "hold": 100}.get(mode)
producer = Producer({"bootstrap.servers": servers})
config = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
consumer = Consumer({"bootstrap.servers": servers, **config})


def check(error, _record):
    if error:
        raise KafkaException(error)


def write_and_commit(orders):
    if mode == "latest":
        orders = {json.loads(order.value())["amount"]: order for order in orders}.values()
    for order in orders:
        producer.produce("invoices", order.value(), order.key(), on_delivery=check)
    producer.flush()
    if mode != "silent-leak":
        consumer.commit(asynchronous=False)


handle_sigterm()
consumer.subscribe(["orders"])
taken_count = 0
batch = []
while not stopping.is_set():
    room = LIMIT - taken_count if mode.endswith("leak") else LIMIT
    if not room:
        consumer.pause(consumer.assignment())
        consumer.poll(POLL_S)
        continue
    size = batch_size - len(batch) if batch_size else min(room, 500)
    batch += [order for order in consumer.consume(size, POLL_S) if not order.error()]
    if batch and batch_size in (None, len(batch)):
        kept_count = {"overflow": QUEUE_SIZE, "quota": max(LIMIT - taken_count, 0)}.get(mode)
        write_and_commit(batch[:kept_count])
        taken_count += len(batch)
        batch = []
if batch and mode == "hold":
    write_and_commit(batch)
consumer.close()
