"""Tests that the C codec neither corrupts nor leaks memory.

It must run no Python code while it works, since that code could change the objects in use. It raises `Refused` for an
input that it leaves to the Python codec. This covers K3 and K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import gc
import os
import random
import subprocess
import sys
import threading
import weakref
from collections.abc import Callable
from contextlib import suppress
from functools import partial

import pytest

from kafkaproto import Message
from kafkaproto.backends.native import backend
from kafkaproto.errors import EncodeError, Refused
from kafkaproto.messages import ApiVersionsResponse, MetadataRequest, UnregisterControllerRequest
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.records import BatchError, Compression, Header, Record, decode_batch, encode_batch
from kafkaproto.records.batch import HEADER
from tests.codec.native.c_codec import read_in_c, write_in_c
from tests.codec.property.all_paths import get_codec
from tests.support.codec.random_messages import PAIRS, random_damage, random_message
from tests.support.paths import ROOT

pytestmark = pytest.mark.skipif(backend == "pure", reason="the codec in C was not built, or is turned off")

MAX_BLOCK_GROWTH = 50
"""Tolerates allocations of the interpreter itself, over more than 10,000 calls."""


def check_script_succeeds(name: str) -> None:
    """Run a script of this package in a new process, and check that it neither fails nor crashes."""
    command = [sys.executable, "-X", "faulthandler", "-m", f"tests.codec.native.{name}"]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    process = subprocess.run(command, capture_output=True, text=True, check=False, env=environment)
    assert process.returncode == 0, process.stderr


class MutatingInt(int):
    """A number whose comparison changes the message that it is in."""

    message: ApiVersionsResponse

    def __eq__(self, other: object) -> bool:
        self.message.api_keys.clear()
        return False

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = None


def test_no_comparison_in_python_is_called() -> None:
    message = ApiVersionsResponse(api_keys=[ApiVersion()], finalized_features_epoch=MutatingInt(5))
    MutatingInt.message = message
    with pytest.raises(Refused):
        write_in_c(message, version=3)
    assert message.api_keys == [ApiVersion()]


def test_garbage_collector_never_sees_a_partly_built_list() -> None:
    check_script_succeeds("garbage_collection_check")


@pytest.mark.extended
def test_codec_works_in_subinterpreters() -> None:
    check_script_succeeds("subinterpreter_check")


def run_interleaved(*targets: Callable[[], None]) -> None:
    """Run each function in a thread, with thread switches as frequent as possible, until all have returned."""
    switch_interval = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    try:
        threads = [threading.Thread(target=target) for target in targets]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    finally:
        sys.setswitchinterval(switch_interval)


def test_encoding_is_atomic_while_another_thread_changes_the_message() -> None:
    """Each writer encodes the message as it was at one moment: with all its topics, or with none."""
    topics = [MetadataRequestTopic(name=f"topic-{number}") for number in range(50)]
    message = MetadataRequest(topics=topics[:])
    whole = write_in_c(message, version=12)
    empty = write_in_c(MetadataRequest(topics=[]), version=12)
    written: set[bytes] = set()
    writer_finished = threading.Event()

    def write() -> None:
        for _ in range(2000):
            written.add(write_in_c(message, version=12))
        writer_finished.set()

    def change() -> None:
        while not writer_finished.is_set():
            message.topics = []
            message.topics = topics[:]

    run_interleaved(write, write, change)
    assert written <= {whole, empty}


def try_write_in_c(message: Message, version: int) -> bytes | None:
    try:
        return write_in_c(message, version)
    except Refused:
        return None


def build_message_calls(rng: random.Random) -> list[Callable[[], object]]:
    """Build calls that encode random messages, and decode them both intact and damaged."""
    calls = []
    for name, version in rng.sample(PAIRS, 60):
        message = random_message(rng, name, version)
        intact = try_write_in_c(message, version) or b""
        damaged = [random_damage(rng, intact) for _ in range(20)]
        calls.append(partial(write_in_c, message, version))
        calls += [partial(read_in_c, name, version, data) for data in (intact, *damaged)]
    return calls


def build_batches(rng: random.Random) -> list[bytes]:
    """Build an intact batch, and copies with damaged records."""
    records = [Record(b"value", key=b"key", headers=[Header("a", b"b")], offset=offset) for offset in range(20)]
    intact = encode_batch(records)
    damaged = [intact[: HEADER.size] + random_damage(rng, intact[HEADER.size :]) for _ in range(50)]
    compressed = encode_batch(records, compression=Compression.GZIP, log_append_time=1000)
    return [intact, *damaged, *[compressed] * 10]


def count_blocks() -> int:
    # The interpreter's cache of attribute lookups keeps their names, and takes many rounds to fill.
    clear_caches = getattr(sys, "_clear_internal_caches", None) or sys._clear_type_cache
    clear_caches()
    gc.collect()
    return sys.getallocatedblocks()


def test_neither_successful_nor_rejected_calls_leak_memory(seed: int) -> None:
    rng = random.Random(seed)
    calls = build_message_calls(rng)
    batches = build_batches(rng)

    def run_all_inputs() -> None:
        for call in calls:
            with suppress(Refused):
                call()
        for data in batches:
            with suppress(BatchError, EncodeError):
                batch = decode_batch(data, verify=False)
                encode_batch(list(batch), compression=batch.compression)

    def measure_growth() -> int:
        before = count_blocks()
        for _ in range(10):
            run_all_inputs()
        return count_blocks() - before

    # The first rounds fill caches.
    for _ in range(3):
        run_all_inputs()
    # The count is that of the whole process. A leak shows in every measurement, unlike the work of other threads.
    assert any(measure_growth() < MAX_BLOCK_GROWTH for _ in range(3))


def test_layouts_are_freed_with_the_classes_that_they_hold() -> None:
    """A class may hold its own codec. The garbage collector finds such a cycle."""
    from kafkaproto.backends.native.program import program  # Needs the C extension, which may be missing.

    class TemporaryRequest(UnregisterControllerRequest):
        __slots__ = ()

    codec = program(
        get_codec("UnregisterControllerRequest", version=0).layout, {"UnregisterControllerRequest": TemporaryRequest}
    )
    message, _end_offset = codec.decode(write_in_c(UnregisterControllerRequest(), version=0), 0)
    assert type(message) is TemporaryRequest
    TemporaryRequest.kept = codec
    class_reference = weakref.ref(TemporaryRequest)
    del message, codec, TemporaryRequest
    gc.collect()
    assert class_reference() is None


@pytest.mark.extended
def test_any_failed_allocation_raises_memory_error() -> None:
    pytest.importorskip("_testcapi")
    check_script_succeeds("allocation_failure_check")
