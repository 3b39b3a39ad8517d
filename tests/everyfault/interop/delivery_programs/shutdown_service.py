"""Copies orders to invoices. Its variants differ in what they do if SIGTERM comes during a write."""

import argparse

from confluent_kafka import KafkaException, TopicPartition
from reading import create_consumer
from sending import create_producer
from serving import POLL_S, handle_sigterm, read_until_stopped, stopping

FLUSH_TIMEOUTS_S = {"no-flush": 0, "short-flush": 3}

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("servers")
parser.add_argument("variant", choices=[*FLUSH_TIMEOUTS_S, "full-flush", "transactional", "auto-commit", "no-handler"])
options = parser.parse_args()
is_transactional = options.variant == "transactional"
has_auto_commit = options.variant == "auto-commit"


def check_delivery(error, _record):
    if error:
        raise KafkaException(error)


def write_invoice(record):
    producer.produce("invoices", record.value(), record.key(), on_delivery=check_delivery)
    while len(producer) and not stopping.is_set():
        producer.flush(POLL_S)
    producer.flush(FLUSH_TIMEOUTS_S.get(options.variant, -1))


if options.variant != "no-handler":
    handle_sigterm()
consumer = create_consumer(options.servers, "billing", ["enable.auto.commit=true"] if has_auto_commit else [])
producer = create_producer(options.servers, ["transactional.id=billing"] if is_transactional else [])
if is_transactional:
    producer.init_transactions()

for record in read_until_stopped(consumer, "orders"):
    if is_transactional:
        producer.begin_transaction()
        write_invoice(record)
        offsets = [TopicPartition(record.topic(), record.partition(), record.offset() + 1)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        producer.commit_transaction()
    else:
        write_invoice(record)
        if not has_auto_commit:
            consumer.commit(record, asynchronous=False)
consumer.close()
