"""Measures the wall time of one job in several clients, and checks that all get the same complete result."""

import gc
import re
from collections.abc import Callable
from time import perf_counter, process_time
from typing import Any, NamedTuple

from tests.bench.delay_relay import Exchange

OWN = "own"
"""The name of this project's client or command among its peers."""
_MAX_ROUNDS = 7
_BUDGET_MS = 3000
"""A client takes no further turn once it has used this time, since a slow peer needs a minute for one."""


class Job(NamedTuple):
    """One client's way to do a job. Only ``run`` is timed."""

    run: Callable[[], Any]
    format_result: Callable[[Any], list[str]]
    """Turns the result of ``run`` into lines that are the same for all clients, in any order."""
    prepare: Callable[[], object] = lambda: None


class Round(NamedTuple):
    wall_ms: float
    cpu_ms: float
    """The CPU time of this process, with all threads of the client."""
    exchanges: list[Exchange]


def time_jobs(jobs, expected_names, take_exchanges=list):
    """Return the rounds of each client. The clients take turns, and each result must have all the expected names."""
    rounds = {client: [] for client in jobs}
    first_lines = None
    for _ in range(_MAX_ROUNDS):
        for client, job in jobs.items():
            if sum(earlier.wall_ms for earlier in rounds[client]) > _BUDGET_MS:
                continue
            measured, lines = _time_job(job, take_exchanges)
            rounds[client].append(measured)
            if first_lines is None:
                first_lines = lines
                missing_names = set(expected_names) - set(re.findall(r"[\w.-]+", "\n".join(lines)))
                assert not missing_names, f"the result of {client} lacks {min(missing_names)}"
            assert lines == first_lines, f"the result of {client} differs: {sorted({*lines} ^ {*first_lines})[:4]}"
    return rounds


def find_best_ms(rounds):
    return min(measured.wall_ms for measured in rounds)


def _time_job(job, take_exchanges):
    job.prepare()
    # No client pays for the garbage of another.
    gc.collect()
    take_exchanges()
    start_s, start_cpu_s = perf_counter(), process_time()
    result = job.run()
    wall_ms = (perf_counter() - start_s) * 1000
    cpu_ms = (process_time() - start_cpu_s) * 1000
    return Round(wall_ms, cpu_ms, take_exchanges()), sorted(job.format_result(result))
