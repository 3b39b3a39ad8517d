"""Copies 20 records with kafka-python. The consumer speaks the protocol of the Kafka version in the last argument."""

import sys

from kafka import KafkaConsumer, KafkaProducer

RECORD_COUNT = 20
IDLE_TIMEOUT_MS = 5000

servers, source, target, group, version = sys.argv[1:]
consumer = KafkaConsumer(
    source,
    bootstrap_servers=servers,
    group_id=group,
    auto_offset_reset="earliest",
    enable_auto_commit=False,
    consumer_timeout_ms=IDLE_TIMEOUT_MS,
    api_version=tuple(map(int, version.split("."))),
)
producer = KafkaProducer(bootstrap_servers=servers, acks="all")
for _, record in zip(range(RECORD_COUNT), consumer, strict=False):
    producer.send(target, record.value, record.key).get()
    consumer.commit()
consumer.close()
