"""Measures how the mock's cost grows with its nodes, its faults, its restarts and the size of a requested response.

Each row compares a job with a tenth of it, so linear growth has the ratio 10, and a constant cost the ratio 1.
"""

from __future__ import annotations

import gc
import resource
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from time import process_time
from typing import Any, NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import DescribeConfigsRequest
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from mockcontroller import MockCluster, running_cluster
from tests.bench.rows import Row
from tests.bench.server_process import start_mock
from tests.bench.targets import Target

PART = "mock-growth"

_TENTH = "a tenth"
_FIRST_RESTARTS = "the first restarts"
_LIMIT = "the limit"
TARGETS = (
    # Each running node replays the registration of each later one, so a part of this cost is quadratic.
    Target.limit_ratio(PART, "nodes", against=_TENTH, must=25, aim=10),
    Target.limit_ratio(PART, "faults", against=_TENTH, must=12, aim=10),
    Target.limit_ratio(PART, "restarts", against=_FIRST_RESTARTS, must=1.5, aim=1),
    Target.limit_ratio(PART, "response time", against=_TENTH, must=10),
    Target.limit_ratio(PART, "response memory", against=_LIMIT, must=1.25, aim=1),
)

_NODES = 100
_FAULTS = 3000
_RESTARTS = 180
_TIMED_RESTARTS = 6
_RESOURCES = 300_000
"""Their request has 1.5 MB, and asks for a response of about 700 MB."""
_LIMIT_MB = 256 * 2**20 / 10**6
_ADDRESS_SPACE_BYTES = 3 * 2**30
_MAX_ROUNDS = 3


class _Usage(NamedTuple):
    cpu_ms: float
    peak_mb: float


def measure_rows(rounds: int) -> Iterator[Row]:
    """Yield the rows. Each time is the CPU time of the best round."""
    rounds = min(rounds, _MAX_ROUNDS)
    yield _compare_starts(f"start of {_NODES} nodes", "nodes", _build_nodes, _NODES, rounds)
    yield _compare_starts(f"start with {_FAULTS:,} faults", "faults", _build_faults, _FAULTS, rounds)
    yield from _compare_restarts(rounds)
    yield from _compare_responses(rounds)


def _build_nodes(count: int) -> dict[str, Any]:
    return {"nodes": ",".join(f"{node_id}=4.4" for node_id in range(1, count + 1))}


def _build_faults(count: int) -> dict[str, Any]:
    faults = [f"DescribeCluster client_id=client-{index} error=NOT_CONTROLLER optional" for index in range(count)]
    return {**_build_nodes(3), "fault": faults}


def _compare_starts(title: str, case: str, build_options: Callable[[int], Any], count: int, rounds: int) -> Row:
    samples = [(_time_start(build_options(count)), _time_start(build_options(count // 10))) for _ in range(rounds)]
    full_ms, tenth_ms = map(min, zip(*samples, strict=True))
    return Row(title, "ms", full_ms, tenth_ms, against=_TENTH, case=case, operation=PART)


def _time_start(options: dict[str, Any]) -> float:
    """Return the CPU time in ms until a cluster in this process serves."""
    gc.collect()
    start = process_time()
    with running_cluster(**options):
        return (process_time() - start) * 1000


def _compare_restarts(rounds: int) -> Iterator[Row]:
    counts = (0, _RESTARTS // 10, _RESTARTS)
    samples = [[_time_restart_after(count) for count in counts] for _ in range(rounds)]
    first_ms, *later_ms = map(min, zip(*samples, strict=True))
    for count, own_ms in zip(counts[1:], later_ms, strict=True):
        title = f"a restart after {count} restarts"
        yield Row(title, "ms", own_ms, first_ms, against=_FIRST_RESTARTS, case="restarts", operation=PART)


def _time_restart_after(count: int) -> float:
    """Return the mean CPU time in ms of the restarts that follow so many, in a cluster of three combined nodes."""
    with running_cluster(**_build_nodes(3), broker_listen="127.0.0.1:0") as cluster:
        _restart_in_turn(cluster, count)
        gc.collect()
        start = process_time()
        _restart_in_turn(cluster, _TIMED_RESTARTS)
        return (process_time() - start) * 1000 / _TIMED_RESTARTS


def _restart_in_turn(cluster: MockCluster, count: int) -> None:
    for index in range(count):
        node_id = 1 + index % 3
        cluster.stop(node_id)
        cluster.start(node_id)


def _compare_responses(rounds: int) -> Iterator[Row]:
    samples = [(_request_configs(_RESOURCES), _request_configs(_RESOURCES // 10)) for _ in range(min(rounds, 2))]
    full, tenth = map(min, zip(*samples, strict=True))
    build_row = partial(Row, operation=PART)
    title = f"DescribeConfigs that names a topic {_RESOURCES:,} times"
    yield build_row(title, "ms", full.cpu_ms, tenth.cpu_ms, against=_TENTH, case="response time")
    yield build_row("its peak memory", "MB", full.peak_mb, _LIMIT_MB, against=_LIMIT, case="response memory")
    yield build_row("that of a tenth", "MB", tenth.peak_mb, _LIMIT_MB, against=_LIMIT, case="response memory")


def _request_configs(count: int) -> _Usage:
    """Return what a new mock process uses to send the response, or to close the connection instead."""
    topic = DescribeConfigsResource(resource_type=ConfigResourceType.TOPIC, resource_name="t", configuration_keys=None)
    request = DescribeConfigsRequest(resources=[topic] * count, include_synonyms=True)
    with start_mock("--topic", "t") as mock, mock.connect_to_broker() as client:
        resource.prlimit(mock.pid, resource.RLIMIT_AS, (_ADDRESS_SPACE_BYTES, _ADDRESS_SPACE_BYTES))

        def send() -> None:
            with suppress(ConnectionError):
                client.frame(request, version=4)

        return _Usage(mock.measure_cpu_ms(send), mock.read_peak_memory_mb())
