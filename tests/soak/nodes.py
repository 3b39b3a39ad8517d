"""``python -m tests.soak.nodes [--releases V ...] [--rounds N]``: real nodes at the mock, and the same at a real
controller of their release in turn (N1, N2).

Each line of the tables has the figures of both.  A node that warns of something at the mock alone ends the run, and so
does a mock that needs more than half of a real controller's processor time or memory for many topics.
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
from mockcontroller.real_kafka.process import wait_until
from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum, send_request
from tests.interop.broker_clients import BrokerClients, kinds_of_complaints, use_broker
from tests.interop.kafka_frames import leads_quorum
from tests.interop.real_kafka import RealController
from tests.unit.command.process import MockProcess

RELEASES = ("4.0.2", "4.1.2", "4.2.1", "4.3.1", "4.4.0")
FIRST_WITH_SHARE_GROUPS = FIRST_WITH_AUTO_JOIN = "4.2"
TOPICS = 1000
PARTITIONS = 10
MOST_OF_REAL = 0.5

Figures = Mapping[str, float]


class Leader(NamedTuple):
    """The controller that a node joins."""

    bootstrap: str
    pid: int


@contextmanager
def mock_of(version: str) -> Iterator[Leader]:
    """The mock, as its command starts it."""
    with MockProcess("--release", version[:3]) as mock:
        yield Leader(mock.ready["bootstrap_controller"], mock.process.pid)


@contextmanager
def real_of(version: str) -> Iterator[Leader]:
    """A real controller, alone."""
    with RealController(version) as real:
        yield Leader(real.bootstrap, real.pid)


def broker_life(version: str, leader: Leader, complaints: set[str]) -> Figures:
    """A broker starts, is used by all kinds of clients, and stops."""
    with JoiningNode(version, "broker", find_quorum(leader.bootstrap)) as broker:
        with BrokerClients(version, broker.bootstrap) as clients:
            used = seconds(lambda: use_broker(clients, broker.node_id, share=version >= FIRST_WITH_SHARE_GROUPS))
        stopped = seconds(broker.stop)
        complaints |= kinds_of_complaints(broker)
    return {"broker unfenced": broker.ready_after_s, "clients served": used, "broker stopped": stopped}


def controller_joins(version: str, leader: Leader, complaints: set[str]) -> Figures:
    """A controller becomes a voter by itself. Without it there is no majority then, and so no leader."""
    join = {"controller.quorum.auto.join.enable": "true"}
    with JoiningNode(version, "controller", find_quorum(leader.bootstrap), 3001, properties=join) as node:
        waited = seconds(lambda: wait_until(lambda: node.node_id in voters(node), f"{node} is a voter"))
        joined = node.ready_after_s + waited
        complaints |= kinds_of_complaints(node)
        node.kill()
        first = node.quorum.active
        resigned = seconds(lambda: wait_until(lambda: not leads_quorum(*first), "the leader resigns"))
        node.restart()
        both = first, (node.host, node.port)
        waited = seconds(lambda: wait_until(lambda: any(leads_quorum(*one) for one in both), "one of them leads"))
        # The one that stays would wait for it once more.
        node.kill()
    return {
        "controller is a voter": joined,
        "it dies, leader resigns": resigned,
        "it is back, one leads": node.ready_after_s + waited,
    }


def failover(version: str, leader: Leader, complaints: set[str]) -> Figures:
    """Of two brokers with a replica each, the one that leads is killed."""
    quorum = find_quorum(leader.bootstrap)
    with JoiningNode(version, "broker", quorum, 1) as first, JoiningNode(version, "broker", quorum, 2) as second:
        with BrokerClients(version, second.bootstrap) as clients:
            clients.ask("create", "t", "1,2")
            clients.ask("produce", "t", "before")
            first.kill()
            waited = seconds(lambda: clients.ask("produce", "t", "after"))
            assert clients.ask("consume", "t", 2) == ["before", "after"]
        # What it says about the dead one differs from run to run.
        complaints |= {one for one in kinds_of_complaints(second) if not re.search("Fetch|NetworkClient", one)}
        second.stop()
    return {"writes go on": waited}


def many_topics(version: str, leader: Leader, complaints: set[str]) -> Figures:
    """What the controller's process has used since its start, when the broker of so many partitions has stopped."""
    broker = JoiningNode(version, "broker", find_quorum(leader.bootstrap))
    broker.heap_mb = 1024
    with broker:
        with BrokerClients(version, broker.bootstrap) as clients:
            clients.ask("create-many", "t", TOPICS, PARTITIONS)
        broker.terminate()
        wait_until(lambda: "to SHUTTING_DOWN" in broker.log(), f"the controller lets {broker} go")
        complaints |= kinds_of_complaints(broker)
        # To close so many logs takes it a minute, in which it asks for nothing.
        broker.kill()
    return used_by(leader.pid)


