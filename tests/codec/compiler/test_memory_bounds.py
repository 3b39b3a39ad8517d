"""Tests that lengths in the input cannot make the compiled codec use unbounded memory.

Covers K5 of docs/dev/requirements.md.
"""

from __future__ import annotations

import tracemalloc
from contextlib import suppress

import pytest

import kafkaproto
from kafkaproto.backends.compiler import runtime
from kafkaproto.codec import REFUSALS
from kafkaproto.messages import (
    CreateTopicsRequest,
    FetchResponse,
    MetadataRequest,
    MetadataResponse,
    UnregisterControllerRequest,
    WriteTxnMarkersRequest,
)
from tests.codec.property.all_paths import decode_with_all, get_codec

MAX_PEAK_BYTES = 100_000
"""Far less than any of the declared lengths would need."""
# The cache limits of kafkaproto.backends.compiler.runtime, and enough lengths to exceed them.
MAX_CACHED_LENGTHS = 128
MAX_CACHED_PACKERS = 512
MANY_LENGTHS = range(1, 3000)


@pytest.mark.parametrize(
    ("message_class", "version", "hex_data"),
    [
        pytest.param(MetadataRequest, 12, "ffffffff07", id="compact topic count"),
        pytest.param(MetadataRequest, 12, "ffffffff0f", id="negative topic count"),
        pytest.param(MetadataRequest, 0, "7fffffff", id="int32 topic count"),
        pytest.param(MetadataRequest, 12, "02" + "00" * 16 + "ffffffff07", id="string length"),
        pytest.param(
            MetadataResponse, 12, "00000000 01 01 00000000 02 0000 01" + "00" * 17 + "ffffff7f", id="partition count"
        ),
        pytest.param(FetchResponse, 12, "00" * 10 + "ffffffff07", id="topic count of a fetch"),
        pytest.param(WriteTxnMarkersRequest, 1, "c0843d", id="a million markers"),
        pytest.param(UnregisterControllerRequest, 0, "00000000 ffffffff0f", id="tagged field count"),
        pytest.param(UnregisterControllerRequest, 0, "00000000 01 01 ffffffff07", id="tagged field size"),
        pytest.param(CreateTopicsRequest, 2, "00000001 0001 61 00000000 0001 000f4241", id="assignment count"),
    ],
)
def test_declared_length_is_not_allocated(message_class: type[kafkaproto.Message], version: int, hex_data: str) -> None:
    """Each input is the start of a message, and ends with a huge count or length."""
    data = bytes.fromhex(hex_data) + bytes(20)
    # This also builds the codecs, so that compiling them is not measured.
    decode_with_all(message_class.NAME, version, data)
    codec = get_codec(message_class.NAME, version)
    tracemalloc.start()
    with suppress(*REFUSALS):
        codec.read(data, 0)
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < MAX_PEAK_BYTES


def test_cache_of_string_readers_is_bounded():
    readers = runtime.TextThen(shift=1, then="hB")
    for length in MANY_LENGTHS:
        assert callable(readers[length])
    assert len(readers) <= MAX_CACHED_LENGTHS


def test_cache_of_array_readers_is_bounded():
    readers = runtime.Numbers(shift=0, code="i")
    for length in MANY_LENGTHS:
        assert callable(readers[length])
    assert len(readers) <= MAX_CACHED_LENGTHS


def test_cache_of_packers_is_bounded():
    int32 = ("i", 1)  # struct format, number of values
    compact_int32_array = ("B", 1, "i")  # format of the length, amount added to it, format of an element
    packers = runtime.Packs([int32, compact_int32_array, compact_int32_array])
    for first_length in MANY_LENGTHS:
        second_length = first_length % 200
        assert callable(packers[first_length, second_length])
    assert len(packers) <= MAX_CACHED_PACKERS


def test_cache_of_varints_is_bounded():
    varints = runtime.Varints()
    for length in MANY_LENGTHS:
        assert len(varints[length]) in (1, 2)
    assert len(varints) <= MAX_CACHED_LENGTHS
