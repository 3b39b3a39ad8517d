"""Copies the orders that arrive after its first start, without a group. Arguments: BOOTSTRAP_SERVER CHECKPOINT.

Like Spark, it polls the end offsets, and sends Fetch only when a partition has grown.
"""

import json
import sys
from pathlib import Path

from confluent_kafka import KafkaException, TopicPartition
from reading import create_consumer
from sending import create_producer, send_or_raise
from serving import POLL_S, handle_sigterm, stopping

servers, checkpoint = sys.argv[1], Path(sys.argv[2])
handle_sigterm()
consumer = create_consumer(servers, "unused", ["enable.partition.eof=false"])
producer = create_producer(servers)
partitions = sorted(consumer.list_topics("orders").topics["orders"].partitions)


def fetch_end_offsets():
    return [consumer.get_watermark_offsets(TopicPartition("orders", partition))[1] for partition in partitions]


def store_offsets(offsets):
    partial_path = checkpoint.with_suffix(".partial")
    partial_path.write_text(json.dumps(offsets))
    partial_path.replace(checkpoint)


def copy_range(partition, position, end):
    consumer.assign([TopicPartition("orders", partition, position)])
    while position < end:
        record = consumer.poll()
        if record.error():
            raise KafkaException(record.error())
        send_or_raise(producer, "invoices", record.value(), record.key())
        position = record.offset() + 1
    consumer.unassign()


if not checkpoint.exists():
    store_offsets(fetch_end_offsets())
while not stopping.wait(POLL_S):
    offsets = json.loads(checkpoint.read_text())
    for partition, end in enumerate(fetch_end_offsets()):
        if offsets[partition] < end:
            copy_range(partition, offsets[partition], end)
            offsets[partition] = end
            store_offsets(offsets)
consumer.close()
