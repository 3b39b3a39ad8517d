"""Shows whether a service loses an order while Kafka rejects its write of the invoice.

It needs only confluent-kafka and a new plaintext Kafka node, so that it can go into a bug report. It deletes nothing.
The service reads ``orders`` in the group ``billing``, and writes ``invoices``. An order's key and value are its number.
An invoice must have that number as its key or, without a key, as its value.
"""

import argparse
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

INPUT_TOPIC = "orders"
OUTPUT_TOPIC = "invoices"
GROUP = "billing"
PROBE = "probe"
# A restarted service may have to wait 45 s for the session of its predecessor to expire.
TIMEOUT_SECONDS = 180
# Several commit intervals of 5 s, since a service with two stages needs more than one.
REJECTION_SECONDS = 20


def wait_until(condition: Callable[[], bool], subject: str) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            sys.exit(f"no result: waited {TIMEOUT_SECONDS} s for {subject}")
        time.sleep(0.5)


class Cluster:
    """The service's topics, with one partition each, and its group."""

    def __init__(self, bootstrap_server: str) -> None:
        config = {"bootstrap.servers": bootstrap_server}
        self._admin = AdminClient(config)
        self._producer = Producer(config)
        # It never subscribes, so it reads the group's offsets without joining.
        self._observer = Consumer({**config, "group.id": GROUP, "enable.auto.commit": False})
        self._invoices: set[str] = set()

    def prepare(self) -> None:
        topics = {INPUT_TOPIC, OUTPUT_TOPIC}
        if existing := topics & self._admin.list_topics(timeout=TIMEOUT_SECONDS).topics.keys():
            sys.exit(f"--bootstrap-server: expected a new node, but found the topics: {', '.join(sorted(existing))}")
        if any(group.group_id == GROUP for group in self._admin.list_consumer_groups().result().valid):
            sys.exit(f"--bootstrap-server: expected a new node, but found the group {GROUP}")
        for creation in self._admin.create_topics([NewTopic(topic, 1) for topic in topics]).values():
            creation.result()
        # Without an offset, a service that starts at the latest one would skip the first order.
        wait_until(self._commit_start, "the group's coordinator")
        self._observer.assign([TopicPartition(OUTPUT_TOPIC, 0, 0)])

    def _commit_start(self) -> bool:
        """Try to commit offset 0, which fails until a new node has loaded its coordinator."""
        try:
            self._observer.commit(offsets=[TopicPartition(INPUT_TOPIC, 0, 0)], asynchronous=False)
        except KafkaException as error:
            print(error, file=sys.stderr)
            return False
        return True

    def _write(self, topic: str, text: str) -> KafkaError | None:
        errors = []
        self._producer.produce(topic, key=text, value=text, on_delivery=lambda error, _: errors.append(error))
        self._producer.flush()
        return errors[0]

    def write_order(self, number: int) -> None:
        if error := self._write(INPUT_TOPIC, str(number)):
            sys.exit(f"no result: cannot write order {number}: {error.str()}")

    def limit_invoices(self, max_bytes: int, expected_error: int | None) -> None:
        """Set the size limit, and wait until a write shows that the broker applies it."""
        entry = ConfigEntry("max.message.bytes", str(max_bytes), incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource("topic", OUTPUT_TOPIC, incremental_configs=[entry])
        self._admin.incremental_alter_configs([resource])[resource].result()

        def is_applied() -> bool:
            error = self._write(OUTPUT_TOPIC, PROBE)
            return (error.code() if error else None) == expected_error

        wait_until(is_applied, f"max.message.bytes={max_bytes}")

    def read_committed_offset(self) -> int:
        return self._observer.committed([TopicPartition(INPUT_TOPIC, 0)], TIMEOUT_SECONDS)[0].offset

    def read_invoices(self) -> list[str]:
        while (message := self._observer.poll(1)) is not None:
            if error := message.error():
                sys.exit(f"no result: cannot read {OUTPUT_TOPIC}: {error.str()}")
            self._invoices.add((message.key() or message.value() or b"").decode())
        return sorted(self._invoices - {PROBE})

    def process_order(self, number: int) -> None:
        self.write_order(number)
        wait_until(lambda: str(number) in self.read_invoices(), f"invoice {number}")
        wait_until(lambda: self.read_committed_offset() == number, f"the commit of order {number}")

    def report(self, stage: str) -> None:
        invoices = ", ".join(self.read_invoices())
        print(f"{stage}: committed through order {self.read_committed_offset()}; invoices {invoices}", flush=True)


@contextmanager
def run_service(command: list[str]) -> Iterator[None]:
    with subprocess.Popen(command, stdout=sys.stderr) as service:
        try:
            yield
        finally:
            service.terminate()
            try:
                service.wait(TIMEOUT_SECONDS)
            except subprocess.TimeoutExpired:
                service.kill()
                print("the service did not exit after SIGTERM, and was killed")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap-server", required=True, help="the node that the service uses")
    parser.add_argument("command", nargs="+", help="the service, after --; its output goes to stderr")
    options = parser.parse_args()

    cluster = Cluster(options.bootstrap_server)
    cluster.prepare()
    with run_service(options.command):
        cluster.process_order(1)
        cluster.report("healthy")
        cluster.limit_invoices(max_bytes=1, expected_error=KafkaError.MSG_SIZE_TOO_LARGE)
        # Only one order, since Java's producer splits and retries a rejected batch of several records.
        cluster.write_order(2)
        time.sleep(REJECTION_SECONDS)
        cluster.report("rejecting")
        cluster.limit_invoices(max_bytes=1_000_000, expected_error=None)
    with run_service(options.command):
        cluster.process_order(3)
    cluster.report("repaired and restarted")
    print("order 2 is", "delivered" if "2" in cluster.read_invoices() else "lost")


if __name__ == "__main__":
    main()
