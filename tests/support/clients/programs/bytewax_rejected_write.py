"""Shows whether a dataflow of Bytewax succeeds although Kafka rejects a write of its ``KafkaSink``.

It needs only Bytewax, confluent-kafka and a plaintext Kafka node, so that it can go into a bug report.
It leaves a topic with a random name.
"""

import argparse
import uuid

from bytewax import operators
from bytewax.connectors.kafka import KafkaSink, KafkaSinkMessage
from bytewax.dataflow import Dataflow
from bytewax.testing import TestingSource, run_main
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec

VALUES = [b"first", b"too large" * 100, b"last"]


def reproduce(bootstrap_server: str) -> None:
    topic = f"rejected-write-{uuid.uuid4()}"
    admin = AdminClient({"bootstrap.servers": bootstrap_server})
    admin.create_topics([NewTopic(topic, 1, config={"max.message.bytes": "200"})])[topic].result()

    flow = Dataflow("copy")
    records = operators.input("input", flow, TestingSource([KafkaSinkMessage(None, value) for value in VALUES]))
    operators.output("output", records, KafkaSink([bootstrap_server], topic))
    run_main(flow)

    (end,) = admin.list_offsets({TopicPartition(topic, 0): OffsetSpec.latest()}).values()
    print(f"the dataflow has succeeded, and stored {end.result().offset} of {len(VALUES)} records")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap-server", required=True)
    reproduce(parser.parse_args().bootstrap_server)
