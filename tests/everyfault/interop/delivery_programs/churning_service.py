"""Copies orders to invoices, up to 500 at a time. Its arguments are the brokers, its instance number and a mode.

correct        It copies each order.
transactional  It copies each order exactly once.
exit           It exits whenever an order has a new leader epoch, and at its second revocation.
batches        It waits for five orders, and never flushes fewer.
slow           It takes a tenth of a second for each order.
stale-epoch    It stops reading once the orders of a partition have had four leader epochs.
epoch-gap      It drops the first order of each leader epoch from the fourth on.
discard        It writes its orders once a second, and at a revocation it commits them unwritten.
leak           It stops reading at its fourth revocation.
one-backlog    It stops reading once it has worked off a backlog that has filled a poll.
"""

import os
import sys
import time
from collections import Counter

from confluent_kafka import Consumer, KafkaException, Producer
from serving import POLL_S, handle_sigterm, stopping

servers, instance, mode = sys.argv[1:]
LIMIT = 4
is_transactional = mode == "transactional"
transaction_config = {"transactional.id": f"billing-{instance}"} if is_transactional else {}
producer = Producer({"bootstrap.servers": servers, **transaction_config})
config = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
consumer = Consumer({"bootstrap.servers": servers, "heartbeat.interval.ms": 500, **config})
epochs = {}
counts = Counter()
batch = []
write_time = 0.0


def check(error, _record):
    if error:
        raise KafkaException(error)


def on_revoke(_consumer, _partitions):
    counts["leak"] += 1
    if mode == "discard" and batch:
        consumer.commit(asynchronous=False)
    batch.clear()
    if mode == "exit" and counts["leak"] > 1 and not stopping.is_set():
        os._exit(1)


def count_new_epoch(order):
    """Return how many leader epochs the partition has had, or 0 if the order's epoch is not a new one."""
    known = epochs.setdefault(order.partition(), {order.leader_epoch()})
    is_new = order.leader_epoch() not in known
    known.add(order.leader_epoch())
    counts["stale-epoch"] = max(counts["stale-epoch"], len(known))
    return len(known) if is_new else 0


def is_at_end():
    positions = consumer.position(consumer.assignment())
    return all(each.offset >= consumer.get_watermark_offsets(each, cached=True)[1] for each in positions)


def commit():
    if is_transactional:
        positions = consumer.position(consumer.assignment())
        producer.send_offsets_to_transaction(positions, consumer.consumer_group_metadata())
        producer.commit_transaction()
    else:
        consumer.commit(asynchronous=False)


def write_and_commit(orders):
    if is_transactional:
        producer.begin_transaction()
    has_new_epoch = False
    for order in orders:
        epoch_count = count_new_epoch(order)
        has_new_epoch |= epoch_count > 0
        if mode == "slow":
            time.sleep(0.1)
        if mode != "epoch-gap" or epoch_count < LIMIT:
            producer.produce("invoices", order.value(), order.key(), on_delivery=check)
    producer.flush()
    commit()
    if has_new_epoch and mode == "exit":
        os._exit(1)


handle_sigterm()
if is_transactional:
    producer.init_transactions()
consumer.subscribe(["orders"], on_revoke=on_revoke)
while not stopping.is_set():
    if counts[mode] >= LIMIT:
        consumer.pause(consumer.assignment())
        consumer.poll(POLL_S)
        continue
    size = {"batches": 5 - len(batch), "slow": 1}.get(mode, 500)
    polled = [order for order in consumer.consume(size, POLL_S) if not order.error()]
    counts["full polls"] += len(polled) == size
    if counts["full polls"] and is_at_end():
        counts["one-backlog"] = LIMIT
    batch += polled
    is_due = {"batches": len(batch) == 5, "discard": time.monotonic() > write_time + 1}.get(mode, True)
    if batch and is_due:
        write_time = time.monotonic()
        write_and_commit(batch)
        batch.clear()
consumer.close()
