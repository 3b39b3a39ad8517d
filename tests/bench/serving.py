"""Compares the mock's UnregisterController throughput with franz-go's kfake and a bare trio listener.

Each server is a separate process. One load generator drives them in turn, and reports the CPU time per request of the
server and of itself. The mock runs both with its default of one log line per request, written to a file, and without
logging, like kfake. The bare listener responds without parsing.
"""

from __future__ import annotations

import json
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path
from typing import IO, NamedTuple

from tests.bench import programs
from tests.bench.rows import Row


class _LoadShape(NamedTuple):
    connection_count: int
    burst_size: int
    bursts_per_connection: int


_SHAPES = (
    _LoadShape(connection_count=1, burst_size=1, bursts_per_connection=1_000),
    _LoadShape(connection_count=1, burst_size=64, bursts_per_connection=300),
    _LoadShape(connection_count=100, burst_size=1, bursts_per_connection=60),
    _LoadShape(connection_count=100, burst_size=16, bursts_per_connection=12),
)

_UNREGISTER = "00000015 005e 0000 00000000 0005 62656e6368 00 0000270f 00"
"""UnregisterController for an unknown controller. It passes through the whole handler, but writes nothing."""

_HEARTBEAT = "0000001a 000c 0004 00000000 0005 62656e6368 00 0267 00000001 026d 00 00"
"""Heartbeat v4 for an unknown group. It is kfake's closest equivalent: a lookup followed by a rejection."""

_MOCK_COMMAND = [
    *(sys.executable, "-m", "mockcontroller", "--listen", "127.0.0.1:0"),
    *("--release", "4.4", "--behaviour", "vanilla", "--log-level"),
]
_BARE_COMMAND = [sys.executable, "-m", "tests.bench.bare"]
_ROUNDS = 30
"""Many short rounds, so that each server has some in which nothing else keeps the machine busy."""

_BARE_NAME = "a bare trio listener"
_KFAKE_NAME = "kfake"
_YARDSTICKS = (_BARE_NAME, _KFAKE_NAME)
_LOG_LEVELS = {"serve": "warning", "serve, a log line each": "info"}
"""The mock's log level for each measured operation."""


class _Server(NamedTuple):
    port: str
    pid: int
    request: str


class _Figures(NamedTuple):
    """The load generator's output: requests per second, and the CPU time per request in µs."""

    rate: float
    load_time: float
    server_time: float


def measure_rows() -> Iterator[Row]:
    """Rows for each shape of load: the best of rounds in which the servers take turns."""
    with ExitStack() as stack, tempfile.TemporaryFile() as log:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        load_generator = programs.build_load_generator(directory)
        if load_generator is None:
            return
        servers = {name: stack.enter_context(context) for name, context in _list_servers(log, directory)}
        for shape in _SHAPES:
            runs_by_server: dict[str, list[_Figures]] = {name: [] for name in servers}
            for _ in range(_ROUNDS):
                for name, server in servers.items():
                    runs_by_server[name].append(_run_load(load_generator, server, shape))
                log.truncate(0)
            yield from _build_rows(f"{shape.connection_count} × {shape.burst_size}", runs_by_server)


def _build_rows(case: str, runs_by_server: dict[str, list[_Figures]]) -> Iterator[Row]:
    rates = {name: max(run.rate for run in runs) for name, runs in runs_by_server.items()}
    for operation in _LOG_LEVELS:
        for against in _YARDSTICKS:
            if against in rates:
                yield Row(
                    f"{operation}, connections × in flight: {case}",
                    "requests/s",
                    rates[operation],
                    rates[against],
                    against=against,
                    case=case,
                    operation=operation,
                )
    # The load generator must need far less time than the server, or it would be the bottleneck.
    times = {name: min(run.server_time for run in runs) for name, runs in runs_by_server.items()}
    times["the load"] = min(run.load_time for runs in runs_by_server.values() for run in runs)
    for against in (*_YARDSTICKS, "the load"):
        if against in times:
            yield Row(
                f"processor time of a request, connections × in flight: {case}",
                "µs",
                times["serve"],
                times[against],
                against=against,
                case=case,
                operation="processor time",
            )


def _list_servers(log: IO[bytes], directory: Path) -> Iterator[tuple[str, AbstractContextManager[_Server]]]:
    for operation, level in _LOG_LEVELS.items():
        yield operation, _run_server([*_MOCK_COMMAND, level], log, _UNREGISTER)
    yield _BARE_NAME, _run_server(_BARE_COMMAND, log, _UNREGISTER)
    program = programs.build_kfake(directory)
    if program is not None:
        yield _KFAKE_NAME, _run_server([str(program)], log, _HEARTBEAT)


@contextmanager
def _run_server(arguments: list[str], log: IO[bytes], request: str) -> Iterator[_Server]:
    """Start a server and wait for its ready line. ``request`` is the hex frame to send it."""
    with subprocess.Popen(arguments, stdout=subprocess.PIPE, stderr=log, text=True) as process:
        try:
            assert process.stdout is not None
            address = json.loads(process.stdout.readline())["bootstrap_controller"]
            yield _Server(address.rpartition(":")[2], process.pid, request.replace(" ", ""))
        finally:
            process.send_signal(signal.SIGTERM)


def _run_load(load_generator: Path, server: _Server, shape: _LoadShape) -> _Figures:
    command = [str(argument) for argument in (load_generator, *server, *shape)]
    result = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=300)
    return _Figures(*map(float, result.stdout.split()))
