"""Writes an invoice for each order, with confluent-kafka, and commits the offset after the acknowledgement."""

import signal
import sys
import threading

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

terminated = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: terminated.set())
producer = Producer({"bootstrap.servers": "localhost:9092", "acks": "all"})
consumer = Consumer(
    {
        "bootstrap.servers": "localhost:9092",
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
    }
)


def write_invoice(order: Message) -> None:
    delivery_errors: list[KafkaError | None] = []
    producer.produce("invoices", order.value(), order.key(), on_delivery=lambda error, _: delivery_errors.append(error))
    producer.flush()
    if delivery_errors != [None]:
        raise KafkaException(*delivery_errors)


consumer.subscribe(["orders"])
try:
    while not terminated.is_set():
        order = consumer.poll(1.0)
        if order is None:
            continue
        if order.error():
            sys.exit(f"consumer error: {order.error()}")
        write_invoice(order)
        consumer.commit(message=order, asynchronous=False)
finally:
    consumer.close()
