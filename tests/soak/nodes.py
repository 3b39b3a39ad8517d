"""``python -m tests.soak.nodes [--releases V ...] [--rounds N]``: times real nodes under each controller (N1, N2).

Each scenario runs against the mock and against a real controller of the same release. The run fails if a node logs a
warning only under the mock, or if the mock needs over half of a real controller's CPU time or memory for many topics.
"""

from __future__ import annotations

import argparse
import os
import re
import statistics
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from kafkaproto.messages import DescribeQuorumRequest, DescribeQuorumResponse
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from mockcontroller.real_kafka.distribution import parse_version
from mockcontroller.real_kafka.process import wait_until
from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum, send_request
from tests.interop.broker_clients import BrokerClients, collect_log_warnings, use_broker
from tests.interop.kafka_frames import leads_quorum
from tests.interop.real_kafka import RealController
from tests.unit.command.process import MockProcess

RELEASES = ("4.0.2", "4.1.2", "4.2.1", "4.3.1", "4.4.0")
FIRST_WITH_SHARE_GROUPS = parse_version("4.2.0")
FIRST_WITH_AUTO_JOIN = parse_version("4.2.0")
TOPIC_COUNT = 1000
PARTITIONS_PER_TOPIC = 10
MAX_SHARE_OF_REAL = 0.5
# Positions in /proc/PID/stat, counted after the command name.
USER_TIME_INDEX = 11
SYSTEM_TIME_INDEX = 12

Figures = Mapping[str, float]


class Leader(NamedTuple):
    """The controller that a node joins."""

    bootstrap: str
    pid: int


@contextmanager
def running_mock(version: str) -> Iterator[Leader]:
    release, _, _patch = version.rpartition(".")
    with MockProcess("--release", release) as mock:
        yield Leader(mock.ready["bootstrap_controller"], mock.process.pid)


@contextmanager
def running_real_controller(version: str) -> Iterator[Leader]:
    with RealController(version) as real:
        yield Leader(real.bootstrap, real.pid)


def measure_broker_lifecycle(version: str, leader: Leader, warnings: set[str]) -> Figures:
    """A broker starts, is used by all kinds of clients, and stops."""
    has_share_groups = parse_version(version) >= FIRST_WITH_SHARE_GROUPS
    with JoiningNode(version, "broker", find_quorum(leader.bootstrap)) as broker:
        with BrokerClients(version, broker.bootstrap) as clients:
            use_s = time_call(lambda: use_broker(clients, broker.node_id, share=has_share_groups))
        stop_s = time_call(broker.stop)
        warnings |= collect_log_warnings(broker)
    return {"broker unfenced": broker.ready_after_s, "clients served": use_s, "broker stopped": stop_s}


def measure_controller_join(version: str, leader: Leader, warnings: set[str]) -> Figures:
    """A controller joins the voters automatically. The quorum then loses its majority and regains it."""
    auto_join = {"controller.quorum.auto.join.enable": "true"}
    with JoiningNode(version, "controller", find_quorum(leader.bootstrap), node_id=3001, properties=auto_join) as node:
        wait_s = time_until(lambda: node.node_id in read_committed_voters(node), f"{node} is a voter")
        join_s = node.ready_after_s + wait_s
        warnings |= collect_log_warnings(node)
        node.kill()
        leader_address = node.quorum.active
        resign_s = time_until(lambda: not leads_quorum(*leader_address), "the leader resigns")
        node.restart()
        addresses = leader_address, (node.host, node.port)
        wait_s = time_until(lambda: any(leads_quorum(*address) for address in addresses), "a voter leads")
        # A graceful stop would wait for a majority again.
        node.kill()
    return {
        "controller is a voter": join_s,
        "it dies, leader resigns": resign_s,
        "it is back, one leads": node.ready_after_s + wait_s,
    }


def measure_failover(version: str, leader: Leader, warnings: set[str]) -> Figures:
    """Of two brokers with a replica each, the one that leads is killed."""
    quorum = find_quorum(leader.bootstrap)
    with (
        JoiningNode(version, "broker", quorum, node_id=1) as first,
        JoiningNode(version, "broker", quorum, node_id=2) as second,
    ):
        with BrokerClients(version, second.bootstrap) as clients:
            clients.ask("create", "t", "1,2")
            clients.ask("produce", "t", "before")
            first.kill()
            wait_s = time_call(lambda: clients.ask("produce", "t", "after"))
            assert clients.ask("consume", "t", 2) == ["before", "after"]
        # Its warnings about the dead broker vary between runs.
        warnings |= {line for line in collect_log_warnings(second) if not re.search("Fetch|NetworkClient", line)}
        second.stop()
    return {"writes go on": wait_s}


