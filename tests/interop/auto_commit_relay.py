"""Copies a topic with default settings, which commit in the background. Arguments: SERVERS INPUT OUTPUT GROUP."""

import sys

from confluent_kafka import Consumer, KafkaError, Producer

servers, source, target, group = sys.argv[1:]
producer = Producer({"bootstrap.servers": servers})
consumer = Consumer(
    {"bootstrap.servers": servers, "group.id": group, "auto.offset.reset": "earliest", "enable.partition.eof": True}
)
unfinished = set(consumer.list_topics(source).topics[source].partitions)
consumer.subscribe([source])
while unfinished:
    record = consumer.poll()
    if not record.error():
        producer.produce(target, record.value(), record.key())
    elif record.error().code() == KafkaError._PARTITION_EOF:
        unfinished.discard(record.partition())
producer.flush()
consumer.close()
