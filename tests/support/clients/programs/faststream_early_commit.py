"""Shows whether FastStream with ``AckPolicy.ACK`` commits a record whose handler still runs.

It needs only FastStream, confluent-kafka and a plaintext Kafka node, so that it can go into a bug report.
It leaves a topic and a group with a random name.
"""

import argparse
import asyncio
import uuid

from confluent_kafka import Consumer, TopicPartition
from faststream import AckPolicy
from faststream.confluent import KafkaBroker

TIMEOUT_SECONDS = 60
# Three of librdkafka's default auto-commit intervals.
WATCH_SECONDS = 15


async def watch_commit(observer: Consumer, topic: str) -> str:
    for _ in range(WATCH_SECONDS):
        await asyncio.sleep(1)
        [partition] = await asyncio.to_thread(observer.committed, [TopicPartition(topic, 0)], TIMEOUT_SECONDS)
        if partition.offset > 0:
            return "committed"
    return "not committed"


async def reproduce(bootstrap_server: str) -> None:
    name = f"early-commit-{uuid.uuid4()}"
    # It never subscribes, so it reads the group's offsets without joining.
    observer = Consumer({"bootstrap.servers": bootstrap_server, "group.id": name})
    broker = KafkaBroker(bootstrap_server, logger=None)
    has_started = asyncio.Event()
    may_return = asyncio.Event()

    @broker.subscriber(name, group_id=name, auto_offset_reset="earliest", ack_policy=AckPolicy.ACK)
    async def handle() -> None:
        has_started.set()
        await may_return.wait()

    async with broker:
        await broker.start()
        await broker.publish("order", name, partition=0)
        await asyncio.wait_for(has_started.wait(), TIMEOUT_SECONDS)
        print("while the handler runs:", await watch_commit(observer, name))
        may_return.set()
        print("after it has returned:", await watch_commit(observer, name))
    observer.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap-server", required=True)
    asyncio.run(reproduce(parser.parse_args().bootstrap_server))
