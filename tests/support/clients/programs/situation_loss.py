"""Shows which invoices a service writes after a restart, an expired offset, a transaction marker or a bad record.

It needs only confluent-kafka, ``rejected_write_loss.py`` and a new plaintext Kafka node, so that it can go into a bug
report. The service gets the orders 1 to 6 in JSON, and must copy the key of each to its invoice.
"""

import argparse
import json
import time
from collections.abc import Iterable

from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from rejected_write_loss import INPUT_TOPIC, Cluster, run_service, wait_until

# Several commit intervals of 5 s.
WORK_SECONDS = 20


def write_orders(producer: Producer, numbers: Iterable[int]) -> None:
    for number in numbers:
        producer.produce(INPUT_TOPIC, json.dumps({"id": number}), str(number))
    producer.flush()


def write_middle_orders(situation: str, config: dict[str, str]) -> None:
    """Write the orders 3 and 4."""
    if situation == "gaps":
        producer = Producer({**config, "transactional.id": "orders"})
        producer.init_transactions()
        producer.begin_transaction()
        write_orders(producer, [3, 4])
        producer.commit_transaction()
        return
    producer = Producer(config)
    write_orders(producer, [3, 4])
    if situation == "bad-record":
        producer.produce(INPUT_TOPIC, b"\xff", "98")
        producer.produce(INPUT_TOPIC, None, "99")
    if situation == "expired-offset":
        admin = AdminClient(config)
        (deletion,) = admin.delete_records([TopicPartition(INPUT_TOPIC, 0, 3)]).values()
        deletion.result()
        print("order 3 has expired")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap-server", required=True, help="the node that the service uses")
    parser.add_argument("--situation", required=True, choices=["resume", "expired-offset", "gaps", "bad-record"])
    parser.add_argument("command", nargs="+", help="the service, after --; its output goes to stderr")
    options = parser.parse_args()

    cluster = Cluster(options.bootstrap_server)
    cluster.prepare()
    config = {"bootstrap.servers": options.bootstrap_server}
    producer = Producer(config)
    with run_service(options.command):
        write_orders(producer, [1, 2])
        wait_until(lambda: "2" in cluster.read_invoices(), "invoice 2")
        time.sleep(WORK_SECONDS)
    write_middle_orders(options.situation, config)
    with run_service(options.command):
        time.sleep(WORK_SECONDS)
        write_orders(producer, [5])
        time.sleep(WORK_SECONDS)
    # A record is lost only if a restart does not deliver it either.
    with run_service(options.command):
        write_orders(producer, [6])
        time.sleep(WORK_SECONDS)
    print(f"committed offset {cluster.read_committed_offset()}; invoices {cluster.read_invoices()}")


if __name__ == "__main__":
    main()
