"""Announces its start, and copies each order in a transaction. Arguments: BOOTSTRAP_SERVER [random-id].

After an error of its generation, it leaves the rewind to the rebalance. It exits at any other error.
"""

import sys
import uuid

from confluent_kafka import KafkaError, KafkaException, TopicPartition
from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import read_until_stopped

servers, *variant = sys.argv[1:]
send_or_raise(create_producer(servers), "lifecycle", "billing has started")
transactional_id = uuid.uuid4() if variant else "billing"
producer = create_producer(servers, [f"transactional.id={transactional_id}", "transaction.timeout.ms=600000"])
producer.init_transactions()
consumer = create_consumer(servers, "billing")
for record in read_until_stopped(consumer, "orders"):
    producer.begin_transaction()
    producer.produce("invoices", record.value(), record.key())
    offsets = [TopicPartition(record.topic(), record.partition(), record.offset() + 1)]
    try:
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        producer.commit_transaction()
    except KafkaException as exception:
        if exception.args[0].code() not in (KafkaError.ILLEGAL_GENERATION, KafkaError.UNKNOWN_MEMBER_ID):
            raise
        producer.abort_transaction()
