"""JSON conversion, dump-log, explain and tap, each beside the tool that people would otherwise use."""

import json
import os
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
from tests.bench.timing import read_child_cpu_seconds, time_calls
from tests.bench.traffic import build_batch, build_produce_exchange

PART = "inspection"
TARGETS = tuple(
    Target(
        f"{case} against {against}",
        operation=PART,
        against=against,
        cases=(case,),
        aggregate=max,
        must=must,
        aim=aim,
        at_most=True,
        part=PART,
    )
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
_METADATA_API_VERSION = 12
_BATCHES_TO_FILL_A_FETCH = 4000


def measure_rows():
    """Yield the rows of every tool whose baseline is installed."""
    with tempfile.TemporaryDirectory() as directory:
        yield from measure_json()
        for measure in (measure_dump_log, measure_explain, measure_tap):
            yield from measure(Path(directory))


def _build_row(case, unit, own, yardstick):
    (target,) = [target for target in TARGETS if case in target.cases]
    return Row(case, unit, own, yardstick, against=target.against, case=case, operation=PART)


def _time_command(*command, environment=None):
    """Return the CPU seconds that a command takes."""
    before = read_child_cpu_seconds()
    subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True, env=environment)
    return read_child_cpu_seconds() - before


def measure_json():
    """Time the conversion of a large Metadata response to and from its JSON form."""
    nodes = {"replica_nodes": [1, 2, 3], "isr_nodes": [1, 2, 3]}
    partitions = [MetadataResponsePartition(partition_index=index, **nodes) for index in range(10)]
    topics = [MetadataResponseTopic(name=f"t{n}", topic_id=uuid.uuid4(), partitions=partitions) for n in range(1000)]
    message = MetadataResponse(topics=topics)
    text = json.dumps(kafkaproto.to_json(message, _METADATA_API_VERSION))
    json_value = json.loads(text)
    calls = {
        "to_json": lambda: kafkaproto.to_json(message, _METADATA_API_VERSION),
        "dumps": lambda: json.dumps(json_value),
        "from_json": lambda: kafkaproto.from_json(MetadataResponse, _METADATA_API_VERSION, json_value),
        "loads": lambda: json.loads(text),
    }
    times = time_calls(calls, rounds=10)
    for conversion, baseline in (("to_json", "dumps"), ("from_json", "loads")):
        yield _build_row(f"{conversion} of 10,000 partitions", "µs", times[conversion], times[baseline])


def measure_dump_log(directory):
    """Time both tools on a metadata log. The JVM has the options of Kafka's own script."""
    try:
        tools = KafkaTools("4.4.0")
    except KafkaUnavailable as error:
        print(f"skipping the rows that need Kafka: {error}")
        return
    loading.write_directory(directory, record_count=20_000, records_per_batch=10)
    (segment,) = directory.glob("*/*.log")
    batches = list(iter_batches(segment.read_bytes()))
    java = [tools.java, "-Xmx256M", "-XX:+UseG1GC", "-cp", tools.distribution.classpath]
    for megabytes in (10, 100):
        _fill_segment(segment, batches, size=megabytes * 10**6)
        options = ["--cluster-metadata-decoder", "--files", segment]
        java_s = _time_command(*java, main_class("kafka-dump-log", tools.version), *options)
        own_s = _time_command(_KAFKAPROTO, "dump-log", *options)
        yield _build_row(f"dump-log of {megabytes} MB", "s of CPU", own_s, java_s)


def _fill_segment(segment, batches, *, size):
    """Repeat the batches at consecutive offsets until the segment has at least ``size`` bytes."""
    offset = 0
    with segment.open("wb") as file:
        while file.tell() < size:
            for batch in batches:
                file.write(restamp(batch.raw, base_offset=offset, leader_epoch=1))
                offset += batch.count


def measure_explain(directory):
    """Time ``explain`` on a capture, against tshark's line per packet from its built-in Kafka dissector."""
    if shutil.which("tshark") is None:
        print("skipping the row that needs tshark")
        return
    path = directory / "traffic.pcap"
    with path.open("wb") as file:
        traffic.write_capture(file, 50 * 10**6, traffic.build_mixed_exchanges())
    explain = [_KAFKAPROTO, "explain", "--file", path]
    tshark = ["tshark", "-n", "-d", "tcp.port==9092,kafka", "-r", path]
    # An installed package has its bytecode, so the first pair writes it, whatever this environment says.
    environment = {**os.environ, "PYTHONPYCACHEPREFIX": str(directory / "bytecode"), "PYTHONDONTWRITEBYTECODE": ""}
    explain_times = []
    tshark_times = []
    for _ in range(5):
        explain_times.append(_time_command(*explain, environment=environment))
        tshark_times.append(_time_command(*tshark, environment=environment))
    yield _build_row("explain of a 50 MB capture", "s of CPU", min(explain_times), min(tshark_times))


def measure_tap(directory):
    """Time fetches of single-record batches from kfake, with and without the tap."""
    kfake = programs.build_kfake(directory)
    if kfake is None:
        return
    with _start_process(kfake) as ready:
        server = json.loads(ready)["bootstrap_controller"]
        tap = _start_process(_KAFKAPROTO, "tap", "--listen", "127.0.0.1:0", "--to", server)
        with tap as listening, _connect(server) as direct, _connect(listening.split()[-1]) as tapped:
            fetch = traffic.build_fetch_request(_create_filled_topic(direct))
            tapped_ms = []
            direct_ms = []
            for _ in range(15):
                tapped_ms.append(_time_fetch(tapped, fetch))
                direct_ms.append(_time_fetch(direct, fetch))
    yield _build_row(
        "tap, 1 MB Fetch responses", "ms of wall time", statistics.median(tapped_ms), statistics.median(direct_ms)
    )


def _create_filled_topic(send):
    """Create a topic with enough batches to fill a Fetch response, and return its id."""
    topic = CreatableTopic(name=traffic.TOPIC, num_partitions=1, replication_factor=1)
    (created,) = send(CreateTopicsRequest(topics=[topic]), version=7).topics
    request, _, version = build_produce_exchange(build_batch(records=1))
    for _ in range(_BATCHES_TO_FILL_A_FETCH):
        send(request, version)
    return created.topic_id


def _time_fetch(send, request, count=20):
    """Return the mean milliseconds of a fetch."""
    start = time.perf_counter()
    for _ in range(count):
        response = send(request, version=17)
        assert len(response.responses[0].partitions[0].records) > 10**6
    return (time.perf_counter() - start) / count * 1000


@contextmanager
def _start_process(*command):
    """Yields the first line of a process; ``cat`` discards the rest."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        ready = process.stdout.readline()
        with subprocess.Popen(["cat"], stdin=process.stdout, stdout=subprocess.DEVNULL):
            try:
                yield ready
            finally:
                process.terminate()


@contextmanager
def _connect(address):
    """Yield a function that sends a request to this address and returns the response."""
    with socket.create_connection(address.split(":"), timeout=30) as connection, connection.makefile("rb") as file:

        def send(request, version):
            connection.sendall(kafkaproto.encode_request(request, version))
            length = file.read(4)
            frame = length + file.read(int.from_bytes(length))
            return kafkaproto.decode_response(frame, request.schema().api_key, version).body

        yield send
