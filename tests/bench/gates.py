"""Measures the gates of ``kafka-upgrade``: the cost of waiting, of keeping records, and of ``health``."""

import io
import tempfile
import time
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import NamedTuple
from unittest import mock

import trio

from kafkaproto.protocol.releases import RELEASES
from kafkaupgrade.commands import kafka_upgrade
from kafkaupgrade.facts.gate_terms import NO_KEEP_RECORDS
from tests.bench.rows import Row
from tests.bench.server_process import start_mock
from tests.bench.targets import Target
from tests.support.large_cluster import LEADER_ID, write_cluster
from tests.upgrade.property.gates import run_gate
from tests.upgrade.property.simulation import run_virtually
from tests.upgrade.property.specs import ClusterSpec, NodeSpec, TopicSpec
from tests.upgrade.property.startup import simulate

PART = "gates"
PARTITION_COUNT = 200_000
WAIT_S = 40
WAITING = f"bytes of a blocked --wait {WAIT_S}"
ONE_CHECK = "one check"
HEALTH = "health"
OK_TO_STOP = "ok-to-stop"
TARGETS = (
    Target.limit_ratio(PART, WAITING, against=ONE_CHECK, must=1.2),
    Target.limit_ratio(PART, HEALTH, against=OK_TO_STOP, must=1.25),
)
_BLOCKED_EXIT_CODE = 1
_VOTER_IDS = (1, 2, 3)
_BROKER_IDS = (4, 5, 6)
_TOPIC_COUNT = 10
_PARTITIONS_PER_TOPIC = 10


def measure_rows(rounds):
    yield _measure_waiting()
    yield from _measure_comparison()
    yield run_virtually(_measure_health, rounds)


def _measure_waiting():
    with tempfile.TemporaryDirectory() as directory:
        write_cluster(Path(directory), PARTITION_COUNT)
        with start_mock("--from", directory) as server:
            check_mb = _measure_received_mb(server.controller_address, wait_s=0)
            waiting_mb = _measure_received_mb(server.controller_address, wait_s=WAIT_S)
    title = f"read by a blocked ok-to-stop --wait {WAIT_S}, {PARTITION_COUNT:,} partitions"
    return Row(title, "MB", waiting_mb, check_mb, against=ONE_CHECK, case=WAITING, operation=PART)


def _measure_received_mb(address, *, wait_s):
    """Ask to stop the only voter of three that runs, and return what the tool reads."""
    arguments = [OK_TO_STOP, f"--bootstrap-controller={address}", f"--node-id={LEADER_ID}", f"--wait={wait_s}"]
    cost = _measure_cost(arguments, _BLOCKED_EXIT_CODE)
    # A gate that gave up early would look cheap.
    assert cost.wall_s >= wait_s
    return cost.received_mb


def _measure_comparison():
    """Yield the cost of both gates on three brokers that have all partitions, against that without the comparison."""
    topics = [f"--topic=topic-{number}:1000:3" for number in range(PARTITION_COUNT // 1000)]
    # Retention has moved each first offset, so that a comparison must also ask the leaders.
    trimmed = 'ListOffsets times=always edit={"topics": {"partitions": {"offset": 100}}}'
    with start_mock("--nodes", "1=4.4,2=4.4,3=4.4", *topics, "--fault", trimmed) as server:
        for gate in ([HEALTH], [OK_TO_STOP, "--node-id=2"]):
            arguments = [*gate, f"--bootstrap-controller={server.controller_address}"]
            costs = [(_measure_cost(arguments), _measure_cost([*arguments, NO_KEEP_RECORDS])) for _ in range(3)]
            title = f"{gate[0]}, {PARTITION_COUNT:,} partitions"
            for unit, field in (("s", "cpu_s"), ("MB", "received_mb")):
                default, without = (min(getattr(cost, field) for cost in series) for series in zip(*costs, strict=True))
                yield Row(
                    title, unit, default, without, against=NO_KEEP_RECORDS, case=f"{title} {unit}", operation=PART
                )


class _Cost(NamedTuple):
    """What one gate has used. The mock is another process, so the CPU time is the tool's alone."""

    cpu_s: float
    wall_s: float
    received_mb: float


def _measure_cost(arguments, expected_exit_code=0):
    sizes = []
    receive_some = trio.SocketStream.receive_some

    async def record_size(stream, max_bytes=None):
        data = await receive_some(stream, max_bytes)
        sizes.append(len(data))
        return data

    output = io.StringIO()
    start_cpu_s, start_s = time.process_time(), time.monotonic()
    with (
        mock.patch.object(trio.SocketStream, "receive_some", record_size),
        redirect_stdout(output),
        redirect_stderr(output),
    ):
        exit_code = kafka_upgrade.main(arguments)
    assert exit_code == expected_exit_code, output.getvalue()
    assert "first offsets" not in output.getvalue(), output.getvalue()
    return _Cost(time.process_time() - start_cpu_s, time.monotonic() - start_s, sum(sizes) / 10**6)


async def _measure_health(rounds):
    """Return a row with the best times of both gates, from alternating rounds.

    The tool and the nodes share this process, so no start of an interpreter dilutes the difference.
    """
    health_ms = []
    stop_ms = []
    async with simulate(_describe_healthy_cluster()) as cluster:
        source = f"--bootstrap-controller {cluster.list_addresses('controller')}"
        for _ in range(rounds):
            health_ms.append(await _measure_gate_ms(f"{HEALTH} {source}"))
            stop_ms.append(await _measure_gate_ms(f"{OK_TO_STOP} {source} --node-id {_BROKER_IDS[0]}"))
    title = f"health, {len(_VOTER_IDS)} controllers and {len(_BROKER_IDS)} brokers"
    return Row(title, "ms", min(health_ms), min(stop_ms), against=OK_TO_STOP, case=HEALTH, operation=PART)


async def _measure_gate_ms(arguments):
    """Return the CPU time of a gate that passes, plus its waits on the virtual clock."""
    start_s = time.process_time() + trio.current_time()
    result = await run_gate(f"{kafka_upgrade.PROGRAM} {arguments}")
    end_s = time.process_time() + trio.current_time()
    assert result.passed, result.output
    return (end_s - start_s) * 1000


def _describe_healthy_cluster():
    release = RELEASES[-1]
    controllers = [NodeSpec(node_id, release, "controller") for node_id in _VOTER_IDS]
    brokers = [NodeSpec(node_id, release, "broker") for node_id in _BROKER_IDS]
    assignments = (_BROKER_IDS,) * _PARTITIONS_PER_TOPIC
    return ClusterSpec(
        nodes=(*controllers, *brokers),
        voters=_VOTER_IDS,
        is_dynamic=True,
        metadata_version=release,
        topics=tuple(TopicSpec(f"topic-{number}", assignments, min_isr=2) for number in range(_TOPIC_COUNT)),
    )
