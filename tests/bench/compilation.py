"""Measures compiling the decoder and the encoder of every message version.

The measurement needs a fresh process, so ``measure_rows`` runs this module, which prints its figures as JSON.
"""

from __future__ import annotations

import json
import statistics
import subprocess
import sys
import tracemalloc
from collections.abc import Iterator
from time import process_time
from typing import NamedTuple

from kafkaproto import SchemaSet
from kafkaproto.codec import Codec
from kafkaproto.layout.resolve import resolve
from tests.bench.rows import Row

_PASSES = 3


def measure_rows() -> Iterator[Row]:
    """Yield CPU times and memory. They have no baseline, so the yardstick is one unit."""
    figures = json.loads(subprocess.check_output([sys.executable, "-m", "tests.bench.compilation"]))
    times_ms = figures["times_ms"]
    version_count = len(times_ms)
    yield _build_row("compile one version both ways: median", statistics.median_high(times_ms), unit="ms")
    yield _build_row("compile one version both ways: the largest message", max(times_ms), unit="ms")
    yield _build_row(f"compile all {version_count} versions both ways", sum(times_ms), unit="ms")
    yield _build_row(f"memory of all {version_count} versions compiled", figures["memory_mb"], unit="MB")


def _build_row(title: str, value: float, *, unit: str) -> Row:
    return Row(title, unit, own=value, yardstick=1, against=f"1 {unit}")


class _CompiledVersion(NamedTuple):
    read: object
    write: object
    cpu_ms: float


def _compile_all() -> Iterator[_CompiledVersion]:
    bundled = SchemaSet.bundled()
    for name in bundled.names:
        schema = bundled.schema(name)
        for version in schema.valid_versions:
            codec = Codec(resolve(schema, version), bundled.message(name))
            start = process_time()
            # These properties compile on first access.
            read = codec.compiled_read
            write = codec.compiled_write
            yield _CompiledVersion(read, write, cpu_ms=(process_time() - start) * 1000)


def _measure_times_ms() -> list[float]:
    """Return the best time of each version."""
    passes = [[version.cpu_ms for version in _compile_all()] for _ in range(_PASSES)]
    return [min(version_times) for version_times in zip(*passes, strict=True)]


def _measure_memory_mb() -> float:
    """Return the memory that is in use while all compiled versions are alive."""
    tracemalloc.start()
    _kept_alive = list(_compile_all())
    allocated_bytes, _peak = tracemalloc.get_traced_memory()
    return allocated_bytes / 2**20


if __name__ == "__main__":
    print(json.dumps({"times_ms": _measure_times_ms(), "memory_mb": _measure_memory_mb()}))
