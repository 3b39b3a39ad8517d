"""Clusters that one resident process makes, as many as a large suite of tests has, beside processes of their own."""

from __future__ import annotations

import json
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from tests.bench.rows import Row

CLUSTERS = 1000
_PROCESSES = 10
_MOCK = [sys.executable, "-m", "mockcontroller"]


def rows() -> Iterator[Row]:
    """Time by the clock, and memory, of one cluster of one node."""
    process_ms, process_mb = _processes()
    with subprocess.Popen([*_MOCK, "serve", "--log-level", "error"], stdout=subprocess.PIPE) as serving:
        assert serving.stdout is not None
        url = json.loads(serving.stdout.readline())["control"]
        _make(url)
        before = _memory_mb(serving.pid)
        begin = time.perf_counter()
        for _ in range(CLUSTERS):
            _make(url)
        each_ms = (time.perf_counter() - begin) * 1000 / CLUSTERS
        each_mb = (_memory_mb(serving.pid) - before) / CLUSTERS
        serving.terminate()
    against = "a process for each"
    yield Row(
        f"a cluster over HTTP, the average of {CLUSTERS:,}", "ms", each_ms, process_ms, against, "cluster", "make"
    )
    yield Row("its memory", "MB", each_mb, process_mb, against, "cluster", "memory")


def _make(url: str) -> None:
    request = urllib.request.Request(f"{url}/clusters", b"{}", {"Content-Type": "application/json"})
    with urllib.request.urlopen(request) as answer:
        assert answer.status == 201


def _processes() -> tuple[float, float]:
    """Milliseconds to the ready line, and MB; the best of several starts."""
    found = []
    for _ in range(_PROCESSES):
        begin = time.perf_counter()
        with subprocess.Popen(
            [*_MOCK, "--listen", "127.0.0.1:0"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
        ) as process:
            assert process.stdout is not None
            process.stdout.readline()
            found.append(((time.perf_counter() - begin) * 1000, _memory_mb(process.pid)))
            process.terminate()
    return min(found)


def _memory_mb(pid: int) -> float:
    status = Path(f"/proc/{pid}/status").read_text("utf-8")
    return next(int(line.split()[1]) for line in status.splitlines() if line.startswith("VmRSS:")) / 1024
