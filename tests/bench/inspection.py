"""JSON conversion, dump-log, explain and tap, each beside the tool that people would otherwise use."""

import json
import os
import resource
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from contextlib import contextmanager
from pathlib import Path

import kafkaproto
from kafkaproto.messages import CreateTopicsRequest, MetadataResponse
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic
from kafkaproto.records import iter_batches, restamp
from mockcontroller.real_kafka.errors import KafkaUnavailable
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import KafkaTools
from tests.bench import loading, programs, traffic
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.bench.timing import microseconds

PART = "inspection"
TARGETS = tuple(
    Target(f"{case} against {against}", PART, against, (case,), max, must, aim, most=True, part=PART)
    for case, against, must, aim in (
        ("to_json of 10,000 partitions", "json.dumps", 2, 1),
        ("from_json of 10,000 partitions", "json.loads", 3, 1),
        ("dump-log of 10 MB", "DumpLogSegments", 0.6, 0.3),
        ("dump-log of 100 MB", "DumpLogSegments", 1.5, 0.8),
        ("explain of a 50 MB capture", "tshark", 1, None),
        ("tap, 1 MB Fetch responses", "a direct connection", 1.5, 1.2),
    )
)

_KAFKAPROTO = str(Path(sys.executable).with_name("kafkaproto"))


def rows():
    with tempfile.TemporaryDirectory() as directory:
        yield from json_rows()
        for measure in (dump_log_rows, explain_rows, tap_rows):
            yield from measure(Path(directory))


def _row(case, unit, own, yardstick):
    (target,) = [target for target in TARGETS if case in target.cases]
    return Row(case, unit, own, yardstick, target.against, case, PART)


def _cpu_seconds(*command, environment=None):
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True, env=environment)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def json_rows():
    nodes = {"replica_nodes": [1, 2, 3], "isr_nodes": [1, 2, 3]}
    partitions = [MetadataResponsePartition(partition_index=index, **nodes) for index in range(10)]
    topics = [MetadataResponseTopic(name=f"t{n}", topic_id=uuid.uuid4(), partitions=partitions) for n in range(1000)]
    message = MetadataResponse(topics=topics)
    text = json.dumps(kafkaproto.to_json(message, 12))
    form = json.loads(text)
    calls = {
        "to_json": lambda: kafkaproto.to_json(message, 12),
        "dumps": lambda: json.dumps(form),
        "from_json": lambda: kafkaproto.from_json(MetadataResponse, 12, form),
        "loads": lambda: json.loads(text),
    }
    times = microseconds(calls, 10)
    for ours, theirs in (("to_json", "dumps"), ("from_json", "loads")):
        yield _row(f"{ours} of 10,000 partitions", "µs", times[ours], times[theirs])


def dump_log_rows(directory):
    """A metadata log with ten records per batch. The JVM has the options of Kafka's own script."""
    try:
        tools = KafkaTools("4.4.0")
    except KafkaUnavailable as error:
        print(f"without the rows that need Kafka: {error}")
        return
    loading.write(directory, 20_000, 10)
    (segment,) = directory.glob("*/*.log")
    batches = list(iter_batches(segment.read_bytes()))
    java = [tools.java, "-Xmx256M", "-XX:+UseG1GC", "-cp", tools.distribution.classpath]
    for megabytes in (10, 100):
        with segment.open("wb") as file:
            offset = 0
            while file.tell() < megabytes * 10**6:
                for batch in batches:
                    file.write(restamp(batch.raw, offset, 1))
                    offset += batch.count
        options = ["--cluster-metadata-decoder", "--files", segment]
        theirs = _cpu_seconds(*java, main_class("kafka-dump-log", tools.version), *options)
        yield _row(f"dump-log of {megabytes} MB", "s of CPU", _cpu_seconds(_KAFKAPROTO, "dump-log", *options), theirs)


def explain_rows(directory):
    """tshark prints its line per packet, with its built-in Kafka dissector."""
    if shutil.which("tshark") is None:
        print("without the row that needs tshark")
        return
    path = directory / "traffic.pcap"
    with path.open("wb") as file:
        traffic.write_capture(file, 50 * 10**6, traffic.mixed())
    commands = [_KAFKAPROTO, "explain", "--file", path], ["tshark", "-n", "-d", "tcp.port==9092,kafka", "-r", path]
    # An installed package has its bytecode, so the first pair writes it, whatever this environment says.
    environment = {**os.environ, "PYTHONPYCACHEPREFIX": str(directory / "bytecode"), "PYTHONDONTWRITEBYTECODE": ""}
    pairs = [[_cpu_seconds(*command, environment=environment) for command in commands] for _ in range(5)]
    yield _row("explain of a 50 MB capture", "s of CPU", *map(min, zip(*pairs, strict=True)))


def tap_rows(directory):
    """Consecutive fetches of single-record batches from kfake, by a client that only decodes the response."""
    kfake = programs.kfake(directory)
    if kfake is None:
        return
    with _process(kfake) as ready:
        server = json.loads(ready)["bootstrap_controller"]
        tap = _process(_KAFKAPROTO, "tap", "--listen", "127.0.0.1:0", "--to", server)
        with tap as listening, _client(server) as direct, _client(listening.split()[-1]) as tapped:
            topic = CreatableTopic(name=traffic.TOPIC, num_partitions=1, replication_factor=1)
            fetch = traffic.fetch_request(direct(CreateTopicsRequest(topics=[topic]), 7).topics[0].topic_id)
            request, _, version = traffic.produce(traffic.batch(1))
            for _ in range(4000):
                direct(request, version)
            times = {tapped: [], direct: []}
            for _ in range(15):
                for send, rounds in times.items():
                    start = time.perf_counter()
                    for _ in range(20):
                        assert len(send(fetch, 17).responses[0].partitions[0].records) > 10**6
                    rounds.append((time.perf_counter() - start) / 20 * 1000)
    yield _row("tap, 1 MB Fetch responses", "ms of wall time", *map(statistics.median, times.values()))


@contextmanager
def _process(*command):
    """Yields the first line of a process; ``cat`` discards the rest."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        ready = process.stdout.readline()
        with subprocess.Popen(["cat"], stdin=process.stdout, stdout=subprocess.DEVNULL):
            try:
                yield ready
            finally:
                process.terminate()


@contextmanager
def _client(address):
    with socket.create_connection(address.split(":"), timeout=30) as connection, connection.makefile("rb") as file:

        def send(request, version):
            connection.sendall(kafkaproto.encode_request(request, version))
            length = file.read(4)
            frame = length + file.read(int.from_bytes(length))
            return kafkaproto.decode_response(frame, request.schema().api_key, version).body

        yield send
