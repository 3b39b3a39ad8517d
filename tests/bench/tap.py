"""Times fetches from kfake, franz-go's mock broker, through ``kafkaproto tap`` and directly."""

import json
import socket
import statistics
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import kafkaproto
from kafkaproto.messages import CreateTopicsRequest
from kafkaproto.messages.create_topics_request import CreatableTopic
from tests.support.codec import traffic
from tests.support.codec.traffic import build_batch, build_produce_exchange

_KAFKAPROTO = Path(sys.executable).with_name("kafkaproto")
_BATCHES_TO_FILL_A_FETCH = 4000
_MIN_FETCHED_BYTES = 10**6
_ROUNDS = 15
_FETCHES_PER_ROUND = 20


class FetchTimes(NamedTuple):
    """The median wall times of a fetch."""

    tapped_ms: float
    direct_ms: float


def time_fetches(kfake):
    """Start the program ``kfake`` and a tap, and fetch single-record batches from them in alternating rounds."""
    tapped_ms = []
    direct_ms = []
    with (
        _start_kfake(kfake) as broker_address,
        _start_tap(broker_address) as tap_address,
        _connect(broker_address) as send_directly,
        _connect(tap_address) as send_through_tap,
    ):
        topic_id = _create_filled_topic(send_directly)
        request = traffic.build_fetch_request(topic_id)
        for _ in range(_ROUNDS):
            tapped_ms.append(_time_round(send_through_tap, request))
            direct_ms.append(_time_round(send_directly, request))
    return FetchTimes(tapped_ms=statistics.median(tapped_ms), direct_ms=statistics.median(direct_ms))


def _create_filled_topic(send):
    """Create a topic with enough batches to fill a Fetch response, and return its id."""
    topic = CreatableTopic(name=traffic.TOPIC, num_partitions=1, replication_factor=1)
    (created,) = send(CreateTopicsRequest(topics=[topic]), version=7).topics
    request, _, version = build_produce_exchange(build_batch(records=1))
    for _ in range(_BATCHES_TO_FILL_A_FETCH):
        send(request, version)
    return created.topic_id


def _time_round(send, request):
    """Return the mean milliseconds of a fetch."""
    start = time.perf_counter()
    for _ in range(_FETCHES_PER_ROUND):
        response = send(request, version=17)
        assert len(response.responses[0].partitions[0].records) > _MIN_FETCHED_BYTES
    return (time.perf_counter() - start) / _FETCHES_PER_ROUND * 1000


@contextmanager
def _start_kfake(program):
    """Yield the broker's address, which it reports under the same key as the mock's ready line."""
    with _start_process(program) as ready_line:
        yield json.loads(ready_line)["bootstrap_controller"]


@contextmanager
def _start_tap(broker_address):
    """Yield the tap's address, which is the last word of its first line."""
    with _start_process(_KAFKAPROTO, "tap", "--listen", "127.0.0.1:0", "--to", broker_address) as ready_line:
        yield ready_line.split()[-1]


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
