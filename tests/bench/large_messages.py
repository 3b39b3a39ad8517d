"""Peak memory and processor time of ``explain`` for messages with a million elements, beside a tenth of that."""

import os
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import kafkaproto
from kafkaproto import UnknownTag
from kafkaproto.messages import MetadataRequest, RequestHeader
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import with_length
from kafkaproto.records import Compression, Record, encode_batch
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.bench.traffic import build_produce_exchange

PART = "large-messages"
FULL_COUNT = 10**6
MEMORY_LIMIT_MB = 300
_LIMIT = "the limit"
_TENTH = "a tenth of the size"
_TAGS_PER_TOPIC = 100


def _encode_topics(count):
    """Encode the body of a Metadata v1 request with ``count`` topics named "a"."""
    return count.to_bytes(4) + b"\0\1a" * count


def _encode_request_frame(count):
    header = RequestHeader(request_api_key=ApiKey.METADATA, request_api_version=1, client_id="bench")
    return with_length(kafkaproto.encode(header, version=1) + _encode_topics(count))


def _encode_unknown_tags(count):
    tags = [UnknownTag(number, b"a") for number in range(_TAGS_PER_TOPIC)]
    topic = MetadataRequestTopic(name="a", unknown_tagged_fields=tags)
    return kafkaproto.encode(MetadataRequest(topics=[topic] * (count // _TAGS_PER_TOPIC)), version=9)


def _encode_tagged_array(count):
    """A PartitionChangeRecord whose only tagged field is the ISR."""
    message = kafkaproto.SchemaSet.bundled().message("PartitionChangeRecord")(isr=list(range(count)))
    return kafkaproto.encode(message, version=0)


def build_produce_frame(count, compression=Compression.NONE):
    batch = encode_batch([Record(b"a", offset=offset) for offset in range(count)], compression=compression)
    request, _, version = build_produce_exchange(batch)
    return kafkaproto.encode_request(request, version)


class Shape(NamedTuple):
    """An input that is built from a number of elements, with the arguments and the exit code of ``explain``."""

    build: Callable[[int], bytes]
    arguments: list[str]
    exit_code: int = 0


SHAPES = {
    "topics": Shape(_encode_topics, ["MetadataRequest", "1"]),
    "topics in a request frame": Shape(_encode_request_frame, []),
    "topics, damaged at the end": Shape(
        lambda count: _encode_topics(count)[:-1], ["MetadataRequest", "1"], exit_code=1
    ),
    "unknown tags": Shape(_encode_unknown_tags, ["MetadataRequest", "9"]),
    "int32s in a tagged field": Shape(_encode_tagged_array, ["PartitionChangeRecord", "0"]),
    "records": Shape(build_produce_frame, ["--request-frame"]),
    "compressed records": Shape(lambda count: build_produce_frame(count, Compression.ZSTD), ["--request-frame"]),
}

_MEASURED = (("topics", "text"), ("topics", "json"), ("records", "text"))
TARGETS = (
    Target(
        "explain of a million elements, memory against 300 MB",
        operation=PART,
        against=_LIMIT,
        cases=(PART,),
        aggregate=max,
        must=1,
        aim=None,
        at_most=True,
        part=PART,
    ),
    Target(
        "explain of a million elements, time against a tenth",
        operation=PART,
        against=_TENTH,
        cases=(PART,),
        aggregate=max,
        must=13,
        aim=10,
        at_most=True,
        part=PART,
    ),
)

_EXPLAIN = """
import resource, sys
from kafkaproto.tools.inspect.kafkaproto_command import main
resource.setrlimit(resource.RLIMIT_AS, (2**30, 2**30))
code = main(["explain", "--raw", *sys.argv[1:]])
# getrusage would also count the memory of the parent process.
print(next(line for line in open("/proc/self/status") if line.startswith("VmHWM")), file=sys.stderr)
sys.exit(code)
"""


def measure_rows():
    """Yield a memory row and a time row for each measured shape and output format."""
    if sys.platform != "linux":
        print("skipping the rows of large messages: their memory is read from Linux's /proc")
        return
    for shape, output_format in _MEASURED:
        _, tenth_seconds = measure(shape, output_format, FULL_COUNT // 10)
        peak_mb, seconds = measure(shape, output_format, FULL_COUNT)
        title = f"explain of a million {shape} as {output_format}"
        yield Row(f"{title}, peak memory", "MB", peak_mb, MEMORY_LIMIT_MB, against=_LIMIT, case=PART, operation=PART)
        yield Row(f"{title}, processor time", "s", seconds, tenth_seconds, against=_TENTH, case=PART, operation=PART)


def measure(shape, output_format, count):
    """The peak resident memory in MB and the processor seconds of the command, within 1 GiB of address space."""
    build, arguments, exit_code = SHAPES[shape]
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "message")
        path.write_bytes(build(count))
        command = [sys.executable, "-c", _EXPLAIN, *arguments, "--format", output_format, "--file", path]
        before = os.times()
        result = subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
        after = os.times()
    assert result.returncode == exit_code, result.stderr
    # The last line has the form "VmHWM: 1234 kB".
    peak_kib = int(result.stderr.split()[-2])
    seconds = after.children_user + after.children_system - before.children_user - before.children_system
    return peak_kib * 1024 / 10**6, seconds
