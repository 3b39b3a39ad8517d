"""The input of a relay on confluent-kafka."""

from collections.abc import Iterable, Iterator

from confluent_kafka import Consumer, KafkaException, Message, TopicPartition

BATCH_SIZE = 5
POLL_TIMEOUT_S = 0.2


def create_consumer(bootstrap_server: str, group: str, entries: Iterable[str] = ()) -> Consumer:
    """Return a consumer without auto-commit. ``entries`` are further settings, each as NAME=VALUE."""
    return Consumer(
        {
            "bootstrap.servers": bootstrap_server,
            "group.id": group,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "isolation.level": "read_committed",
            **dict(entry.split("=") for entry in entries),
        }
    )


def read_batches(consumer: Consumer, topic: str) -> Iterator[list[Message]]:
    """Yield batches of records until the group has committed the end offsets that the topic had at the start."""
    end_offsets = _read_end_offsets(consumer, topic)
    consumer.subscribe([topic])
    while not _has_committed(consumer, end_offsets):
        batch = consumer.consume(BATCH_SIZE, POLL_TIMEOUT_S)
        for message in batch:
            if message.error():
                raise KafkaException(message.error())
        if batch:
            yield batch


def list_next_offsets(batch: list[Message]) -> list[TopicPartition]:
    """Return the offsets to commit for a batch: in each partition, the one after its last record."""
    last_messages = {message.partition(): message for message in batch}
    return [TopicPartition(last.topic(), last.partition(), last.offset() + 1) for last in last_messages.values()]


def _read_end_offsets(consumer: Consumer, topic: str) -> dict[TopicPartition, int]:
    """Return the end offset of each partition that has records."""
    metadata = consumer.list_topics(topic).topics[topic]
    if metadata.error is not None:
        raise KafkaException(metadata.error)
    end_offsets = {}
    for index in metadata.partitions:
        partition = TopicPartition(topic, index)
        start, end = consumer.get_watermark_offsets(partition)
        if end > start:
            end_offsets[partition] = end
    return end_offsets


def _has_committed(consumer: Consumer, end_offsets: dict[TopicPartition, int]) -> bool:
    committed = consumer.committed(list(end_offsets))
    return all(partition.offset >= end_offsets[partition] for partition in committed)
