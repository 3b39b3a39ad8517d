"""Measures startup costs: imports, the start of a server, and compiling a message's codec on first use."""

from __future__ import annotations

import os
import statistics
import subprocess
import sys
import tempfile
import tracemalloc
from collections.abc import Iterator
from time import perf_counter, process_time

from kafkaproto import SchemaSet
from kafkaproto.codec import Codec
from kafkaproto.layout.resolve import resolve
from tests.bench.rows import Row
from tests.bench.timing import read_child_cpu_seconds

_SCRIPTS = {
    "import kafkaproto": "import kafkaproto",
    "import, first decode of key 94": (
        "import kafkaproto\n"
        "from kafkaproto.messages import UnregisterControllerRequest\n"
        "kafkaproto.decode(UnregisterControllerRequest, 0, bytes(5))"
    ),
    "import, first decode of the largest message": (
        "import kafkaproto\n"
        "from kafkaproto.messages import StreamsGroupDescribeResponse\n"
        "kafkaproto.decode(StreamsGroupDescribeResponse, 1, bytes(4) + b'\\1\\0')"
    ),
    "import construct": "import construct",
}
_SERVERS = {
    "own": ["-m", "mockcontroller", "--listen", "127.0.0.1:0"],
    "bare": ["-m", "tests.bench.bare"],
}
_SCRIPT_RUNS = 10
_SERVER_STARTS = 15
_COMPILE_PASSES = 3


def measure_rows() -> Iterator[Row]:
    """Yield CPU times, except for the server's start, which is wall time."""
    # An installed package has cached bytecode, so enable the cache regardless of the environment.
    with tempfile.TemporaryDirectory() as directory:
        environment = {**os.environ, "PYTHONPYCACHEPREFIX": directory}
        environment.pop("PYTHONDONTWRITEBYTECODE", None)
        interpreter_ms = _time_script("pass", environment)
        for title, code in _SCRIPTS.items():
            script_ms = _time_script(code, environment) - interpreter_ms
            yield Row(
                f"{title}, over a bare interpreter", "ms", script_ms, interpreter_ms, against="a bare interpreter"
            )
        start_ms = _time_server_starts(environment)
        yield Row(
            "start of the mock to its ready line, by the clock",
            "ms",
            start_ms["own"],
            start_ms["bare"],
            against="a bare trio listener",
            case="start",
            operation="start",
        )
    result = subprocess.run([sys.executable, "-m", "tests.bench.starting"], capture_output=True, text=True, check=True)
    median, largest, total, version_count, memory = (float(figure) for figure in result.stdout.split())
    yield Row("compile one version both ways: median", "ms", median, yardstick=1, against="1 ms")
    yield Row("compile one version both ways: the largest message", "ms", largest, yardstick=1, against="1 ms")
    yield Row(f"compile all {version_count:.0f} versions both ways", "ms", total, yardstick=1, against="1 ms")
    yield Row(f"memory of all {version_count:.0f} versions compiled", "MB", memory, yardstick=1, against="1 MB")


def _time_script(code: str, environment: dict[str, str]) -> float:
    best = float("inf")
    for _ in range(_SCRIPT_RUNS):
        before = read_child_cpu_seconds()
        subprocess.run([sys.executable, "-c", code], check=True, env=environment)
        best = min(best, read_child_cpu_seconds() - before)
    return best * 1000


def _time_server_starts(environment: dict[str, str]) -> dict[str, float]:
    """Milliseconds from the start of each process to its first line; they take turns, and the best counts."""
    best = dict.fromkeys(_SERVERS, float("inf"))
    for _ in range(1 + _SERVER_STARTS):  # the first writes bytecode
        for name, arguments in _SERVERS.items():
            before = perf_counter()
            with subprocess.Popen(
                [sys.executable, *arguments], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=environment
            ) as process:
                assert process.stdout is not None
                process.stdout.readline()
                best[name] = min(best[name], (perf_counter() - before) * 1000)
                process.kill()
    return best


def _measure_compilation() -> tuple[list[float], float]:
    """Return the best compile time of each version in ms, and their total memory in MB. It needs a fresh process."""
    times, _ = _compile_all()
    for _pass in range(_COMPILE_PASSES - 1):
        new_times, _ = _compile_all()
        times = list(map(min, times, new_times))
    tracemalloc.start()
    _, compiled = _compile_all()
    allocated_bytes, _peak = tracemalloc.get_traced_memory()
    megabytes = allocated_bytes / 2**20
    assert len(compiled) == len(times)
    return times, megabytes


def _compile_all() -> tuple[list[float], list[object]]:
    bundled = SchemaSet.bundled()
    times: list[float] = []
    compiled: list[object] = []
    for name in bundled.names:
        for version in bundled.schema(name).valid_versions:
            codec = Codec(resolve(bundled.schema(name), version), bundled.message(name))
            start = process_time()
            compiled.append((codec.compiled_read, codec.compiled_write))
            times.append((process_time() - start) * 1000)
    return times, compiled


if __name__ == "__main__":
    times, megabytes = _measure_compilation()
    print(statistics.median_high(times), max(times), sum(times), len(times), megabytes)
