"""Compares creating many clusters in one resident process with starting a process for each."""

from __future__ import annotations

import json
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from http import HTTPStatus
from pathlib import Path

from mockcontroller import running_cluster
from tests.bench.rows import Row
from tests.support.mocks.layouts import separate_roles

CLUSTERS = 1000
_PROCESSES = 10
_STARTS = 50
_MOCK = [sys.executable, "-m", "mockcontroller"]


def measure_rows() -> Iterator[Row]:
    """Yield the wall time and the memory per single-node cluster, and the cost of separate roles."""
    process_ms, process_mb = _measure_process()
    with subprocess.Popen([*_MOCK, "serve", "--log-level", "error"], stdout=subprocess.PIPE) as server:
        assert server.stdout is not None
        url = json.loads(server.stdout.readline())["control"]
        _create_cluster(url)
        before = _read_memory_mb(server.pid)
        start = time.perf_counter()
        for _ in range(CLUSTERS):
            _create_cluster(url)
        each_ms = (time.perf_counter() - start) * 1000 / CLUSTERS
        each_mb = (_read_memory_mb(server.pid) - before) / CLUSTERS
        server.terminate()
    against = "a process for each"
    yield Row(
        f"a cluster over HTTP, the average of {CLUSTERS:,}",
        "ms",
        each_ms,
        process_ms,
        against=against,
        case="cluster",
        operation="make",
    )
    yield Row("its memory", "MB", each_mb, process_mb, against=against, case="cluster", operation="memory")
    yield Row(
        "a start of three controllers and three brokers in Python, wall time",
        "ms",
        _measure_start(nodes=separate_roles()),
        _measure_start(nodes="1=4.4,2=4.4,3=4.4", broker_listen="127.0.0.1:0"),
        against="three combined nodes",
        case="roles",
        operation="make",
    )


def _measure_start(**options) -> float:
    """Return the milliseconds until a cluster in this process serves, for the fastest of several starts."""
    samples = []
    for _ in range(_STARTS):
        start = time.perf_counter()
        with running_cluster(**options):
            samples.append((time.perf_counter() - start) * 1000)
    return min(samples)


def _create_cluster(url: str) -> None:
    request = urllib.request.Request(f"{url}/clusters", b"{}", {"Content-Type": "application/json"})
    with urllib.request.urlopen(request) as response:
        assert response.status == HTTPStatus.CREATED


def _measure_process() -> tuple[float, float]:
    """Return the milliseconds until the ready line and the memory in MB, for the fastest of several starts."""
    samples = []
    for _ in range(_PROCESSES):
        start = time.perf_counter()
        with subprocess.Popen(
            [*_MOCK, "--listen", "127.0.0.1:0"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
        ) as process:
            assert process.stdout is not None
            process.stdout.readline()
            elapsed_ms = (time.perf_counter() - start) * 1000
            samples.append((elapsed_ms, _read_memory_mb(process.pid)))
            process.terminate()
    return min(samples)


def _read_memory_mb(pid: int) -> float:
    status = Path(f"/proc/{pid}/status").read_text("utf-8")
    return next(int(line.split()[1]) for line in status.splitlines() if line.startswith("VmRSS:")) / 1024
