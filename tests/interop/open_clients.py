"""A producer and a consumer of confluent-kafka that stay open, as a program. Its argument is ``bootstrap.servers``.

The producer sends ``early``, and once the consumer has read that, ``late``. The program ends when both were read, and
prints them.
"""

from __future__ import annotations

import sys
import time

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

TOPIC = "open"
MOST_TIME_S = 120.0


def main(bootstrap: str) -> None:
    """See above."""
    known: dict[str, str | int | float | bool] = {"bootstrap.servers": bootstrap}
    admin = AdminClient(known)
    admin.create_topics([NewTopic(TOPIC, 2, 1)])[TOPIC].result()
    producer = Producer(known)
    consumer = Consumer({**known, "group.id": "open", "auto.offset.reset": "earliest"})
    consumer.subscribe([TOPIC])
    producer.produce(TOPIC, "early")
    found: list[str] = []
    ends = time.monotonic() + MOST_TIME_S
    while len(found) < 2 and time.monotonic() < ends:
        producer.poll(0)
        message = consumer.poll(0.1)
        value = None if message is None or message.error() else message.value()
        if value is not None:
            found.append(value.decode())
            if len(found) == 1:
                producer.produce(TOPIC, "late")
    producer.flush()
    consumer.close()
    print(*found)


if __name__ == "__main__":
    main(sys.argv[1])
