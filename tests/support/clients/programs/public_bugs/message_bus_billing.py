"""Writes an invoice for each Avro order, with the message bus of eventsourcing-helpers and auto-commit."""

import json
import sys

from confluent_kafka import KafkaError, KafkaException, Producer
from confluent_kafka_helpers.message import Message
from eventsourcing_helpers.messagebus import MessageBus

cluster = {"bootstrap.servers": "localhost:9092"}
producer = Producer(cluster)


def check_delivery(error: KafkaError | None, _record: object) -> None:
    if error:
        raise KafkaException(error)


def write_invoice(order: Message) -> None:
    producer.produce("invoices", json.dumps(order.value), order.value["id"], on_delivery=check_delivery)
    producer.flush()


consumer = {
    **cluster,
    "schema.registry.url": "http://127.0.0.1:18081",
    "topics": ["orders"],
    "group.id": "billing",
    "enable.auto.commit": True,
    "enable.auto.offset.store": "--no-auto-store" not in sys.argv,
}
MessageBus({"backend_config": {"consumer": consumer}}).consume(write_invoice)
