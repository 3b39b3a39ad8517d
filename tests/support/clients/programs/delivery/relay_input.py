"""The input of ``switchable_relay.py``."""

import argparse
from collections.abc import Callable, Mapping

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Message, TopicPartition

POLL_TIMEOUT_S = 0.2


class Input:
    """The consumer, and how far it has read."""

    def __init__(self, options: argparse.Namespace, settings: Mapping[str, object]) -> None:
        self.consumer = Consumer(
            {
                "bootstrap.servers": options.bootstrap_server,
                "group.id": options.group,
                "auto.offset.reset": "earliest",
                "isolation.level": "read_committed",
                "enable.auto.commit": False,
                "enable.partition.eof": True,
                # The client reports a partition's end only after an empty response.
                "fetch.wait.max.ms": 100,
                **settings,
            }
        )
        self._partitions_at_end: set[int] = set()
        self.on_assign: Callable[[list[TopicPartition]], None] = lambda _: None
        self.on_revoke: Callable[[], None] = lambda: None
        """It is called only in an orderly rebalance: neither for lost partitions, nor at the close."""

    def subscribe(self, topic: str) -> None:
        self.consumer.subscribe(
            [topic], on_assign=self._handle_assignment, on_revoke=lambda *_: self.on_revoke(), on_lost=lambda *_: None
        )

    def close(self) -> None:
        self.on_revoke = lambda: None
        self.consumer.close()

    @property
    def is_caught_up(self) -> bool:
        assigned = {partition.partition for partition in self.consumer.assignment()}
        return bool(assigned) and assigned <= self._partitions_at_end

    def poll(self) -> Message | None:
        message = self.consumer.poll(POLL_TIMEOUT_S)
        if message is None:
            return None
        if message.error() is None:
            self._partitions_at_end.discard(message.partition())
            return message
        if message.error().code() != KafkaError._PARTITION_EOF:
            raise KafkaException(message.error())
        self._partitions_at_end.add(message.partition())
        return None

    def commit(self, offsets: list[TopicPartition]) -> None:
        check_partitions(self.consumer.commit(offsets=offsets, asynchronous=False))

    def rewind(self) -> None:
        """Seek back to the committed offsets."""
        self._partitions_at_end.clear()
        for partition in self.fetch_start_offsets(self.consumer.assignment()):
            self.consumer.seek(partition)

    def fetch_start_offsets(self, partitions: list[TopicPartition]) -> list[TopicPartition]:
        """Return the committed offset of each partition, or else ``OFFSET_BEGINNING``, which is negative."""
        committed = self.consumer.committed(partitions)
        check_partitions(committed)
        for partition in committed:
            if partition.offset < 0:
                partition.offset = OFFSET_BEGINNING
        return committed

    def _handle_assignment(self, _: Consumer, partitions: list[TopicPartition]) -> None:
        self._partitions_at_end.clear()
        self.on_assign(partitions)


def check_partitions(partitions: list[TopicPartition]) -> None:
    for partition in partitions:
        if partition.error is not None:
            raise KafkaException(partition.error)
