"""Shows whether Faust commits past records that its agent has not acknowledged.

It needs only Faust, confluent-kafka and a plaintext Kafka node, so that it can go into a bug report.
Each case leaves a topic and a group with a random name.
"""

import argparse
import asyncio
import tempfile
import uuid

import faust
from confluent_kafka import Consumer, Producer, TopicPartition

RECORD_COUNT = 4
SKIPPED_OFFSETS = ([0, 1], [1], [1, 2])
"""The first records, a single record, and the control, at which Faust stops its commits."""
TIMEOUT_S = 120


async def acknowledge_others(bootstrap_server: str, name: str, directory: str, skipped_offsets: list[int]) -> None:
    app = faust.App(name, broker=f"kafka://{bootstrap_server}", datadir=directory, web_enabled=False)
    is_done = asyncio.Event()

    @app.agent(app.topic(name))
    async def process(stream: faust.StreamT) -> None:
        async for (event,) in stream.noack().noack_take(1, 1):
            if event.message.offset not in skipped_offsets:
                await stream.ack(event)
            if event.message.offset == RECORD_COUNT - 1:
                is_done.set()

    await app.start()
    try:
        await asyncio.wait_for(is_done.wait(), TIMEOUT_S)
        await app.commit(None)
    finally:
        # This commits a second time.
        await app.stop()


def reproduce(bootstrap_server: str, skipped_offsets: list[int]) -> None:
    name = f"skipped-record-{uuid.uuid4()}"
    producer = Producer({"bootstrap.servers": bootstrap_server})
    for number in range(RECORD_COUNT):
        producer.produce(name, str(number), partition=0)
    producer.flush()

    with tempfile.TemporaryDirectory() as directory:
        asyncio.run(acknowledge_others(bootstrap_server, name, directory, skipped_offsets))

    consumer = Consumer({"bootstrap.servers": bootstrap_server, "group.id": name})
    (partition,) = consumer.committed([TopicPartition(name, 0)], TIMEOUT_S)
    consumer.close()
    print(f"not acknowledged: {skipped_offsets}, committed offset: {partition.offset}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap-server", required=True)
    arguments = parser.parse_args()
    for offsets in SKIPPED_OFFSETS:
        reproduce(arguments.bootstrap_server, offsets)
