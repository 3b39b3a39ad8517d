"""Checks that the C codec raises MemoryError whichever of its allocations fails.

A failure may crash the interpreter, so test_memory_safety.py runs this script in its own process.
"""

import _testcapi
import random
from collections.abc import Callable

from kafkaproto.records import DECOMPRESSED_LIMIT, Header, Record, decode_batch, encode_batch
from kafkaproto.records.backend import _in_c
from kafkaproto.records.batch import HEADER, IN_C
from tests.codec.property.all_paths import get_codec
from tests.support.codec.random_messages import random_message
from tests.support.recordings.corpora import walk_structs

SEED = 5
VERSIONS_BY_MESSAGE = {"MetadataResponse": 12, "ApiVersionsResponse": 4, "CreateTopicsRequest": 7}
ALLOCATIONS_TO_FAIL = range(1, 400)
START_OF_DATA = 0
HEADER_ARGUMENT_COUNT = 8


def count_memory_errors(function: Callable[..., object], *arguments: object) -> int:
    """Call the function repeatedly, each time failing a later allocation, and count the MemoryErrors."""
    error_count = 0
    for allocation in ALLOCATIONS_TO_FAIL:
        _testcapi.set_nomemory(allocation, allocation + 1)
        try:
            function(*arguments)
        except MemoryError:
            error_count += 1
        finally:
            _testcapi.remove_mem_hooks()
    return error_count


def fail_message_allocations(rng: random.Random, name: str, version: int) -> int:
    """Encode and decode a random message with failing allocations, and return the number of MemoryErrors."""
    message = random_message(rng, name, version)
    for _, struct in walk_structs(message):
        struct.unknown_tagged_fields = ()
    native = get_codec(name, version).native
    data = native.encode(message)
    return count_memory_errors(native.encode, message) + count_memory_errors(native.decode, data, START_OF_DATA)


def fail_record_allocations() -> int:
    """Write and read records with failing allocations, and return the number of MemoryErrors."""
    records = [Record(b"x" * 3000, key=b"key", headers=(Header("a", b"b"),), offset=offset) for offset in range(5)]
    data = encode_batch(records, log_append_time=1000)
    calls = [
        (IN_C.write, records, *[0] * HEADER_ARGUMENT_COUNT),
        (IN_C.read_header, data, START_OF_DATA, True, DECOMPRESSED_LIMIT),
        (iter, decode_batch(data)),
        (_in_c.read, data, HEADER.size, len(records), 0, 0),
    ]
    return sum(count_memory_errors(*call) for call in calls)


def main() -> None:
    rng = random.Random(SEED)
    error_count = sum(fail_message_allocations(rng, name, version) for name, version in VERSIONS_BY_MESSAGE.items())
    error_count += fail_record_allocations()
    assert error_count > 100, "too few allocations failed for the check to be meaningful"


if __name__ == "__main__":
    main()
