"""Reads the CPU time of child processes."""

from __future__ import annotations

import resource


def read_child_cpu_seconds() -> float:
    """Return the total CPU time of this process's finished children."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime
