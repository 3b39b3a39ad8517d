"""Random steps in the history of four brokers and the three partitions of the topic ``t``."""

from __future__ import annotations

import random
import uuid

import trio

from tests.support.mocks.broker_requests import SHUT_DOWN
from tests.support.mocks.config_requests import SET, TOPIC, alter_configs

from .partitions import PREFERRED_ELECTION, UNCLEAN_ELECTION, Cluster

BROKERS = (1, 2, 3, 4)
NO_LEADER = -1
"""The leader of a partition without one."""

_PARTITION_COUNT = 3
_MAX_REPLICAS = 3
_HEARTBEAT_INTERVAL_S = 3
_HEARTBEATS_PER_SESSION = 4
"""Enough intervals to outlast the default session timeout of 9 s."""
_UNCLEAN_SHUTDOWN_EPOCH = -1
_CONFIG_VALUES = {"min.insync.replicas": ["1", "2"], "unclean.leader.election.enable": ["true", "false"]}

# An action that is listed twice is twice as likely.
_ACTIONS = ("alter ISR", "alter ISR", "reassign", "reassign", "elect", "stop or start", "start", "crash", "configure")


async def take_step(cluster: Cluster, rng: random.Random, running_ids: set[int]) -> None:
    """Apply one random action, and update ``running_ids``, the brokers that send heartbeats."""
    index = rng.randrange(_PARTITION_COUNT)
    broker_id = rng.choice(BROKERS)
    match rng.choice(_ACTIONS):
        case "alter ISR":
            await _alter_isr(cluster, rng, index)
        case "reassign":
            replicas = rng.sample(BROKERS, rng.randint(1, _MAX_REPLICAS))
            # None cancels a reassignment.
            await cluster.reassign(rng.choice([replicas, None]), index=index)
        case "elect":
            await cluster.elect(election_type=rng.choice([PREFERRED_ELECTION, UNCLEAN_ELECTION]), index=index)
        case "stop or start" if broker_id in running_ids:
            await _shut_down(cluster, broker_id, running_ids)
        case "stop or start" | "start" if broker_id not in running_ids:
            await _restart(cluster, rng, broker_id, running_ids)
        case "start":
            pass  # The broker is already running.
        case "crash":
            running_ids.discard(broker_id)
        case "configure":
            name = rng.choice(list(_CONFIG_VALUES))
            await alter_configs(cluster.peer, TOPIC, "t", (name, rng.choice(_CONFIG_VALUES[name]), SET))


async def _alter_isr(cluster: Cluster, rng: random.Random, index: int) -> None:
    partition = cluster.partition(index)
    size = rng.randint(1, len(partition.replicas))
    isr = {*rng.sample(partition.replicas, size), partition.leader}
    if partition.leader != NO_LEADER:
        shuffled_isr = sorted(isr, key=lambda _: rng.random())
        await cluster.alter_isr(*shuffled_isr, index=index)


async def _shut_down(cluster: Cluster, broker_id: int, running_ids: set[int]) -> None:
    running_ids.remove(broker_id)
    # The broker may have to wait until the session of a crashed one has expired.
    while await cluster.send_heartbeat(broker_id, want_shut_down=True) != SHUT_DOWN:
        await send_heartbeats(cluster, running_ids)


async def _restart(cluster: Cluster, rng: random.Random, broker_id: int, running_ids: set[int]) -> None:
    # The session of the previous incarnation must expire first.
    for _ in range(_HEARTBEATS_PER_SESSION):
        await send_heartbeats(cluster, running_ids)
    previous_epoch = rng.choice([cluster.epochs[broker_id], _UNCLEAN_SHUTDOWN_EPOCH])
    await cluster.start(broker_id, log_dirs=list_directories(broker_id), previous_broker_epoch=previous_epoch)
    running_ids.add(broker_id)


def list_directories(broker_id: int) -> list[uuid.UUID]:
    """Return a broker's log directories, which stay the same across its restarts."""
    return [uuid.UUID(int=1000 + broker_id)]


async def send_heartbeats(cluster: Cluster, running_ids: set[int]) -> None:
    """Send a heartbeat for each running broker, and advance the test's clock by one heartbeat interval."""
    for broker_id in sorted(running_ids):
        await cluster.send_heartbeat(broker_id)
    await trio.sleep(_HEARTBEAT_INTERVAL_S)
