"""Writes an invoice without a key for each order, and then commits. Arguments: BOOTSTRAP_SERVER VARIANT."""

import json
import sys

from reading import create_consumer
from sending import create_producer, send, send_or_raise
from serving import handle_sigterm, read_until_stopped

servers, variant = sys.argv[1:]
handle_sigterm()
consumer = create_consumer(servers, "billing")
producer = create_producer(servers)
has_failed = False


def build_invoice(record):
    order = json.loads(record.value())
    return f"invoice for {order['order'] if isinstance(order, dict) else order}"


for record in read_until_stopped(consumer, "orders"):
    match variant:
        case "letter-of-next-record":
            if has_failed:
                send_or_raise(producer, "errors", record.value())
            has_failed = send(producer, "invoices", build_invoice(record))
        case "letter-with-key":
            if send(producer, "invoices", build_invoice(record), record.key()):
                send_or_raise(producer, "errors", b"dropped the record with key " + record.key())
        case "nested-letter":
            if error := send(producer, "invoices", build_invoice(record)):
                send_or_raise(
                    producer, "errors", json.dumps({"error": str(error), "input": json.loads(record.value())})
                )
        case "validating":
            topic = "invoices" if isinstance(json.loads(record.value()), dict) else "errors"
            send_or_raise(producer, topic, record.value())
        case "without-17":
            if record.value() != b"17":
                send_or_raise(producer, "invoices", build_invoice(record))
        case "unchecked":
            producer.produce("invoices", build_invoice(record))
            producer.flush()
            # The next send of this batch comes before its commit.
            if record.offset() % 5 != 4:
                continue
    consumer.commit(record, asynchronous=False)
consumer.close()
