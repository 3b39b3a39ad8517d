"""Polls orders into a queue, from which a thread writes the invoices. Auto-commit is on.

With --store-last, the offset of an order is stored only after the write.
"""

import os
import signal
import sys
import threading
from contextlib import closing, suppress
from queue import Queue

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

stores_last = "--store-last" in sys.argv
cluster = {"bootstrap.servers": "localhost:9092"}
producer = Producer(cluster)
consumer = Consumer(
    {**cluster, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.offset.store": not stores_last}
)
orders: Queue[Message] = Queue()
finished_orders: Queue[Message] = Queue()
stopping = threading.Event()


def exit_on_error(error: KafkaError | None, _record: Message) -> None:
    if error:
        print(error, file=sys.stderr, flush=True)
        os._exit(1)


def write_invoices() -> None:
    while True:
        order = orders.get()
        producer.produce("invoices", order.value(), order.key(), on_delivery=exit_on_error)
        producer.flush()
        if stores_last:
            finished_orders.put(order)
        orders.task_done()


def store_finished_offsets() -> None:
    while not finished_orders.empty():
        # The partition may have been revoked. Its new owner then repeats the order.
        with suppress(KafkaException):
            consumer.store_offsets(finished_orders.get())


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
threading.Thread(target=write_invoices, daemon=True).start()
consumer.subscribe(["orders"])
with closing(consumer):
    while not stopping.is_set():
        order = consumer.poll(0.2)
        if order is not None and not order.error():
            orders.put(order)
        store_finished_offsets()
    orders.join()
    store_finished_offsets()
