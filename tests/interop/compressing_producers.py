"""Records the compressed batches that real producers send to a real broker, which are the sources of the batch vectors.

``python -m tests.interop.compressing_producers`` rewrites ``recordings.json`` in ``kafkaproto/fixtures/batches``.
It needs Java and Go. Each producer compresses with its defaults. It is only made to put all records into one batch,
without a producer id.
"""

import json
import subprocess

import confluent_kafka

from kafkaproto.fixtures.batches.recordings import CONTENTS, RECORDINGS
from kafkaproto.messages import FetchRequest, FetchResponse
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.protocol.addresses import Address
from kafkaproto.records import iter_batches
from mockcontroller import running
from mockcontroller.real_kafka.quorum_member import send_request
from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.clients.clients import DRIVERS_DIRECTORY
from tests.support.real_kafka.java_programs import run_java
from tests.support.releases import NEWEST

PRODUCERS = ("java", "librdkafka", "sarama", "franz-go")
COMPRESSIONS = ("gzip", "snappy", "lz4", "zstd")
TIMEOUT_S = 60
FETCH_VERSION = 12
"""The last version with topic names."""


def format_lines(records):
    return [f"{record.timestamp} {record.key.decode()} {record.value.decode()}" for record in records]


def send_with_java(server, records):
    run_java(KafkaTools(NEWEST), "CompressingProducer.java", [server, *format_lines(records)])
    return f"kafka-clients {NEWEST}"


def send_with_librdkafka(server, records):
    for compression in COMPRESSIONS:
        config = {"bootstrap.servers": server, "compression.type": compression, "linger.ms": 1000 * TIMEOUT_S}
        producer = confluent_kafka.Producer(config)
        for record in records:
            producer.produce(compression, record.value, record.key, timestamp=record.timestamp)
        assert producer.flush(TIMEOUT_S) == 0
    version, _ = confluent_kafka.libversion()
    return f"librdkafka {version}"


def send_with_go(library, server, records):
    command = ["go", "run", "./compressing-producer", library, server]
    lines = "\n".join(format_lines(records))
    return subprocess.check_output(command, cwd=DRIVERS_DIRECTORY / "go", input=lines, text=True).strip()


def send(producer, server, records):
    """Send one batch with each compression to the topic of that name. Return the library's name and version."""
    if producer == "java":
        return send_with_java(server, records)
    if producer == "librdkafka":
        return send_with_librdkafka(server, records)
    return send_with_go(producer, server, records)


def fetch_batches(server, topic):
    partition = FetchPartition(partition_max_bytes=2**20)
    request = FetchRequest(topics=[FetchTopic(topic=topic, partitions=[partition])])
    response = send_request(Address.parse(server), request, FETCH_VERSION, FetchResponse)
    return list(iter_batches(response.responses[0].partitions[0].records))


def record_batches():
    """Return the entries of ``recordings.json``. A broker stores a compressed batch as its producer has written it."""
    topics = [f"{name}:1" for name in COMPRESSIONS]
    # The default retention would delete the records, whose timestamps are old.
    with running(real_brokers=1, real_broker_property="log.retention.ms=-1", topic=topics) as mock:
        sendings = [
            {"producer": producer, "version": send(producer, mock.bootstrap_server, records), "content": content}
            for producer in PRODUCERS
            for content, records in CONTENTS.items()
        ]
        return [
            {"compression": compression, **sending, "batch": batch.raw.hex()}
            for compression in COMPRESSIONS
            for sending, batch in zip(sendings, fetch_batches(mock.bootstrap_server, compression), strict=True)
        ]


if __name__ == "__main__":
    RECORDINGS.write_text(json.dumps(record_batches(), indent=2) + "\n", "ascii")
