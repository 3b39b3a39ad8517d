"""Measures the peak memory and the CPU time of ``explain`` for messages with a million elements.

Memory must stay below a fixed limit. Time must grow about linearly, so its baseline has a tenth of the elements.
"""

import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from tests.bench.large_messages import SHAPES
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.bench.timing import read_child_cpu_seconds

PART = "large-messages"
FULL_COUNT = 10**6
MEMORY_LIMIT_MB = 300
_LIMIT = "the limit"
_TENTH = "a tenth of the size"
_SHAPES_AND_FORMATS = (("topics", "text"), ("topics", "json"), ("records", "text"))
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
        must=11,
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


class Usage(NamedTuple):
    """The peak resident memory and the CPU time of a process."""

    peak_mb: float
    cpu_s: float


def measure_rows():
    """Yield a memory row and a time row for each measured shape and output format."""
    if sys.platform != "linux":
        print("skipping the rows of large messages: their memory is read from Linux's /proc")
        return
    for shape, output_format in _SHAPES_AND_FORMATS:
        tenth = measure_explain(shape, output_format, element_count=FULL_COUNT // 10)
        full = measure_explain(shape, output_format, element_count=FULL_COUNT)
        title = f"explain of a million {shape} as {output_format}"
        yield Row(
            f"{title}, peak memory", "MB", full.peak_mb, MEMORY_LIMIT_MB, against=_LIMIT, case=PART, operation=PART
        )
        yield Row(f"{title}, processor time", "s", full.cpu_s, tenth.cpu_s, against=_TENTH, case=PART, operation=PART)


def measure_explain(shape_name, output_format, *, element_count):
    """Explain one of SHAPES in a new process with 1 GiB of address space, and return its resource usage."""
    shape = SHAPES[shape_name]
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "message")
        path.write_bytes(shape.build(element_count))
        command = [sys.executable, "-c", _EXPLAIN, *shape.arguments, "--format", output_format, "--file", path]
        before = read_child_cpu_seconds()
        result = subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
        cpu_s = read_child_cpu_seconds() - before
    assert result.returncode == shape.exit_code, result.stderr
    # The last line has the form "VmHWM: 1234 kB".
    *_, peak_kib, _unit = result.stderr.split()
    return Usage(peak_mb=int(peak_kib) * 1024 / 10**6, cpu_s=cpu_s)
