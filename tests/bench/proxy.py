"""Producing and consuming through --proxy-brokers, beside a real broker without it. Times are wall times."""

import json
import statistics
import subprocess
import sys
import time
from contextlib import contextmanager

from confluent_kafka import Consumer, Producer, TopicPartition

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from mockcontroller import running
from mockcontroller.real_kafka.tools import KafkaTools
from tests.bench.real_brokers import PART, VERSION
from tests.bench.rows import Row
from tests.bench.targets import Target

DIRECT = "a direct connection"
TARGETS = (
    Target(
        "100 MB through the proxy against directly",
        operation=PART,
        against=DIRECT,
        cases=("records",),
        aggregate=max,
        must=1.5,
        aim=None,
        at_most=True,
        part=PART,
    ),
)
RECORD_COUNT = 100_000
RECORD_BYTES = 1000
_TOPIC = "records"
_WARM_UP_ROUNDS = 4
_ROUNDS = 9
_TIMEOUT_S = 120
_RECORDS_PER_POLL = 1000


def measure_rows():
    """Yield a row for a mock in its own process, and one for an embedded mock."""
    try:
        KafkaTools(VERSION)
    except KafkaUnavailable as error:
        print(f"skipping the rows of the proxy: {error}")
        return
    for location, start in (("own process", _start_process), ("the client's process", _start_embedded)):
        proxied_s = []
        direct_s = []
        with start(proxied=True) as proxied_server, start(proxied=False) as direct_server:
            for round_index in range(_WARM_UP_ROUNDS + _ROUNDS):
                first_offset = round_index * RECORD_COUNT
                proxied_s.append(_produce_and_consume(proxied_server, first_offset))
                direct_s.append(_produce_and_consume(direct_server, first_offset))
        proxied_ms = statistics.median(proxied_s[_WARM_UP_ROUNDS:]) * 1000
        direct_ms = statistics.median(direct_s[_WARM_UP_ROUNDS:]) * 1000
        title = f"produce and consume 100 MB, mock in {location}"
        yield Row(title, "ms", proxied_ms, direct_ms, against=DIRECT, case="records", operation=PART)


@contextmanager
def _start_process(proxied):
    command = [sys.executable, "-m", "mockcontroller", "--listen=127.0.0.1:0", "--real-brokers=1", "--end-with-stdin"]
    command.append(f"--topic={_TOPIC}")
    if proxied:
        command.append("--proxy-brokers")
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as mock:
        yield json.loads(mock.stdout.readline())["bootstrap_server"]


@contextmanager
def _start_embedded(proxied):
    with running(real_brokers=1, proxy_brokers=proxied, topic=_TOPIC) as mock:
        yield mock.bootstrap_server


def _produce_and_consume(server, first_offset):
    """Return the elapsed seconds. Both clients connect first, since their retry timers would hide the proxy's cost."""
    settings = {"bootstrap.servers": server, "log_level": 0}
    producer = Producer({**settings, "queue.buffering.max.messages": RECORD_COUNT})
    # By default the consumer pauses for a second whenever its queue is full.
    consumer = Consumer({**settings, "group.id": "g", "enable.auto.commit": False, "fetch.queue.backoff.ms": 1})
    for client in (producer, consumer):
        client.list_topics(_TOPIC, timeout=_TIMEOUT_S)
    value = bytes(RECORD_BYTES)
    start = time.perf_counter()
    for _ in range(RECORD_COUNT):
        producer.produce(_TOPIC, value, partition=0)
    assert producer.flush(_TIMEOUT_S) == 0
    consumer.assign([TopicPartition(_TOPIC, partition=0, offset=first_offset)])
    consumed_bytes = 0
    for _ in range(RECORD_COUNT // _RECORDS_PER_POLL):
        consumed_bytes += sum(map(len, consumer.consume(_RECORDS_PER_POLL, _TIMEOUT_S)))
    seconds = time.perf_counter() - start
    assert consumed_bytes == RECORD_COUNT * RECORD_BYTES
    consumer.close()
    return seconds
