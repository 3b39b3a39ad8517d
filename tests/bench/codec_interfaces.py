"""Times the codec's interfaces beyond the decoding and encoding of ``bytes``, each at two sizes.

The interfaces are other buffers, the JSON form of unknown tags, ``dump-log --offsets-decoder``, ``==``, ``repr``, and
Fetch responses. The second size is a tenth of the first, so a time that grows faster than its job has two ratios.
"""

import importlib
import json
import os
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

import kafkaproto
from kafkaproto import UnknownTag
from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.messages import (
    HeartbeatRequest,
    MetadataResponse,
    OffsetCommitKey,
    OffsetCommitValue,
    UnregisterControllerRequest,
)
from kafkaproto.records import Record, encode_batch
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import KafkaTools
from tests.bench import peers
from tests.bench.cases import FETCH, build_fetch_response
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.bench.timing import time_calls
from tests.support.child_time import read_child_cpu_seconds
from tests.support.codec.large_messages import build_metadata_response
from tests.support.releases import NEWEST

PART = "codec-interfaces"

_PREFIXES = "decode_prefix over a memoryview of {:,} messages"
_REQUESTS = "decode_request of {:,} memoryviews"
_TO_JSON = "to_json of {:,} partitions with an unknown tag"
_FROM_JSON = "from_json of {:,} partitions that had an unknown tag"
_OFFSETS = "dump-log --offsets-decoder of {:,} records"
_EQUALITY = "== of {:,} partitions"
_REPR = "repr of {:,} partitions"
_FETCH = "decode a Fetch response with {:,} batches"

_MESSAGE_COUNTS = (20_000, 2_000)
_PARTITION_COUNTS = (10_000, 1_000)
_RECORD_COUNTS = (300_000, 30_000)
_BATCH_COUNTS = (100, 10)

_LIMITS = (
    # The job, its sizes, the baseline, and the required and the desired ratio.
    (_PREFIXES, _MESSAGE_COUNTS, "kio", 2, 1),
    (_PREFIXES, _MESSAGE_COUNTS, "bytes", 1.25, 1.1),
    (_REQUESTS, _MESSAGE_COUNTS, "bytes", 1.25, 1.1),
    (_TO_JSON, _PARTITION_COUNTS, "no unknown tag", 1.2, 1.1),
    (_FROM_JSON, _PARTITION_COUNTS, "no unknown tag", 1.2, 1.1),
    (_OFFSETS, _RECORD_COUNTS, "DumpLogSegments", 0.5, 0.33),
    (_EQUALITY, _PARTITION_COUNTS, "kio", 1.2, 1),
    (_REPR, _PARTITION_COUNTS, "kio", 1.5, 1),
    (_FETCH, _BATCH_COUNTS, "kafka-python", 1, None),
)
TARGETS = tuple(
    Target.limit_ratio(PART, job.format(size), against=baseline, must=must, aim=aim)
    for job, sizes, baseline, must, aim in _LIMITS
    for size in sizes
)

_OWN = "own"
_HEARTBEAT_VERSION = 4
_METADATA_VERSION = 12
_OFFSET_COMMIT_VERSION = 3
_COMMITS_PER_BATCH = 10
_COMMAND_ROUNDS = 2
_KAFKAPROTO = str(Path(sys.executable).with_name("kafkaproto"))


def measure_rows(rounds):
    """Yield the rows of every job whose baseline is installed."""
    installed = peers.import_installed()
    for count in _MESSAGE_COUNTS:
        yield from _measure_prefixes(count, rounds, with_kio="kio" in installed)
        yield from _measure_requests(count, rounds)
    for count in _PARTITION_COUNTS:
        yield from _measure_json(count, rounds)
        if "kio" in installed:
            yield from _measure_objects(count, rounds)
    if "kafka-python" in installed:
        for count in _BATCH_COUNTS:
            yield from _measure_fetch(count, rounds)
    yield from _measure_offsets_decoder()


def _compare(case, calls, rounds):
    """Yield a row for each call other than this codec's own."""
    times = time_calls(calls, rounds)
    own_time = times.pop(_OWN)
    for baseline, time in times.items():
        yield Row(case, "µs", own_time, time, against=baseline, case=case, operation=PART)


def _import_kio_reader(module, name):
    message_class = getattr(importlib.import_module(f"kio.schema.{module}"), name)
    return importlib.import_module("kio.serial").entity_reader(message_class)


def _measure_prefixes(count, rounds, *, with_kio):
    """Time a loop that reads consecutive Heartbeat requests from one buffer."""
    messages = [HeartbeatRequest(group_id="orders", generation_id=n, member_id=f"member-{n}") for n in range(count)]
    data = b"".join(kafkaproto.encode(message, _HEARTBEAT_VERSION) for message in messages)
    view = memoryview(bytearray(data))
    read = partial(kafkaproto.decode_prefix, HeartbeatRequest, _HEARTBEAT_VERSION)
    calls = {_OWN: partial(_read_all, read, view), "bytes": partial(_read_all, read, data)}
    if with_kio:
        read_with_kio = _import_kio_reader(f"heartbeat.v{_HEARTBEAT_VERSION}.request", "HeartbeatRequest")
        calls["kio"] = partial(_read_all, read_with_kio, memoryview(data))
    yield from _compare(_PREFIXES.format(count), calls, rounds)


def _read_all(read, data):
    offset = 0
    end = len(data)
    while offset < end:
        _, size = read(data, offset)
        offset += size


