"""Reproduces how confluent-kafka's consumer skips fetched records after a late OffsetForLeaderEpoch response.

It needs only confluent-kafka, kafka-python for the admin calls, ``confluent_hang.py`` and two plaintext Kafka brokers
on this host, so that it can go into a bug report. It prints the offsets that ``poll`` returns for five records, and
leaves a topic with a random name.
"""

import argparse
import threading
import time
import uuid

import kafka
from confluent_hang import start_forwarders
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

OFFSET_FOR_LEADER_EPOCH_API_KEY = b"\0\x17"
PREFERRED_ELECTION = 0
NAME = f"skip-{uuid.uuid4()}"
STEP_SECONDS = 4
"""The time in which the client learns of a new leader, and fetches from it."""
TIMEOUT_SECONDS = 30

is_holding = threading.Event()
release = threading.Event()


def hold_first_validation(request: bytes, response: bytes) -> bytes:
    if request[4:6] == OFFSET_FOR_LEADER_EPOCH_API_KEY and not is_holding.is_set():
        is_holding.set()
        release.wait()
    return response


def write_records(producer: Producer, count: int) -> None:
    for _ in range(count):
        producer.produce(NAME, b"value")
    producer.flush()


def move_leader(admin: kafka.KafkaAdminClient, replicas: list[int]) -> None:
    admin.alter_partition_reassignments({kafka.TopicPartition(NAME, 0): replicas})
    admin.elect_leaders(PREFERRED_ELECTION, {NAME: [0]})


def poll_offsets(consumer: Consumer, last_offset: int) -> list[int]:
    offsets = []
    while last_offset not in offsets:
        message = consumer.poll(TIMEOUT_SECONDS)
        if message is None:
            raise SystemExit(f"the consumer has stalled before offset {last_offset}")
        if message.error():
            raise KafkaException(message.error())
        offsets.append(message.offset())
    return offsets


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap-server", required=True, help="a cluster with two brokers")
    parser.add_argument("settings", nargs="*", metavar="NAME=VALUE", help="of the consumer, such as debug=all")
    options = parser.parse_args()

    topic_admin = AdminClient({"bootstrap.servers": options.bootstrap_server})
    first, second = topic_admin.list_topics().brokers.values()
    topic_admin.create_topics([NewTopic(NAME, 1, replica_assignment=[[first.id, second.id]])])[NAME].result()
    leader_admin = kafka.KafkaAdminClient(bootstrap_servers=options.bootstrap_server)
    producer = Producer({"bootstrap.servers": options.bootstrap_server, "enable.idempotence": True})
    write_records(producer, 4)

    servers = start_forwarders([(first.host, first.port), (second.host, second.port)], hold_first_validation)
    settings = dict(setting.split("=", 1) for setting in options.settings)
    # While it waits for the held response, the client learns of a new leader only from its periodic refresh.
    refresh = {"topic.metadata.refresh.interval.ms": 200, "metadata.max.age.ms": 900_000}
    consumer = Consumer({"bootstrap.servers": servers, "group.id": NAME, **refresh, **settings})
    consumer.assign([TopicPartition(NAME, 0, OFFSET_BEGINNING)])
    # The application is busy with its first record, so the other three stay in the client's queue.
    offsets = poll_offsets(consumer, last_offset=0)

    move_leader(leader_admin, [second.id, first.id])
    if not is_holding.wait(TIMEOUT_SECONDS):
        raise SystemExit("no response was held, since the consumer has not validated its position")
    move_leader(leader_admin, [first.id, second.id])
    write_records(producer, 1)
    time.sleep(STEP_SECONDS)
    move_leader(leader_admin, [second.id, first.id])
    time.sleep(STEP_SECONDS)
    release.set()
    time.sleep(STEP_SECONDS)

    offsets += poll_offsets(consumer, last_offset=4)
    print(f"polled offsets: {offsets}")
    consumer.close()


if __name__ == "__main__":
    main()
