"""The main loop of a service, on confluent-kafka."""

import signal
import threading

from confluent_kafka import KafkaError, KafkaException

POLL_S = 0.1
stopping = threading.Event()


def handle_sigterm():
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())


def read_until_stopped(consumer, *topics):
    """Yield records until SIGTERM."""
    consumer.subscribe(list(topics))
    while not stopping.is_set():
        record = consumer.poll(POLL_S)
        if record is None:
            continue
        if not record.error():
            yield record
        elif record.error().code() != KafkaError._PARTITION_EOF:
            raise KafkaException(record.error())