def measure_many_topics(version: str, leader: Leader, warnings: set[str]) -> Figures:
    """Return the controller's total resource usage after a broker with many partitions has shut down."""
    broker = JoiningNode(version, "broker", find_quorum(leader.bootstrap))
    broker.heap_mb = 1024
    with broker:
        with BrokerClients(version, broker.bootstrap) as clients:
            clients.ask("create-many", "t", TOPIC_COUNT, PARTITIONS_PER_TOPIC)
        broker.terminate()
        wait_until(lambda: "to SHUTTING_DOWN" in broker.log(), f"the controller lets {broker} go")
        warnings |= collect_log_warnings(broker)
        # Closing this many logs takes a minute, and involves no controller.
        broker.kill()
    return read_resource_usage(leader.pid)


def read_resource_usage(pid: int) -> Figures:
    """Read a process's CPU time and peak memory from /proc."""
    process = Path(f"/proc/{pid}")
    stat_fields = process.joinpath("stat").read_text().rpartition(")")[2].split()
    peak = re.search(r"VmHWM:\s+(\d+) kB", process.joinpath("status").read_text())
    assert peak is not None
    processor_s = (int(stat_fields[USER_TIME_INDEX]) + int(stat_fields[SYSTEM_TIME_INDEX])) / os.sysconf("SC_CLK_TCK")
    return {"processor time": processor_s, "memory (MB)": int(peak[1]) / 1024}


def time_call(action: Callable[[], object]) -> float:
    """Return the duration of a call in seconds."""
    started = time.monotonic()
    action()
    return time.monotonic() - started


def time_until(condition: Callable[[], bool], description: str) -> float:
    """Return the seconds until the condition holds."""
    return time_call(lambda: wait_until(condition, description))


def read_committed_voters(node: JoiningNode) -> set[int]:
    """Return the voter ids, or none while the leader has uncommitted records, which may add a voter."""
    request = DescribeQuorumRequest(topics=[TopicData(topic_name="__cluster_metadata", partitions=[PartitionData()])])
    response = send_request(node.quorum.active, request, version=2, answer=DescribeQuorumResponse)
    partition = response.topics[0].partitions[0]
    end_offsets = {voter.replica_id: voter.log_end_offset for voter in partition.current_voters}
    return set(end_offsets) if end_offsets.get(partition.leader_id) == partition.high_watermark else set()


Scenario = Callable[[str, Leader, set[str]], Figures]
"""Runs nodes of a version under a leader, adds their log warnings to the set, and returns its measurements."""


def compare(version: str, scenario: Scenario, rounds: int) -> dict[str, tuple[float, float]]:
    """Return the median of each figure under the mock and under a real controller, alternating which runs first."""
    launchers = {"mock": running_mock, "real": running_real_controller}
    results: dict[str, list[Figures]] = {"mock": [], "real": []}
    warnings: dict[str, set[str]] = {"mock": set(), "real": set()}
    order = ["mock", "real"]
    for _ in range(rounds):
        for side in order:
            with launchers[side](version) as leader:
                results[side].append(scenario(version, leader, warnings[side]))
        order.reverse()

    mock_only = warnings["mock"] - warnings["real"]
    assert not mock_only, f"{version} warns only under the mock:\n" + "\n".join(sorted(mock_only))

    def take_median(side: str, label: str) -> float:
        return statistics.median(figures[label] for figures in results[side])

    return {label: (take_median("mock", label), take_median("real", label)) for label in results["mock"][0]}


def main() -> int:
    """Print a line for each figure."""
    parser = argparse.ArgumentParser(prog="make nodes-test", description=__doc__)
    parser.add_argument("--releases", nargs="+", default=RELEASES, metavar="V", help="default: %(default)s")
    parser.add_argument("--rounds", type=int, default=1, metavar="N", help="runs per median; default: %(default)s")
    options = parser.parse_args()
    newest = options.releases[-1]
    runs: list[tuple[str, Scenario]] = []
    for version in options.releases:
        runs.append((version, measure_broker_lifecycle))
        if parse_version(version) >= FIRST_WITH_AUTO_JOIN:
            runs.append((version, measure_controller_join))
    runs += [(newest, measure_failover), (newest, measure_many_topics)]
    print(f"{'release':8} {'':24} {'mock':>8} {'real':>8}   seconds, unless noted", flush=True)
    for version, scenario in runs:
        figures = compare(version, scenario, options.rounds)
        for label, (mock, real) in figures.items():
            print(f"{version:8} {label:24} {mock:8.2f} {real:8.2f}", flush=True)
        if scenario is measure_many_topics:
            assert all(mock <= MAX_SHARE_OF_REAL * real for mock, real in figures.values()), "more than half"
    return 0


if __name__ == "__main__":
    sys.exit(main())
