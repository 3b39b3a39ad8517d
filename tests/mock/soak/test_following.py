"""A real broker follows leader changes.

In each round the leader of three nodes resigns, is killed or is replaced, or a single mock restarts on its directory.
The broker must then send its fetches and heartbeats to the new leader (N1 in docs/dev/requirements.md).
"""

from __future__ import annotations

import random
import statistics
import time
from pathlib import Path

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import MockCluster, MockController, running, running_cluster
from mockcontroller.real_kafka.process import reserve_port
from mockcontroller.real_kafka.quorum_member import JoiningNode, join_mock
from mockcontroller.state.raft import NO_LEADER
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST

FOLLOWER_APIS = {ApiKey.FETCH, ApiKey.BROKER_HEARTBEAT}
BROKER_ID = 1
BROKER_CLIENT_IDS = {str(BROKER_ID), f"raft-client-{BROKER_ID}"}
"""The client ids of the broker's heartbeats and of its fetches."""
FAILOVER_COUNT = 20
RESTART_COUNT = 2
MAX_PAUSE_S = 0.3


def time_until_followed(broker: JoiningNode, leader: MockController) -> float:
    """Return the seconds until a new leader has received the broker's fetch and heartbeat."""

    def is_followed() -> bool:
        apis = {request.api_key for request in list(leader.received) if request.client_id in BROKER_CLIENT_IDS}
        return apis >= FOLLOWER_APIS

    started = time.monotonic()
    # By default the request history omits fetches and heartbeats.
    leader.received.with_polling = True
    leader.clear()
    wait_until(is_followed, f"{broker} follows {leader}")
    leader.received.with_polling = False
    return time.monotonic() - started


class LeaderChanger:
    """Changes a cluster's leader in a random way, with at most one node down at a time."""

    def __init__(self, cluster: MockCluster, rng: random.Random) -> None:
        self._cluster = cluster
        self._rng = rng
        self._killed_id: int | None = None

    def change_leader(self) -> None:
        if self._killed_id is not None:
            self._cluster.start(self._killed_id)
            self._killed_id = None
        change = self._rng.choice((self._elect_follower, self._cluster.resign, self._kill_leader))
        change()

    def _elect_follower(self) -> None:
        leader_id = self._cluster.active_id
        follower_ids = [node_id for node_id in self._cluster.nodes if node_id != leader_id]
        self._cluster.elect(self._rng.choice(follower_ids))

    def _kill_leader(self) -> None:
        self._killed_id = self._cluster.active_id
        self._cluster.kill(self._killed_id)
        self._cluster.wait_for(lambda: self._cluster.active_id != NO_LEADER)


def time_failovers(version: str, rounds: int, rng: random.Random) -> list[float]:
    """Change the leader of three nodes in each round, and return the broker's delays in seconds."""
    durations = []
    with (
        running_cluster(nodes="3000=4.4,3001=4.4,3002=4.4") as cluster,
        join_mock(cluster, "broker", version, node_id=BROKER_ID, server_properties={}) as broker,
    ):
        changer = LeaderChanger(cluster, rng)
        for _ in range(rounds):
            changer.change_leader()
            durations.append(time_until_followed(broker, leader=cluster.active))
            # Otherwise every change would happen right after a heartbeat.
            time.sleep(rng.uniform(0, MAX_PAUSE_S))
    return durations


def time_restarts(version: str, rounds: int, directory: Path) -> list[float]:
    """Restart a mock on the same directory and port in each round, and return the broker's delays in seconds."""
    listen = f"127.0.0.1:{reserve_port()}"
    with running(data_dir=directory, listen=listen) as mock:
        broker = join_mock(mock, "broker", version, node_id=BROKER_ID, server_properties={}).start()
    durations = []
    try:
        for _ in range(rounds):
            with running(data_dir=directory, listen=listen) as restarted:
                durations.append(time_until_followed(broker, restarted))
    finally:
        broker.end(timeout=1.0)
    return durations


def print_durations(label: str, durations: list[float]) -> None:
    median = statistics.median(durations)
    print(f"{len(durations)} {label}: followed after {median:.2f} s, at most {max(durations):.2f} s")


@pytest.mark.soak_only
def test_real_broker_follows_each_leader(kafka_tools, seed, tmp_path):
    kafka_tools(NEWEST)
    # A broker that is stuck raises an error with the end of its log.
    failovers = time_failovers(NEWEST, FAILOVER_COUNT, random.Random(seed))
    restarts = time_restarts(NEWEST, RESTART_COUNT, tmp_path)

    print_durations("failovers", failovers)
    print_durations("restarts", restarts)
    assert (len(failovers), len(restarts)) == (FAILOVER_COUNT, RESTART_COUNT)