def used_by(pid: int) -> Figures:
    """Processor time and the most memory, as Linux tells."""
    process = Path(f"/proc/{pid}")
    times = process.joinpath("stat").read_text().rpartition(")")[2].split()
    peak = re.search(r"VmHWM:\s+(\d+) kB", process.joinpath("status").read_text())
    assert peak is not None
    processor_s = (int(times[11]) + int(times[12])) / os.sysconf("SC_CLK_TCK")
    return {"processor time": processor_s, "memory (MB)": int(peak[1]) / 1024}


def seconds(act: Callable[[], object]) -> float:
    """How long that takes."""
    began = time.monotonic()
    act()
    return time.monotonic() - began


def voters(node: JoiningNode) -> set[int]:
    """The ids of the voters, as the leader tells; none while something isn't committed, which may be a new voter."""
    request = DescribeQuorumRequest(topics=[TopicData(topic_name="__cluster_metadata", partitions=[PartitionData()])])
    answer = send_request(node.quorum.active, request, 2, DescribeQuorumResponse)
    found = answer.topics[0].partitions[0]
    ends = {one.replica_id: one.log_end_offset for one in found.current_voters}
    return set(ends) if ends.get(found.leader_id) == found.high_watermark else set()


Story = Callable[[str, Leader, set[str]], Figures]


def compare(version: str, story: Story, rounds: int) -> dict[str, tuple[float, float]]:
    """The medians at the mock and at a real controller, which have their turns."""
    found: dict[str, tuple[list[float], list[float]]] = {}
    complaints: tuple[set[str], set[str]] = (set(), set())
    for number in range(rounds):
        for side in (0, 1) if number % 2 == 0 else (1, 0):
            with (mock_of, real_of)[side](version) as leader:
                for what, figure in story(version, leader, complaints[side]).items():
                    found.setdefault(what, ([], []))[side].append(figure)
    own = complaints[0] - complaints[1]
    assert not own, f"{version} warns at the mock alone:\n" + "\n".join(sorted(own))
    return {what: (statistics.median(mock), statistics.median(real)) for what, (mock, real) in found.items()}


def main() -> int:
    """Print a line for each figure."""
    parser = argparse.ArgumentParser(prog="make nodes-test", description=__doc__)
    parser.add_argument("--releases", nargs="+", default=RELEASES, metavar="V", help="default: %(default)s")
    parser.add_argument("--rounds", type=int, default=1, metavar="N", help="medians of so many; default: %(default)s")
    options = parser.parse_args()
    newest = options.releases[-1]
    runs: list[tuple[str, Story]] = []
    for version in options.releases:
        runs.append((version, broker_life))
        if version >= FIRST_WITH_AUTO_JOIN:
            runs.append((version, controller_joins))
    runs += [(newest, failover), (newest, many_topics)]
    print(f"{'release':8} {'':24} {'mock':>8} {'real':>8}   seconds, unless said", flush=True)
    for version, story in runs:
        figures = compare(version, story, options.rounds)
        for what, (mock, real) in figures.items():
            print(f"{version:8} {what:24} {mock:8.2f} {real:8.2f}", flush=True)
        if story is many_topics:
            assert all(mock <= MOST_OF_REAL * real for mock, real in figures.values()), "more than half"
    return 0


if __name__ == "__main__":
    sys.exit(main())
