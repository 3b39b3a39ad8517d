"""Measures startup costs: imports, the first use of a message, and the start of the mock."""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from time import perf_counter

from tests.bench.rows import Row
from tests.support.child_time import read_child_cpu_seconds

# Each decoded input is an empty message: zero for an int32, 1 for an empty compact array, and 0 for no tagged fields.
_SCRIPTS = {
    "import kafkaproto": "import kafkaproto",
    "import, first decode of key 94": (
        "import kafkaproto\n"
        "from kafkaproto.messages import UnregisterControllerRequest\n"
        "kafkaproto.decode(UnregisterControllerRequest, 0, bytes(4) + b'\\0')"
    ),
    "import, first decode of the largest message": (
        "import kafkaproto\n"
        "from kafkaproto.messages import StreamsGroupDescribeResponse\n"
        "kafkaproto.decode(StreamsGroupDescribeResponse, 1, bytes(4) + b'\\1\\0')"
    ),
    "import construct": "import construct",
}
_MOCK_COMMAND = [sys.executable, "-m", "mockcontroller", "--listen", "127.0.0.1:0"]
_BARE_LISTENER_COMMAND = [sys.executable, "-m", "tests.bench.bare"]
_SCRIPT_RUNS = 10
_SERVER_STARTS = 16


def measure_rows() -> Iterator[Row]:
    """Yield the best CPU time of each script, and the best wall time of the mock's start."""
    # An installed package has cached bytecode, so enable the cache. Each command's first run fills it.
    with tempfile.TemporaryDirectory() as directory:
        environment = {**os.environ, "PYTHONPYCACHEPREFIX": directory}
        environment.pop("PYTHONDONTWRITEBYTECODE", None)
        yield from _measure_scripts(environment)
        yield _measure_mock_start(environment)


def _measure_scripts(environment: dict[str, str]) -> Iterator[Row]:
    interpreter_ms = _time_script("pass", environment)
    for title, code in _SCRIPTS.items():
        script_ms = _time_script(code, environment) - interpreter_ms
        yield Row(f"{title}, over a bare interpreter", "ms", script_ms, interpreter_ms, against="a bare interpreter")


def _time_script(code: str, environment: dict[str, str]) -> float:
    """Return the best CPU time in ms of an interpreter that runs the code."""
    times_s = []
    for _ in range(_SCRIPT_RUNS):
        before = read_child_cpu_seconds()
        subprocess.run([sys.executable, "-c", code], check=True, env=environment)
        times_s.append(read_child_cpu_seconds() - before)
    return min(times_s) * 1000


def _measure_mock_start(environment: dict[str, str]) -> Row:
    mock_ms = []
    bare_listener_ms = []
    for _ in range(_SERVER_STARTS):
        mock_ms.append(_time_server_start(_MOCK_COMMAND, environment))
        bare_listener_ms.append(_time_server_start(_BARE_LISTENER_COMMAND, environment))
    return Row(
        "start of the mock to its ready line, by the clock",
        unit="ms",
        own=min(mock_ms),
        yardstick=min(bare_listener_ms),
        against="a bare trio listener",
        case="start",
        operation="start",
    )


def _time_server_start(command: list[str], environment: dict[str, str]) -> float:
    """Return the milliseconds from the start of a process to its first line."""
    start = perf_counter()
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=environment) as process:
        assert process.stdout is not None
        first_line = process.stdout.readline()
        elapsed_s = perf_counter() - start
        process.kill()
    assert first_line, f"{command} exited before it was ready"
    return elapsed_s * 1000
