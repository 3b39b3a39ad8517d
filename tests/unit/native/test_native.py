"""Tests the limits and the memory safety of the C codec, which must run no Python code while it works (K3, K5).

What it reads and writes is compared with the other codecs in ``tests/property/test_all_paths.py``.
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
from pathlib import Path
from typing import Any

import pytest

from kafkaproto import DecodeError, Message, SchemaSet
from kafkaproto.errors import Refused
from kafkaproto.layout.nodes import MAX_ELEMENTS, MAX_TAGS, MAX_TEXT
from kafkaproto.messages import ApiVersionsResponse, MetadataRequest, UnregisterControllerRequest
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.native import backend
from kafkaproto.records import BatchError, Header, Record, decode_batch, encode_batch
from kafkaproto.records.batch import HEADER
from tests.property.all_paths import get_codec
from tests.property.random_messages import PAIRS, random_damage, random_message
from tests.unit.codec.samples import encode_varint

pytestmark = pytest.mark.skipif(backend == "pure", reason="the codec in C was not built, or is turned off")

ROOT = Path(__file__).parents[3]


def read_in_c(name: str, version: int, data: bytes) -> Any:
    native = get_codec(name, version).native
    assert native is not None
    message, _ = native.decode(data, 0)
    return message


def write_in_c(message: Message, version: int) -> bytes:
    native = get_codec(type(message).NAME, version).native
    assert native is not None
    return native.encode(message)


def run_python(program: str) -> str:
    """Run a program in a new process, check that it does not crash, and return its output."""
    command = [sys.executable, "-X", "faulthandler", "-c", program]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    process = subprocess.run(command, capture_output=True, text=True, check=False, env=environment)
    assert process.returncode == 0, process.stderr
    return process.stdout


@pytest.mark.parametrize(
    ("name", "version", "limit", "build_data"),
    [
        # One topic with a long name, and many topics with empty names.
        ("MetadataRequest", 0, MAX_TEXT, lambda size: b"\0\0\0\1" + size.to_bytes(2, "big") + b"x" * size),
        ("MetadataRequest", 0, MAX_ELEMENTS, lambda count: count.to_bytes(4, "big") + bytes(2 * count)),
        # A response without API keys, whose unknown tagged fields are empty. Their number is a varint of two bytes.
        (
            "ApiVersionsResponse",
            3,
            MAX_TAGS,
            lambda count: b"\0\0\1" + bytes(4) + encode_varint(count) + b"\x64\0" * count,
        ),
    ],
    ids=["text", "elements", "tags"],
)
def test_limits_are_those_of_the_layout(
    name: str, version: int, limit: int, build_data: Callable[[int], bytes]
) -> None:
    """``native.h`` repeats the limits of the Python layout, so the two could drift apart."""
    read_in_c(name, version, build_data(limit))
    with pytest.raises(Refused):
        read_in_c(name, version, build_data(limit + 1))


class MutatingInt(int):
    """A number whose comparison changes the message that it is in."""

    message: ApiVersionsResponse

    def __eq__(self, other: object) -> bool:
        self.message.api_keys.clear()
        return False

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = None  # type: ignore[assignment]


def test_no_comparison_in_python_is_called() -> None:
    message = ApiVersionsResponse(api_keys=[ApiVersion()], finalized_features_epoch=MutatingInt(5))
    MutatingInt.message = message
    with pytest.raises(Refused):
        write_in_c(message, version=3)
    assert message.api_keys == [ApiVersion()]


def test_garbage_collector_never_sees_a_partly_built_list() -> None:
    """The collector's callback reads the last item of each list, which crashes if that item isn't there yet."""
    output = run_python("""
import gc
import kafkaproto
from kafkaproto.messages import MetadataResponse
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic

partitions = [MetadataResponsePartition(replica_nodes=[number]) for number in range(500)]
message = MetadataResponse(topics=[MetadataResponseTopic(name="a", partitions=partitions)])
data = kafkaproto.encode(message, 12)
looks = 0

def look(phase, info):
    global looks
    looks += 1
    for tracked in gc.get_objects():
        if type(tracked) is list and tracked:
            tracked[-1]

gc.callbacks.append(look)
gc.set_threshold(10)
for _ in range(5):
    assert kafkaproto.decode(MetadataResponse, 12, data) == message
    assert kafkaproto.encode(message, 12) == data
print(looks > 0, gc.isenabled())
""")
    assert output == "True True\n"


def test_codec_works_in_subinterpreters() -> None:
    """Each interpreter has its own message classes, so the codec must not share state between them."""
    output = run_python("""
import sys
if sys.version_info < (3, 13):
    import _xxsubinterpreters as interpreters
    execute = interpreters.run_string
else:
    import _interpreters as interpreters
    execute = interpreters.exec