def _measure_requests(count, rounds):
    frames = [
        kafkaproto.encode_request(UnregisterControllerRequest(controller_id=n), 0, correlation_id=n, client_id="admin")
        for n in range(count)
    ]
    views = [memoryview(bytearray(frame)) for frame in frames]
    calls = {_OWN: partial(_decode_requests, views), "bytes": partial(_decode_requests, frames)}
    yield from _compare(_REQUESTS.format(count), calls, rounds)


def _decode_requests(frames):
    decode = kafkaproto.decode_request
    for frame in frames:
        decode(frame)


def _measure_json(count, rounds):
    """Time the JSON form of a Metadata response whose last partition has an unknown tag. The form omits the tag."""
    plain = build_metadata_response(count)
    tagged = build_metadata_response(count)
    tagged.topics[-1].partitions[-1].unknown_tagged_fields = (UnknownTag(7, b"later"),)
    messages = {_OWN: tagged, "no unknown tag": plain}
    writers = {name: partial(kafkaproto.to_json, message, _METADATA_VERSION) for name, message in messages.items()}
    yield from _compare(_TO_JSON.format(count), writers, rounds)

    read = partial(kafkaproto.from_json, MetadataResponse, _METADATA_VERSION)
    readers = {name: partial(read, json.loads(json.dumps(write()))) for name, write in writers.items()}
    yield from _compare(_FROM_JSON.format(count), readers, rounds)


def _measure_objects(count, rounds):
    """Time ``==`` and ``repr`` on Metadata responses that each codec has decoded from the same bytes."""
    data = kafkaproto.encode(build_metadata_response(count), _METADATA_VERSION)
    read_with_kio = _import_kio_reader(f"metadata.v{_METADATA_VERSION}.response", "MetadataResponse")
    pairs = {
        _OWN: [kafkaproto.decode(MetadataResponse, _METADATA_VERSION, data) for _ in range(2)],
        "kio": [read_with_kio(data, 0)[0] for _ in range(2)],
    }
    comparisons = {name: partial(_require_equality, *pair) for name, pair in pairs.items()}
    yield from _compare(_EQUALITY.format(count), comparisons, rounds)
    yield from _compare(_REPR.format(count), {name: partial(repr, pair[0]) for name, pair in pairs.items()}, rounds)


def _require_equality(message, other):
    assert message == other


def _measure_fetch(count, rounds):
    """Time the decoding of a response with one batch in each partition. Neither codec reads the batches."""
    data = build_fetch_response(count)
    peer_class = importlib.import_module("kafka.protocol.consumer").FetchResponse
    calls = {
        _OWN: partial(kafkaproto.decode, FETCH.name, FETCH.version, data),
        "kafka-python": partial(peer_class.decode, data, version=FETCH.version),
    }
    yield from _compare(_FETCH.format(count), calls, rounds)


def _measure_offsets_decoder():
    """Time both tools as whole processes. The JVM has the options of Kafka's own script."""
    try:
        tools = KafkaTools(NEWEST)
    except KafkaUnavailable as error:
        print(f"skipping the rows that need Kafka: {error}")
        return
    java = [tools.java, "-Xmx256M", "-XX:+UseG1GC", "-cp", tools.distribution.classpath]
    commands = ([_KAFKAPROTO, "dump-log"], [*java, main_class("kafka-dump-log", tools.version)])
    with tempfile.TemporaryDirectory() as directory:
        # An installed package has cached bytecode, so enable the cache. The first round fills it.
        environment = {**os.environ, "PYTHONPYCACHEPREFIX": directory, "PYTHONDONTWRITEBYTECODE": ""}
        environment.pop("PYTHONUNBUFFERED", None)
        segment = Path(directory) / "00000000000000000000.log"
        options = ["--offsets-decoder", "--files", segment]
        for count in _RECORD_COUNTS:
            _write_offset_commits(segment, count)
            rounds = [
                [_time_command([*command, *options], environment) for command in commands]
                for _ in range(_COMMAND_ROUNDS)
            ]
            own_s, java_s = map(min, zip(*rounds, strict=True))
            case = _OFFSETS.format(count)
            yield Row(case, "s of CPU", own_s, java_s, against="DumpLogSegments", case=case, operation=PART)


def _write_offset_commits(segment, count):
    """Write a segment of __consumer_offsets in which each batch is one group's commit. No two keys are equal."""
    with segment.open("wb") as file:
        for base_offset in range(0, count, _COMMITS_PER_BATCH):
            records = [_build_offset_commit(base_offset, partition) for partition in range(_COMMITS_PER_BATCH)]
            file.write(encode_batch(records, base_offset=base_offset))


def _build_offset_commit(base_offset, partition):
    timestamp = 1_800_000_000_000 + base_offset
    key = OffsetCommitKey(group=f"group-{base_offset}", topic="orders", partition=partition)
    value = OffsetCommitValue(offset=7 * base_offset, leader_epoch=3, commit_timestamp=timestamp)
    return Record(
        _OFFSET_COMMIT_VERSION.to_bytes(2) + kafkaproto.encode(value, _OFFSET_COMMIT_VERSION),
        key=key.schema().api_key.to_bytes(2) + kafkaproto.encode(key, 0),
        offset=base_offset + partition,
        timestamp=timestamp,
    )


def _time_command(command, environment):
    """Return the CPU seconds that a command takes."""
    before = read_child_cpu_seconds()
    subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True, env=environment)
    return read_child_cpu_seconds() - before
