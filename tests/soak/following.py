"""``python -m tests.soak.following [--rounds N] [--seed N] [--version V]``: a real broker follows the leaders (N1).

In each round the leader of three nodes resigns, is killed, or loses to another one; or a mock that is alone ends and
starts again on its directory.  The broker must fetch from whoever leads then, and send it its heartbeats.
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

FOLLOWING = {ApiKey.FETCH, ApiKey.BROKER_HEARTBEAT}
MOST_PAUSE_S = 0.3


def seconds_to_follow(broker: JoiningNode, leader: MockController) -> float:
    """How long it takes until the broker is heard by a node that has just become the leader."""
    began = time.monotonic()
    leader.received.with_polling = True
    leader.clear()
    wait_until(
        lambda: {one.api_key for one in list(leader.received) if one.client_id in {"1", "raft-client-1"}} >= FOLLOWING,
        f"{broker} follows {leader}",
    )
    leader.received.with_polling = False
    return time.monotonic() - began


def failovers(version: str, rounds: int, source: random.Random) -> list[float]:
    """The seconds of each round, among three nodes."""
    dead: list[int] = []

    def changed(cluster: MockCluster) -> MockController:
        while dead:
            cluster.start(dead.pop())
        before = cluster.active_id
        match source.choice(("elect", "resign", "kill")):
            case "elect":
                cluster.elect(source.choice([one for one in cluster.nodes if one != before]))
            case "resign":
                cluster.resign()
            case _:
                dead.append(before)
                cluster.kill(before)
                cluster.wait_for(lambda: cluster.active_id >= 0)
        return cluster.active

    found = []
    with (
        running_cluster(nodes="3000=4.4,3001=4.4,3002=4.4") as cluster,
        join_mock(cluster, "broker", version, 1, {}) as broker,
    ):
        for _ in range(rounds):
            found.append(seconds_to_follow(broker, changed(cluster)))
            # Otherwise each change would meet the broker right after a heartbeat.
            time.sleep(source.uniform(0, MOST_PAUSE_S))
    return found


def restarts(version: str, rounds: int, folder: Path) -> list[float]:
    """The seconds of each round, of a mock that starts again on its directory and port."""
    listen = f"127.0.0.1:{free_port()}"
    with running(data_dir=folder, listen=listen) as mock:
        broker = join_mock(mock, "broker", version, 1, {}).start()
    found = []
    try:
        for _ in range(rounds):
            with running(data_dir=folder, listen=listen) as again:
                found.append(seconds_to_follow(broker, again))
    finally:
        broker.end(timeout=1.0)
    return found


def main() -> int:
    """Print the seed, then the figures. A broker that is stuck is an error with the end of its log."""
    parser = argparse.ArgumentParser(prog="make follow-test", description=__doc__)
    parser.add_argument("--rounds", type=int, default=100, metavar="N", help="changes of leaders; default: %(default)s")
    parser.add_argument("--seed", type=int, default=random.randrange(2**32), metavar="N")
    parser.add_argument("--version", default="4.4.0", help="release of the broker; default: %(default)s")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    with tempfile.TemporaryDirectory() as folder:
        for what, found in (
            ("failovers", failovers(options.version, options.rounds, random.Random(options.seed))),
            ("restarts", restarts(options.version, max(1, options.rounds // 10), Path(folder))),
        ):
            print(f"{len(found)} {what}: followed after {statistics.median(found):.2f} s, at most {max(found):.2f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
