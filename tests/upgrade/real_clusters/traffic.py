"""A producer that writes to every topic with acks=all while a cluster is upgraded."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import confluent_kafka

_INTERVAL_S = 0.2
# An idempotent producer would need the quorum for its id. Duplicates do no harm, since only losses are looked for.
_CONFIG = {"acks": "all", "enable.idempotence": False, "request.timeout.ms": 2000, "message.timeout.ms": 4000}


class Traffic(ExitStack):
    """A background producer that sends the number of each round to every topic.

    Acknowledged values are added to ``topics.acknowledged``.
    """

    def __init__(self, topics):
        super().__init__()
        self._topics = topics
        self._producer = confluent_kafka.Producer(topics.make_client_config() | _CONFIG)
        self._stopping = threading.Event()
        self._last_acknowledged = dict.fromkeys(topics, 0)
        self.round = 0

    def __enter__(self):
        future = self.enter_context(ThreadPoolExecutor(1)).submit(self._produce)
        self.callback(future.result)
        self.callback(self._stopping.set)
        return self

    def list_written_after(self, round_number):
        """The topics that have acknowledged a record of a later round."""
        return {topic for topic, last in self._last_acknowledged.items() if last > round_number}

    def _produce(self):
        while not self._stopping.wait(_INTERVAL_S):
            self.round += 1
            for topic in self._last_acknowledged:
                self._producer.produce(topic, str(self.round), partition=0, on_delivery=self._record_delivery)
            self._producer.poll(0)
        self._producer.flush()

    def _record_delivery(self, error, message):
        if error is None:
            topic = message.topic()
            self._topics.acknowledged[topic].add(message.value())
            self._last_acknowledged[topic] = max(self._last_acknowledged[topic], int(message.value()))
