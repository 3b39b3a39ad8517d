"""A program with a confluent-kafka producer and consumer that stay open. Its argument is ``bootstrap.servers``.

The producer sends ``early``, and once the consumer has read that, ``late``. The program prints both when they were
read. It has no time limit, since only its caller knows when a real broker is ready.
"""

import sys

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

TOPIC = "open"
POLL_INTERVAL_S = 0.1


def read_next_value(producer, consumer):
    """Serve both clients until the consumer receives a record, and return its value."""
    while True:
        producer.poll(0)
        record = consumer.poll(POLL_INTERVAL_S)
        if record is not None and not record.error():
            return record.value().decode()


def main(bootstrap):
    connection = {"bootstrap.servers": bootstrap}
    admin = AdminClient(connection)
    creations = admin.create_topics([NewTopic(TOPIC, num_partitions=2, replication_factor=1)])
    creations[TOPIC].result()
    producer = Producer(connection)
    consumer = Consumer({**connection, "group.id": "open", "auto.offset.reset": "earliest"})
    consumer.subscribe([TOPIC])

    values = []
    for value in ("early", "late"):
        producer.produce(TOPIC, value)
        values.append(read_next_value(producer, consumer))

    producer.flush()
    consumer.close()
    print(*values)


if __name__ == "__main__":
    main(sys.argv[1])
