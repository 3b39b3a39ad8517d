"""Measures ``explain`` on a large message, in a process of its own."""

import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from tests.support.child_time import read_child_cpu_seconds
from tests.support.codec.large_messages import SHAPES

FULL_COUNT = 10**6

MEMORY_LIMIT_MB = 300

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
