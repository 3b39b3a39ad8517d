"""Prints the records of a topic, each before its commit. Arguments: BOOTSTRAP_SERVER TOPIC GROUP [NAME=VALUE ...].

The further arguments are the consumer's settings.
"""

import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException

servers, topic, group, *entries = sys.argv[1:]
settings = {"auto.offset.reset": "earliest", "enable.auto.commit": False, "enable.partition.eof": True}
settings |= dict(entry.split("=") for entry in entries)
consumer = Consumer({"bootstrap.servers": servers, "group.id": group, **settings})
unfinished = set(consumer.list_topics(topic).topics[topic].partitions)
consumer.subscribe([topic])
while unfinished:
    record = consumer.poll()
    if not record.error():
        print(f"{time.time()} {topic} {record.value().decode()}", flush=True)
        consumer.commit(record, asynchronous=False)
    elif record.error().code() == KafkaError._PARTITION_EOF:
        unfinished.discard(record.partition())
    else:
        raise KafkaException(record.error())
consumer.close()
