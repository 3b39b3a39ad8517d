"""Compares the mock's UnregisterController throughput with franz-go's kfake and a bare trio listener.

Each server is a separate process. One load generator drives them in turn, and reports the CPU time per request of the
server and of itself. The mock runs both with its default of one log line per request, written to a file, and without
logging, like kfake. The bare listener responds without parsing.

A `Row` is one measurement, together with its baseline from the same benchmark run.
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
    """Each connection sends a burst of requests at once, and the next burst when it has all responses."""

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

_MOCK_COMMAND = [sys.executable, "-m", "mockcontroller", "--listen=127.0.0.1:0", "--release=4.4", "--behaviour=vanilla"]
_BARE_COMMAND = [sys.executable, "-m", "tests.bench.bare"]
_ROUNDS = 30
"""Many short rounds, so that each server has some in which nothing else keeps the machine busy."""

_BARE_NAME = "a bare trio listener"
_KFAKE_NAME = "kfake"
_YARDSTICKS = (_BARE_NAME, _KFAKE_NAME)
_QUIET_MOCK_NAME = "serve"
_LOG_LEVELS = {_QUIET_MOCK_NAME: "warning", "serve, a log line each": "info"}
"""The log level of each mock. A mock's name is also the operation of its rows."""


class _Server(NamedTuple):
    port: str
    pid: int
    request_hex: str


class _Figures(NamedTuple):
    """The load generator's output: requests per second, and the CPU time per request in µs."""

    rate: float
    generator_cpu_us: float
    server_cpu_us: float


def measure_rows() -> Iterator[Row]:
    """Yield the rows for each shape of load, with each server's best round."""
    with ExitStack() as stack, tempfile.TemporaryFile() as log:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        load_generator = programs.build_load_generator(directory)
        if load_generator is None:
            return
        kfake = programs.build_kfake(directory)
        servers = {name: stack.enter_context(context) for name, context in _list_servers(log, kfake)}
        for shape in _SHAPES:
            runs_by_server = _run_rounds(load_generator, servers, shape, log)
            case = f"{shape.connection_count} × {shape.burst_size}"
            yield from _build_rate_rows(case, runs_by_server)
            yield from _build_cpu_rows(case, runs_by_server)


def _run_rounds(
    load_generator: Path, servers: dict[str, _Server], shape: _LoadShape, log: IO[bytes]
) -> dict[str, list[_Figures]]:
    """Put the load on the servers in turn, and empty their log after each round."""
    runs_by_server: dict[str, list[_Figures]] = {name: [] for name in servers}
    for _ in range(_ROUNDS):
        for name, server in servers.items():
            runs_by_server[name].append(_run_load(load_generator, server, shape))
        log.truncate(0)
    return runs_by_server


def _build_rate_rows(case: str, runs_by_server: dict[str, list[_Figures]]) -> Iterator[Row]:
    rates = {name: max(run.rate for run in runs) for name, runs in runs_by_server.items()}
    baselines = [name for name in _YARDSTICKS if name in rates]
    for mock_name in _LOG_LEVELS:
        for baseline in baselines:
            yield Row(
                f"{mock_name}, connections × in flight: {case}",
                unit="requests/s",
                own=rates[mock_name],
                yardstick=rates[baseline],
                against=baseline,
                case=case,
                operation=mock_name,
            )


def _build_cpu_rows(case: str, runs_by_server: dict[str, list[_Figures]]) -> Iterator[Row]:
    times = {name: min(run.server_cpu_us for run in runs) for name, runs in runs_by_server.items()}
    baseline_times = {name: times[name] for name in _YARDSTICKS if name in times}
    # The load generator must need far less time than the server, or it would be the bottleneck.
    baseline_times["the load"] = min(run.generator_cpu_us for runs in runs_by_server.values() for run in runs)
    for baseline, baseline_time in baseline_times.items():
        yield Row(
            f"processor time of a request, connections × in flight: {case}",
            unit="µs",
            own=times[_QUIET_MOCK_NAME],
            yardstick=baseline_time,
            against=baseline,
            case=case,
            operation="processor time",
        )


def _list_servers(log: IO[bytes], kfake: Path | None) -> Iterator[tuple[str, AbstractContextManager[_Server]]]:
    """Yield each server's name, and the context manager that runs it."""
    for mock_name, level in _LOG_LEVELS.items():
        yield mock_name, _run_server([*_MOCK_COMMAND, f"--log-level={level}"], log, _UNREGISTER)
    yield _BARE_NAME, _run_server(_BARE_COMMAND, log, _UNREGISTER)
    if kfake is not None:
        yield _KFAKE_NAME, _run_server([str(kfake)], log, _HEARTBEAT)


@contextmanager
def _run_server(arguments: list[str], log: IO[bytes], request: str) -> Iterator[_Server]:
    """Start a server and wait for its ready line. ``request`` is the hex frame to send it."""
    with subprocess.Popen(arguments, stdout=subprocess.PIPE, stderr=log, text=True) as process:
        try:
            assert process.stdout is not None
            address = json.loads(process.stdout.readline())["bootstrap_controller"]
            _host, port = address.split(":")
            yield _Server(port, process.pid, request_hex=request.replace(" ", ""))
        finally:
            process.send_signal(signal.SIGTERM)


def _run_load(load_generator: Path, server: _Server, shape: _LoadShape) -> _Figures:
    """Run the generator once. load.c describes its arguments and its output."""
    command = [
        str(load_generator),
        server.port,
        str(server.pid),
        server.request_hex,
        str(shape.connection_count),
        str(shape.burst_size),
        str(shape.bursts_per_connection),
    ]
    result = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=300)
    return _Figures(*map(float, result.stdout.split()))
