"""``python -m tests.soak.following [--rounds N] [--seed N] [--version V]``: a real broker follows leader changes (N1).

In each round the leader of three nodes resigns, is killed or is replaced, or a single mock restarts on its directory.
The broker must then send its fetches and heartbeats to the new leader.
"""

from __future__ import annotations

import argparse
import random
import statistics
import sys
import tempfile
import time
from pathlib import Path

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import MockCluster, MockController, running, running_cluster
from mockcontroller.real_kafka.process import free_port, wait_until
from mockcontroller.real_kafka.quorum_member import JoiningNode, join_mock

FOLLOWER_APIS = {ApiKey.FETCH, ApiKey.BROKER_HEARTBEAT}
BROKER_CLIENT_IDS = {"1", "raft-client-1"}
MAX_PAUSE_S = 0.3


def time_until_followed(broker: JoiningNode, leader: MockController) -> float:
    """Return the seconds until a new leader has received the broker's fetch and heartbeat."""

    def is_followed() -> bool:
        apis = {request.api_key for request in list(leader.received) if request.client_id in BROKER_CLIENT_IDS}
        return apis >= FOLLOWER_APIS

    started = time.monotonic()
    leader.received.with_polling = True
    leader.clear()
    wait_until(is_followed, f"{broker} follows {leader}")
    leader.received.with_polling = False
    return time.monotonic() - started


def time_failovers(version: str, rounds: int, rng: random.Random) -> list[float]:
    """Change the leader of three nodes in each round, and return the broker's delays in seconds."""
    dead: list[int] = []

    def change_leader(cluster: MockCluster) -> MockController:
        while dead:
            cluster.start(dead.pop())
        old_leader_id = cluster.active_id
        match rng.choice(("elect", "resign", "kill")):
            case "elect":
                cluster.elect(rng.choice([node_id for node_id in cluster.nodes if node_id != old_leader_id]))
            case "resign":
                cluster.resign()
            case _:
                dead.append(old_leader_id)
                cluster.kill(old_leader_id)
                cluster.wait_for(lambda: cluster.active_id >= 0)
        return cluster.active

    durations = []
    with (
        running_cluster(nodes="3000=4.4,3001=4.4,3002=4.4") as cluster,
        join_mock(cluster, "broker", version, node_id=1, server_properties={}) as broker,
    ):
        for _ in range(rounds):
            durations.append(time_until_followed(broker, change_leader(cluster)))
            # Otherwise every change would happen right after a heartbeat.
            time.sleep(rng.uniform(0, MAX_PAUSE_S))
    return durations


def time_restarts(version: str, rounds: int, directory: Path) -> list[float]:
    """Restart a mock on the same directory and port in each round, and return the broker's delays in seconds."""
    listen = f"127.0.0.1:{free_port()}"
    with running(data_dir=directory, listen=listen) as mock:
        broker = join_mock(mock, "broker", version, node_id=1, server_properties={}).start()
    durations = []
    try:
        for _ in range(rounds):
            with running(data_dir=directory, listen=listen) as restarted:
                durations.append(time_until_followed(broker, restarted))
    finally:
        broker.end(timeout=1.0)
    return durations


def main() -> int:
    """Print the seed and the timings. A stuck broker raises an error with the end of its log."""
    parser = argparse.ArgumentParser(prog="make follow-test", description=__doc__)
    parser.add_argument("--rounds", type=int, default=100, metavar="N", help="changes of leaders; default: %(default)s")
    parser.add_argument("--seed", type=int, default=random.randrange(2**32), metavar="N")
    parser.add_argument("--version", default="4.4.0", help="release of the broker; default: %(default)s")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    with tempfile.TemporaryDirectory() as directory:
        for label, durations in (
            ("failovers", time_failovers(options.version, options.rounds, random.Random(options.seed))),
            ("restarts", time_restarts(options.version, max(1, options.rounds // 10), Path(directory))),
        ):
            median = statistics.median(durations)
            print(f"{len(durations)} {label}: followed after {median:.2f} s, at most {max(durations):.2f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
