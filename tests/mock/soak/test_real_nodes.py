"""Compares real nodes at the mock and at Kafka.

Each scenario runs against the mock and against a real controller of the same release. The run fails if a node logs a
warning only under the mock, or if the mock needs over half of a real controller's CPU time or memory for many topics.
This covers N1 and N2 in docs/dev/requirements.md.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.kraft.binaries.distribution import parse_version
from kafkaproto.messages import DescribeQuorumRequest, DescribeQuorumResponse
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum, send_request
from tests.support.mocks.controller_process import MockProcess
from tests.support.real_kafka.broker_clients import BrokerClients, collect_log_warnings, use_broker
from tests.support.real_kafka.kafka_frames import leads_quorum
from tests.support.real_kafka.nodes import RealController, wait_until
from tests.support.releases import NEWEST, VERSIONS_SINCE_4_0

pytestmark = pytest.mark.soak_only

FIRST_WITH_SHARE_GROUPS = parse_version("4.2.0")
FIRST_WITH_AUTO_JOIN = parse_version("4.2.0")
JOINING_CONTROLLER_ID = 3001
"""The mock and the real controller both have the id 3000."""
TOPIC = "t"
TOPIC_COUNT = 1000
PARTITIONS_PER_TOPIC = 10
MAX_SHARE_OF_REAL = 0.5
# Positions in /proc/PID/stat, counted after the command name.
USER_TIME_INDEX = 11
SYSTEM_TIME_INDEX = 12

Figures = Mapping[str, float]
"""Measured values by their label in the output."""
Scenario = Callable[[str, "Leader"], "Measurement"]
"""Runs real nodes of a Kafka version under a leader."""


class Leader(NamedTuple):
    """The controller that a node joins."""

    bootstrap: str
    pid: int


class Measurement(NamedTuple):
    """The figures of a scenario, and the warnings that its nodes logged."""

    figures: Figures
    warnings: set[str]


@contextmanager
def running_mock(version: str) -> Iterator[Leader]:
    release, _, _patch = version.rpartition(".")
    with MockProcess("--release", release) as mock:
        yield Leader(mock.ready["bootstrap_controller"], mock.process.pid)


@contextmanager
def running_real_controller(version: str) -> Iterator[Leader]:
    with RealController(version) as real:
        yield Leader(real.bootstrap, real.pid)


def measure_broker_lifecycle(version: str, leader: Leader) -> Measurement:
    """Time a broker's start, its use by all kinds of clients, and its shutdown."""
    has_share_groups = parse_version(version) >= FIRST_WITH_SHARE_GROUPS
    with JoiningNode(version, "broker", find_quorum(leader.bootstrap)) as broker:
        with BrokerClients(version, broker.bootstrap) as clients:
            use_s = time_call(lambda: use_broker(clients, broker.node_id, share=has_share_groups))
        stop_s = time_call(broker.stop)
        warnings = collect_log_warnings(broker)
    figures = {"broker unfenced": broker.ready_after_s, "clients served": use_s, "broker stopped": stop_s}
    return Measurement(figures, warnings)


def measure_controller_join(version: str, leader: Leader) -> Measurement:
    """Time how a controller joins as the second voter, and how the quorum then loses and regains its majority."""
    quorum = find_quorum(leader.bootstrap)
    auto_join = {"controller.quorum.auto.join.enable": "true"}
    figures = {}
    with JoiningNode(version, "controller", quorum, node_id=JOINING_CONTROLLER_ID, properties=auto_join) as node:
        join_s = time_until(lambda: node.node_id in read_committed_voters(node), f"{node} is a voter")
        figures["controller is a voter"] = node.ready_after_s + join_s
        warnings = collect_log_warnings(node)

        node.kill()
        leader_address = node.quorum.active
        figures["resignation after kill"] = time_until(lambda: not leads_quorum(*leader_address), "the leader resigns")

        node.restart()
        addresses = [leader_address, (node.host, node.port)]
        election_s = time_until(lambda: any(leads_quorum(*address) for address in addresses), "a voter leads")
        figures["election after restart"] = node.ready_after_s + election_s
        # A graceful stop would wait for a majority again.
        node.kill()
    return Measurement(figures, warnings)


