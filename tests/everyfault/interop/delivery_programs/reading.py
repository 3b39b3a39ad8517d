"""Reads a topic record by record, on confluent-kafka."""

from confluent_kafka import Consumer, KafkaError, KafkaException

SETTINGS = {
    "auto.offset.reset": "earliest",
    "enable.auto.commit": False,
    "enable.partition.eof": True,
    "fetch.wait.max.ms": 50,
}


def create_consumer(servers, group, entries=()):
    """Return a consumer without auto-commit. ``entries`` are further settings, each as NAME=VALUE."""
    settings = SETTINGS | dict(entry.split("=") for entry in entries)
    return Consumer({"bootstrap.servers": servers, "group.id": group, **settings})


def read_records(consumer, topic, idle_timeout=-1):
    """Yield records until each partition is at its end, or none has arrived for ``idle_timeout`` seconds."""
    partitions = set(consumer.list_topics(topic).topics[topic].partitions)
    finished = set()
    # A new assignment starts at the committed offsets again.
    consumer.subscribe([topic], on_assign=lambda *_: finished.clear())
    while finished != partitions and (record := consumer.poll(idle_timeout)) is not None:
        if not record.error():
            yield record
        elif record.error().code() == KafkaError._PARTITION_EOF:
            finished.add(record.partition())
        else:
            raise KafkaException(record.error())
