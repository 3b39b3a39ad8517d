"""Compares each inspection tool (JSON conversion, dump-log, explain and tap) with its usual alternative.

A `Row` is one measurement, together with its baseline from the same benchmark run.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import uuid
from pathlib import Path

import kafkaproto
from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.messages import MetadataRequest, MetadataResponse
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic
from kafkaproto.records import iter_batches, restamp
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import KafkaTools
from tests.bench import loading, programs, tap
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.bench.timing import time_calls
from tests.support.child_time import read_child_cpu_seconds
from tests.support.codec import traffic
from tests.support.codec.large_messages import build_metadata_response
from tests.support.releases import NEWEST

PART = "inspection"
TARGETS = (
    Target.limit_ratio(PART, "to_json of 10,000 partitions", against="json.dumps", must=2, aim=1),
    Target.limit_ratio(PART, "from_json of 10,000 partitions", against="json.loads", must=3, aim=1),
    Target.limit_ratio(PART, "dump-log of 10 MB", against="DumpLogSegments", must=0.6, aim=0.3),
    Target.limit_ratio(PART, "dump-log of 100 MB", against="DumpLogSegments", must=1.5, aim=0.8),
    Target.limit_ratio(PART, "explain of a 50 MB capture", against="tshark", must=1),
    Target.limit_ratio(PART, "explain of 20,000 partitions", against="tshark -O kafka", must=3),
    Target.limit_ratio(PART, "explain of 200,000 partitions", against="20,000 partitions", must=11),
    Target.limit_ratio(PART, "tap, 1 MB Fetch responses", against="a direct connection", must=1.5, aim=1.2),
)

_KAFKAPROTO = str(Path(sys.executable).with_name("kafkaproto"))
_METADATA_API_VERSION = 12
_EXPLAIN_ROUNDS = 5
_PARTITIONS = 20_000
_TSHARK = ("tshark", "-n", "-d", f"tcp.port=={traffic.BROKER_ADDRESS.port},kafka")
_TSHARK_METADATA_VERSION = 9


def measure_rows():
    """Yield the rows of every tool whose baseline is installed."""
    with tempfile.TemporaryDirectory() as directory:
        yield from measure_json()
        for measure in (measure_dump_log, measure_explain, measure_tap):
            yield from measure(Path(directory))


def _build_row(case, unit, own, yardstick):
    """Build a row, with the baseline's name from the case's target."""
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
        tools = KafkaTools(NEWEST)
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
    """Time ``explain`` against tshark's built-in Kafka dissector."""
    if shutil.which("tshark") is None:
        print("skipping the rows that need tshark")
        return
    yield from measure_listing(directory)
    yield from measure_one_message(directory)


def measure_listing(directory):
    """Compare a line per request with tshark's line per packet."""
    path = directory / "traffic.pcap"
    with path.open("wb") as file:
        traffic.write_capture(file, traffic.build_mixed_exchanges(), min_bytes=50 * 10**6)
    times = _time_alternately(directory, [_KAFKAPROTO, "explain", "--file", path], [*_TSHARK, "-r", path])
    yield _build_row("explain of a 50 MB capture", "s of CPU", *times)


def measure_one_message(directory):
    """Compare the rows of a large Metadata response with tshark's tree, and with ten times as many partitions."""
    commands = []
    for count in (_PARTITIONS, 10 * _PARTITIONS):
        body = directory / f"metadata-{count}"
        body.write_bytes(kafkaproto.encode(build_metadata_response(count), _TSHARK_METADATA_VERSION))
        commands.append([_KAFKAPROTO, "explain", "MetadataResponse", str(_TSHARK_METADATA_VERSION), "--file", body])

    capture = directory / "metadata.pcap"
    exchange = traffic.Exchange(MetadataRequest(), build_metadata_response(_PARTITIONS), _TSHARK_METADATA_VERSION)
    with capture.open("wb") as file:
        traffic.write_capture(file, [exchange], min_bytes=1)
    tshark = [*_TSHARK, "-O", "kafka", "-r", capture]
    assert subprocess.run(tshark, capture_output=True, check=True).stdout.count(b"Leader ID:") == _PARTITIONS

    tshark_s, explain_s, tenfold_s = _time_alternately(directory, tshark, *commands)
    yield _build_row("explain of 20,000 partitions", "s of CPU", explain_s, tshark_s)
    yield _build_row("explain of 200,000 partitions", "s of CPU", tenfold_s, explain_s)


def _time_alternately(directory, *commands):
    """Return the best CPU time of each command."""
    # An installed package has cached bytecode, so enable the cache. The first round fills it.
    environment = {**os.environ, "PYTHONPYCACHEPREFIX": str(directory / "bytecode"), "PYTHONDONTWRITEBYTECODE": ""}
    rounds = [
        [_time_command(*command, environment=environment) for command in commands] for _ in range(_EXPLAIN_ROUNDS)
    ]
    return [min(times) for times in zip(*rounds, strict=True)]


def measure_tap(directory):
    """Time fetches from kfake, franz-go's mock broker, with and without the tap."""
    kfake = programs.build_kfake(directory)
    if kfake is None:
        return
    times = tap.time_fetches(kfake)
    yield _build_row("tap, 1 MB Fetch responses", "ms of wall time", times.tapped_ms, times.direct_ms)
