"""Random steps in the history of brokers and partitions."""

from __future__ import annotations

import random
import uuid

import trio
import trio.testing

from kafkaproto.messages import PartitionRecord

from .broker_requests import GOES
from .config_requests import SET, TOPIC, alter
from .partitions import Cluster

BROKERS = (1, 2, 3, 4)
NOBODY = -1


async def take_step(cluster: Cluster, source: random.Random, running_: set[int]) -> None:
    index = source.randrange(3)
    part: PartitionRecord = cluster.partition(index)
    broker_id = source.choice(BROKERS)
    match source.randrange(9):
        case 0 | 1:
            isr = {*source.sample(part.replicas, source.randint(1, len(part.replicas))), part.leader}
            if part.leader != NOBODY:
                await cluster.tell_isr(*sorted(isr, key=lambda _: source.random()), index=index)
        case 2 | 3:
            target = source.choice([source.sample(BROKERS, source.randint(1, 3)), None])
            await cluster.reassign(target, index=index)
        case 4:
            await cluster.elect(source.randrange(2), index=index)
        case 5 if broker_id in running_:
            running_.remove(broker_id)
            while await cluster.beat(broker_id, want_shut_down=True) != GOES:
                # It may have to wait until the session of one that was killed is over.
                await beat_all(cluster, running_)
        case 5 | 6 if broker_id not in running_:
            # The session of the one before has to end.
            for _ in range(4):
                await beat_all(cluster, running_)
            before = source.choice([cluster.epochs[broker_id], -1])
            await cluster.start(broker_id, log_dirs=list_directories(broker_id), previous_broker_epoch=before)
            running_.add(broker_id)
        case 7:
            running_.discard(broker_id)
        case 8:
            name = source.choice(["min.insync.replicas", "unclean.leader.election.enable"])
            value = source.choice(["1", "2"]) if name.startswith("min") else source.choice(["true", "false"])
            await alter(cluster.peer, TOPIC, "t", (name, value, SET))


def list_directories(broker_id: int) -> list[uuid.UUID]:
    return [uuid.UUID(int=1000 + broker_id)]


async def beat_all(cluster: Cluster, running_: set[int]) -> None:
    for one in sorted(running_):
        await cluster.beat(one)
    await trio.sleep(3)