program = '''
import kafkaproto
from kafkaproto.messages import UnregisterControllerRequest as Request
from kafkaproto.records import Record, decode_batch, encode_batch
assert kafkaproto.backend == "native"
for _ in range(100):
    request = kafkaproto.decode(Request, 0, bytes.fromhex("0000270600"))
    assert type(request) is Request
    assert kafkaproto.encode(request, 0).hex() == "0000270600"
    assert decode_batch(encode_batch([Record(b"a")])).records() == [Record(b"a")]
'''
exec(program)
others = [interpreters.create() for _ in range(2)]
for interpreter in (*others, others[0]):
    failed = execute(interpreter, program)
    assert failed is None, failed
interpreters.destroy(others[0])
exec(program)
failed = execute(others[1], program)
assert failed is None, failed
interpreters.destroy(others[1])
exec(program)
print("done")
""")
    assert output == "done\n"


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
    return [intact, *damaged]


def count_blocks() -> int:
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
            with suppress(BatchError):
                decode_batch(data, verify=False).records()

    # The first rounds fill caches.
    for _ in range(3):
        run_all_inputs()
    before = count_blocks()
    for _ in range(10):
        run_all_inputs()
    assert count_blocks() - before < 50


def try_write_in_c(message: Message, version: int) -> bytes | None:
    try:
        return write_in_c(message, version)
    except Refused:
        return None


def test_layouts_are_freed_with_the_classes_that_they_hold() -> None:
    """A class may hold its own codec. The garbage collector finds such a cycle."""
    from kafkaproto.native.program import program

    class Fresh(UnregisterControllerRequest):
        __slots__ = ()

    codec = program(get_codec("UnregisterControllerRequest", version=0).layout, {"UnregisterControllerRequest": Fresh})
    assert type(codec.decode(bytes(5), 0)[0]) is Fresh
    Fresh.kept = codec  # type: ignore[attr-defined]
    class_reference = weakref.ref(Fresh)
    del codec, Fresh
    gc.collect()
    assert class_reference() is None


def test_any_failed_allocation_raises_memory_error() -> None:
    """Python's own test module makes the nth request for memory fail."""
    pytest.importorskip("_testcapi")
    output = run_python("""
import _testcapi, random
from kafkaproto.records import Record, Header
from kafkaproto.records.backend import _in_c
from tests.golden.corpora import walk_structs
from tests.property.all_paths import get_codec
from tests.property.random_messages import random_message

rng = random.Random(5)
calls = []
for name, version in (("MetadataResponse", 12), ("ApiVersionsResponse", 4), ("CreateTopicsRequest", 7)):
    message = random_message(rng, name, version)
    for _, struct in walk_structs(message):
        struct.unknown_tagged_fields = ()
    native = get_codec(name, version).native
    data = native.encode(message)
    calls += [(native.encode, (message,)), (native.decode, (data, 0))]
records = [Record(b"x" * 3000, key=b"key", headers=(Header("a", b"b"),), offset=offset) for offset in range(5)]
start = base_offset = base_timestamp = 0
data = _in_c.write(records, base_offset, base_timestamp)
calls.append((_in_c.write, (records, base_offset, base_timestamp)))
calls.append((_in_c.read, (data, start, len(records), base_offset, base_timestamp)))
failed = 0
for call, arguments in calls:
    for number in range(1, 400):
        _testcapi.set_nomemory(number, number + 1)
        try:
            call(*arguments)
        except MemoryError:
            failed += 1
        finally:
            _testcapi.remove_mem_hooks()
print(failed > 100)
""")
    assert output == "True\n"


@pytest.mark.parametrize("value", [bytearray(4), "text", None])
def test_only_bytes_are_read(value) -> None:
    with pytest.raises(TypeError, match="where bytes belong"):
        read_in_c("MetadataRequest", version=0, data=value)


@pytest.mark.parametrize("offset", [-1, 5, 2**62])
def test_offset_outside_the_data_is_rejected(offset: int) -> None:
    native = get_codec("MetadataRequest", version=0).native
    with pytest.raises(Refused):
        native.decode(bytes(4), offset)


def test_truncated_message_raises_decode_error_in_the_public_api() -> None:
    with pytest.raises(DecodeError):
        SchemaSet.bundled().decode(MetadataRequest, 0, bytes(3))


def test_request_decoding_falls_back_to_python() -> None:
    """The C codec declines the first request of an API, types other than bytes, and invalid frames."""
    codec = SchemaSet(SchemaSet.bundled().definitions)
    frame = codec.encode_request(UnregisterControllerRequest(controller_id=5), 0, correlation_id=7, client_id="me")
    for data in (frame, frame, bytearray(frame), memoryview(frame)):
        request = codec.decode_request(data)  # type: ignore[arg-type]
        assert request.body == UnregisterControllerRequest(controller_id=5)
        assert request.correlation_id == 7
    unknown_api_key = frame[:4] + b"\x7f\xff" + frame[6:]
    for broken in (b"", frame[:7], frame[:-1], unknown_api_key):
        with pytest.raises(DecodeError):
            codec.decode_request(broken)
