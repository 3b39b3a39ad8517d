"""Writes an invoice in JSON for each order in Avro. With ``first-300``, it skips the rest of each poll."""

import json
import sys
import uuid
from io import BytesIO

from fastavro import schemaless_reader
from reading import create_consumer
from sending import create_producer, raise_error
from serving import POLL_S, handle_sigterm, stopping

servers, mode = sys.argv[1:]
KEY_FIELDS = {"id": "long"}
VALUE_FIELDS = {"id": "string", "email": "string", "amount": "long"}
producer = create_producer(servers)
consumer = create_consumer(servers, "billing", ["enable.partition.eof=false"])


def decode(data, schema_id, types):
    stream = BytesIO(data)
    if stream.read(5) != schema_id.to_bytes(5):
        sys.exit("a record names an unknown schema")
    fields = [{"name": name, "type": field_type} for name, field_type in types.items()]
    return schemaless_reader(stream, {"type": "record", "name": "Record", "fields": fields})


handle_sigterm()
consumer.subscribe(["orders"])
while not stopping.is_set():
    records = [record for record in consumer.consume(500, POLL_S) if not record.error()]
    for record in records[: 300 if mode == "first-300" else None]:
        decode(record.key(), 1, KEY_FIELDS)
        order = decode(record.value(), 2, VALUE_FIELDS)
        invoice = {"order": str(uuid.UUID(order["id"])), "amount": order["amount"]}
        producer.produce("invoices", json.dumps(invoice), record.key(), on_delivery=raise_error)
    if records:
        producer.flush()
        consumer.commit(asynchronous=False)
consumer.close()
