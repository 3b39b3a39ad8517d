"""Prints records as a share consumer, and then acknowledges them. Arguments: BOOTSTRAP_SERVER TOPIC GROUP COUNT.

A share consumer cannot see the end of a partition. So it ends after COUNT different records, or when it is idle.
"""

import sys

from confluent_kafka import KafkaException, ShareConsumer

IDLE_TIMEOUT_S = 10

servers, topic, group, count = sys.argv[1:]
values = set()
with ShareConsumer({"bootstrap.servers": servers, "group.id": group}) as consumer:
    consumer.subscribe([topic])
    while len(values) < int(count) and (records := consumer.poll(IDLE_TIMEOUT_S)):
        for record in records:
            if record.error():
                raise KafkaException(record.error())
            print(record.value().decode(), flush=True)
            values.add(record.value())
        # A failed acknowledgement only makes the broker deliver the records again.
        consumer.commit_sync()