def measure_failover(version: str, leader: Leader) -> Measurement:
    """Time a write to a partition with two replicas, right after its leader is killed."""
    quorum = find_quorum(leader.bootstrap)
    with (
        JoiningNode(version, "broker", quorum, node_id=1) as partition_leader,
        JoiningNode(version, "broker", quorum, node_id=2) as follower,
    ):
        with BrokerClients(version, follower.bootstrap) as clients:
            replicas = f"{partition_leader.node_id},{follower.node_id}"
            clients.run("create", TOPIC, replicas)
            clients.run("produce", TOPIC, "before")
            partition_leader.kill()
            write_s = time_call(lambda: clients.run("produce", TOPIC, "after"))
            produced = ["before", "after"]
            assert clients.run("consume", TOPIC, len(produced)) == produced
        # The follower's warnings about the dead broker vary between runs.
        warnings = {line for line in collect_log_warnings(follower) if not re.search("Fetch|NetworkClient", line)}
        follower.stop()
    return Measurement({"write after failover": write_s}, warnings)


def measure_many_topics(version: str, leader: Leader) -> Measurement:
    """Return the controller's total resource usage after a broker with many partitions has shut down."""
    broker = JoiningNode(version, "broker", find_quorum(leader.bootstrap))
    broker.heap_mb = 1024
    with broker:
        with BrokerClients(version, broker.bootstrap) as clients:
            clients.run("create-many", TOPIC, TOPIC_COUNT, PARTITIONS_PER_TOPIC)
        broker.terminate()
        wait_until(lambda: "to SHUTTING_DOWN" in broker.log(), f"the controller allows {broker} to shut down")
        warnings = collect_log_warnings(broker)
        # Closing this many logs takes a minute, and involves no controller.
        broker.kill()
    return Measurement(read_resource_usage(leader.pid), warnings)


def read_resource_usage(pid: int) -> Figures:
    """Read a process's CPU time and peak memory from /proc."""
    process = Path(f"/proc/{pid}")
    _, _, after_command_name = process.joinpath("stat").read_text().rpartition(")")
    stat_fields = after_command_name.split()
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
    request = DescribeQuorumRequest(topics=[TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData()])])
    response = send_request(node.quorum.active, request, version=2, answer=DescribeQuorumResponse)
    partition = response.topics[0].partitions[0]
    end_offsets = {voter.replica_id: voter.log_end_offset for voter in partition.current_voters}
    return set(end_offsets) if end_offsets.get(partition.leader_id) == partition.high_watermark else set()


def compare_leaders(version: str, scenario: Scenario) -> tuple[Figures, Figures]:
    """Run a scenario under the mock and a real controller, check the warnings, and return the figures of both."""
    with running_mock(version) as leader:
        mock = scenario(version, leader)
    with running_real_controller(version) as leader:
        real = scenario(version, leader)

    assert mock.warnings - real.warnings == set(), "a node warns only under the mock"
    for label in mock.figures:
        print(f"{label}: {mock.figures[label]:.2f} under the mock, {real.figures[label]:.2f} under Kafka")
    return mock.figures, real.figures


@pytest.mark.parametrize("version", VERSIONS_SINCE_4_0)
def test_nodes_of_each_release_warn_only_as_under_kafka(version, kafka_tools):
    kafka_tools(version)
    compare_leaders(version, measure_broker_lifecycle)
    if parse_version(version) >= FIRST_WITH_AUTO_JOIN:
        compare_leaders(version, measure_controller_join)


def test_failover_warns_only_as_under_kafka(kafka_tools):
    kafka_tools(NEWEST)
    compare_leaders(NEWEST, measure_failover)


def test_mock_needs_at_most_half_the_resources_of_kafka_for_many_topics(kafka_tools):
    kafka_tools(NEWEST)
    mock_usage, real_usage = compare_leaders(NEWEST, measure_many_topics)
    for resource in mock_usage:
        assert mock_usage[resource] <= MAX_SHARE_OF_REAL * real_usage[resource], f"the mock needs too much {resource}"
