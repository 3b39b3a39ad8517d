"""Copies a topic, and commits in the background. Arguments: BOOTSTRAP_SERVER INPUT OUTPUT GROUP [NAME=VALUE ...].

The further arguments are the producer's settings.
"""

import sys

from confluent_kafka import Consumer, KafkaError, Producer

servers, source, target, group, *entries = sys.argv[1:]
producer = Producer({"bootstrap.servers": servers, **dict(entry.split("=") for entry in entries)})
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
