"""A cluster with a supervised service, and the count of the orders that have an invoice."""

from __future__ import annotations

import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition

from tests.everyfault.long_forms.public_bugs.plain_kafka.cluster import CLIENT_CONFIG, Cluster
from tests.everyfault.long_forms.public_bugs.plain_kafka.orders import encode_json

STALL_SECONDS = 75
"""A service counts as stalled after this long without a new invoice. The session of a killed member lasts 45 s."""
_PRODUCER_CONFIG = {**CLIENT_CONFIG, "linger.ms": 100, "enable.idempotence": True}
_ORDER_ID = re.compile(r"A\d{6}")


class Delivery(NamedTuple):
    """How many of the orders have an invoice."""

    invoice_count: int
    order_count: int

    @property
    def is_complete(self) -> bool:
        """Whether each order has an invoice."""
        return self.invoice_count == self.order_count

    def __str__(self) -> str:
        return f"{self.invoice_count:,} of {self.order_count:,}"


class Deployment:
    """What a trigger acts on: the cluster, the orders, and the instances of the service."""

    def __init__(self, command: Sequence[str], resources: ExitStack) -> None:
        self.cluster = Cluster(resources)
        self.command = list(command)
        self.resources = resources
        """A trigger adds what must last until the invoices are counted, such as a database."""
        self.encode_order: Callable[[str, int], bytes] = encode_json
        self.read_output: Callable[[], str] = self._read_invoice_topic
        """Returns a text with the id of each order that has an invoice. The text may omit the ids of earlier calls."""
        self.expected_ids: set[str] = set()
        self._delivered_ids: set[str] = set()
        self._order_count = 0
        self._work_directory = Path(resources.enter_context(tempfile.TemporaryDirectory()))
        self._instances: list[subprocess.Popen[bytes]] = []
        self._producer = Producer(_PRODUCER_CONFIG)
        self._reader = Consumer({**CLIENT_CONFIG, "group.id": "reader", "enable.auto.commit": False})
        resources.callback(self._reader.close)

    def write_orders(self, count: int, *, padding: int = 0, partition: int = 0, keys: Iterable[str] = ()) -> list[str]:
        """Write orders with that many extra bytes, and return their ids. By default, an order has no key."""
        first_number = self._order_count
        self._order_count += count
        order_ids = [f"A{number:06}" for number in range(first_number, self._order_count)]
        remaining_keys = iter(keys)
        for order_id in order_ids:
            value = self.encode_order(order_id, padding)
            key = next(remaining_keys, None)
            self._producer.produce("orders", value, key, partition, on_delivery=_check_write)
        self._producer.flush()
        self.expected_ids.update(order_ids)
        return order_ids

    def restart_producer(self) -> None:
        """Let a producer with a new producer id write the following orders."""
        self._producer = Producer(_PRODUCER_CONFIG)

    def start_instance(self) -> None:
        """Start one more instance of the service. Each wait restarts an instance that has exited."""
        self._instances.append(self._launch(len(self._instances)))

    def stop_last_instance(self) -> None:
        """Remove the latest instance with SIGTERM. Orders can arrive while the instance shuts down."""
        instance = self._instances.pop()
        instance.terminate()
        self.resources.callback(_kill, instance)

    def kill_instances(self) -> None:
        """Send SIGKILL to each instance."""
        for instance in self._instances:
            _kill(instance)

    def wait(self, seconds: float) -> None:
        """Let the service work for that long."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self._supervise()

    def wait_for_invoices(self) -> Delivery:
        """Wait until each order has an invoice, or the service has stalled."""
        delivery = self._count_invoices()
        deadline = time.monotonic() + STALL_SECONDS
        while not delivery.is_complete and time.monotonic() < deadline:
            self._supervise()
            if (latest := self._count_invoices()) != delivery:
                delivery = latest
                deadline = time.monotonic() + STALL_SECONDS
        return delivery

    def require_invoices(self) -> None:
        """Wait for the invoices before a trigger, since a service that never works would seem to have the bug."""
        if not (delivery := self.wait_for_invoices()).is_complete:
            raise RuntimeError(f"the service has delivered only {delivery} orders before the trigger")

    def _launch(self, index: int) -> subprocess.Popen[bytes]:
        command = [
            argument.replace("{work_dir}", str(self._work_directory)).replace("{instance}", str(index))
            for argument in self.command
        ]
        return subprocess.Popen(command, cwd=self._work_directory, stdout=sys.stderr)

    def _supervise(self) -> None:
        for index, instance in enumerate(self._instances):
            if instance.poll() is not None:
                self._instances[index] = self._launch(index)
        time.sleep(0.1)

    def _count_invoices(self) -> Delivery:
        self._delivered_ids.update(_ORDER_ID.findall(self.read_output()))
        return Delivery(len(self._delivered_ids & self.expected_ids), len(self.expected_ids))

    def _read_invoice_topic(self) -> str:
        if not self._reader.assignment():
            partitions = self._reader.list_topics("invoices").topics["invoices"].partitions
            self._reader.assign([TopicPartition("invoices", partition, 0) for partition in partitions])
        invoices = self._reader.consume(100_000, timeout=0.1)
        return " ".join(invoice.value().decode() for invoice in invoices if not invoice.error())


def _kill(instance: subprocess.Popen[bytes]) -> None:
    instance.kill()
    instance.wait()


def _check_write(error: KafkaError | None, _record: Message) -> None:
    if error:
        raise KafkaException(error)


@contextmanager
def deploy(command: Sequence[str]) -> Iterator[Deployment]:
    """Run a new cluster for the service with that command. The topics and the instances are left to the trigger."""
    with ExitStack() as resources:
        deployment = Deployment(command, resources)
        try:
            yield deployment
        finally:
            deployment.kill_instances()
