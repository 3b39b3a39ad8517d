"""Public reports that reproduce on plain Kafka, each with a faulty and a repaired service.

The list is a sample for a measurement. Do not replace a bug that is missed.
Once a case is designed for an unseen bug, move the bug to the known ones.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Sequence
from typing import Literal, NamedTuple

from tests.everyfault.long_forms.applications import CONFLUENT_KAFKA, FRANZ_GO, Library
from tests.everyfault.long_forms.databases import build_mariadb_command
from tests.everyfault.long_forms.dependencies.catalog import DATABASE_PORT
from tests.everyfault.long_forms.public_bugs.plain_kafka import triggers
from tests.everyfault.long_forms.public_bugs.plain_kafka.deployment import Deployment
from tests.everyfault.long_forms.public_bugs.plain_kafka.invoice_api import API_ADDRESS
from tests.everyfault.long_forms.public_bugs.plain_kafka.triggers import (
    CREATE_INVOICES,
    DATABASE_ADDRESS,
    SELECT_INVOICES,
)
from tests.everyfault.long_forms.services.catalog import CONFLUENT_PACKAGE, JAVA_LOGGER, Program, Service
from tests.support.clients.installation import DRIVERS_DIRECTORY


class Variant(NamedTuple):
    """A program with or without a bug."""

    program: Program
    arguments: Sequence[str] = ()


class Bug(NamedTuple):
    """A public report of lost records or of a permanent stall."""

    name: str
    url: str
    kind: Literal["package", "application"]
    """Whether the bug is in an unmodified released package, or is a mistake that our program imitates."""
    trigger: str
    cause: str
    faulty: Variant
    repaired: Variant
    repair: str
    reproduce: Callable[[Deployment], None]
    """Applies the trigger on plain Kafka."""
    dependency: Literal["database", "schema-registry"] | None = None

    @property
    def services(self) -> tuple[Service, Service]:
        """The faulty and the repaired service."""
        return (
            Service(f"{self.name}-faulty", self.faulty.program, arguments=self.faulty.arguments),
            Service(f"{self.name}-repaired", self.repaired.program, arguments=self.repaired.arguments),
        )

    def affects(self, service: Service) -> bool:
        """Return whether a service is the faulty one."""
        return service == self.services[0]


_ORDERS = ("--input-topic", "orders", "--input", str(DRIVERS_DIRECTORY / "services/orders.jsonl"))
_AVRO_ORDERS = (
    "--input-topic", "orders", "--input", str(DRIVERS_DIRECTORY / "public_bugs/avro_orders.jsonl"),
    "--input-format", "jsonl",
)  # fmt: skip
_API_ADDRESS = "{}:{}".format(*API_ADDRESS)


def _define_python(package: str, version: str, file: str, *other_packages: str) -> Program:
    library = Library(package, version, "Python")
    return Program(library, f"public_bugs/{file}", [f"{package}=={version}", *other_packages], input_options=_ORDERS)


def _define_node(package: str, version: str, file: str, *other_packages: str) -> Program:
    return Program(Library(package, version, "Node"), f"public_bugs/{file}", other_packages, input_options=_ORDERS)


def _define_confluent_node(version: str) -> Program:
    program = _define_node("@confluentinc/kafka-javascript", version, "confluent_billing.cjs")
    # Where npm cannot download the addon, it compiles one. A static addon would need further downloads.
    return program._replace(install_environment={"CKJS_LINKING": "dynamic"})


def _define_nest(version: str) -> Program:
    framework = [f"@nestjs/common@{version}", f"@nestjs/core@{version}"]
    peers = ["kafkajs@2.2.4", "reflect-metadata@0.1.13", "rxjs@7.8.1"]
    return _define_node("@nestjs/microservices", version, "nest_billing.cjs", *framework, *peers)


def _define_alpakka(version: str) -> Program:
    packages = [f"com.typesafe.akka:akka-stream-kafka_2.12:{version}", JAVA_LOGGER]
    library = Library("Alpakka Kafka", version, "Java")
    return Program(library, "public_bugs/alpakka", packages, arguments=["Billing"], input_options=_ORDERS)


def _define_sarama(version: str) -> Program:
    library = Library("sarama", version, "Go", manifest=f"go/public-bugs/sarama-{version}.mod")
    return Program(library, "go/public-bugs/sarama-billing", input_options=_ORDERS)


def _define_message_bus(version: str) -> Program:
    program = _define_python("eventsourcing-helpers", version, "message_bus_billing.py", CONFLUENT_PACKAGE)
    return program._replace(input_options=_AVRO_ORDERS)


def _define_confluent(file: str) -> Program:
    return _define_python(CONFLUENT_KAFKA.name, CONFLUENT_KAFKA.version, file)


_AUTO_COMMIT = _define_confluent("auto_commit_billing.py")
_QUEUE = _define_confluent("queue_billing.py")
_TRACKING = _define_confluent("tracking_billing.py")
_GUARDED_POOL = _define_confluent("guarded_billing.py")._replace(
    arguments=[f"http://{_API_ADDRESS}/invoices"], options=["--output-http", _API_ADDRESS]
)
_POLL_COMMIT = _define_python("kafka-python", "3.0.13", "poll_commit_billing.py")
_KAFKAJS_BATCHES = _define_node("kafkajs", "2.2.4", "kafkajs_batch_billing.cjs")
_DATABASE_SINK = Program(
    FRANZ_GO, "go/public-bugs/database-billing",
    arguments=["-dsn", f"root@tcp({DATABASE_ADDRESS})/test"],
    options=["--dependency", f"{DATABASE_ADDRESS}=127.0.0.1:{DATABASE_PORT}",
             "--setup", shlex.join(build_mariadb_command(DATABASE_PORT, CREATE_INVOICES)),
             "--output-command", shlex.join(build_mariadb_command(DATABASE_PORT, SELECT_INVOICES))],
    input_options=_ORDERS,
)  # fmt: skip

KNOWN_BUGS: Sequence[Bug] = (
    Bug("kafkajs-562", "https://github.com/tulios/kafkajs/issues/562", "package",
        trigger="Compaction removes the last records of a batch",
        cause="The consumer fetches that batch forever",
        faulty=Variant(_define_node("kafkajs", "1.11.0", "kafkajs_billing.cjs")),
        repaired=Variant(_define_node("kafkajs", "2.2.4", "kafkajs_billing.cjs")),
        repair="2.2.4", reproduce=triggers.compact_end_of_batch),
    Bug("eventsourcing-112", "https://github.com/fyndiq/eventsourcing_helpers/pull/112", "package",
        trigger="The service ends while the handler runs",
        cause="The offset is stored before the handler ends",
        faulty=Variant(_define_message_bus("2.3.1")),
        repaired=Variant(_define_message_bus("2.4.1"), ["--no-auto-store"]),
        repair="2.4.1, `enable.auto.offset.store=false`", reproduce=triggers.reject_invoices_of_avro_orders,
        dependency="schema-registry"),
    Bug("kafka-python-3106", "https://github.com/dpkp/kafka-python/issues/3106", "package",
        trigger="The leader epoch is newer than that of the fetched records",
        cause="The partition awaits validation forever",
        faulty=Variant(_define_python("kafka-python", "3.0.4", "kafka_python_billing.py")),
        repaired=Variant(_define_python("kafka-python", "3.0.13", "kafka_python_billing.py")),
        repair="3.0.13", reproduce=triggers.restart_node_with_backlog),
    Bug("kafka-python-3131", "https://github.com/dpkp/kafka-python/issues/3131", "package",
        trigger="A member keeps a partition in a rebalance",
        cause="The member no longer fetches that partition",
        faulty=Variant(_define_python("kafka-python", "3.0.8", "kafka_python_billing.py"), ["--listener"]),
        repaired=Variant(_define_python("kafka-python", "3.0.13", "kafka_python_billing.py"), ["--listener"]),
        repair="3.0.13", reproduce=triggers.add_instance),
    Bug("lago-499", "https://github.com/getlago/lago/pull/499", "application",
        trigger="The database fails for a moment",
        cause="The failed record is committed",
        faulty=Variant(_DATABASE_SINK),
        repaired=Variant(_DATABASE_SINK, ["-retry"]),
        repair="Retry before the commit", reproduce=triggers.hide_table, dependency="database"),
    Bug("confluent-dotnet-987", "https://github.com/confluentinc/confluent-kafka-dotnet/issues/987", "application",
        trigger="The consumer ends before it has processed a polled record",
        cause="Auto-commit covers that record",
        faulty=Variant(_AUTO_COMMIT),
        repaired=Variant(_AUTO_COMMIT, ["--store-last"]),
        repair="Store the offset after the work", reproduce=triggers.reject_invoices),
    Bug("egeria-863", "https://github.com/odpi/egeria/issues/863", "application",
        trigger="The service crashes while records wait in its queue",
        cause="Auto-commit covers those records",
        faulty=Variant(_QUEUE),
        repaired=Variant(_QUEUE, ["--store-last"]),
        repair="Store the offset after the work", reproduce=triggers.kill_in_backlog),
    Bug("kafka-monitor-303", "https://github.com/linkedin/kafka-monitor/issues/303", "application",
        trigger="The service fails after the first record of a poll",
        cause="A commit without offsets has covered the whole poll",
        faulty=Variant(_POLL_COMMIT),
        repaired=Variant(_POLL_COMMIT, ["--name-offset"]),
        repair="Name the offset in the commit", reproduce=triggers.reject_last_invoice_of_poll),
    Bug("telegraf-5651", "https://github.com/influxdata/telegraf/issues/5651", "application",
        trigger="More than 1,000 records arrive",
        cause="Dropped records count towards a limit of undelivered ones, so the consumer stops",
        faulty=Variant(_TRACKING),
        repaired=Variant(_TRACKING, ["--settle-dropped"]),
        repair="Count a dropped record as delivered", reproduce=triggers.write_backlog),
    Bug("change-propagation",
        "https://github.com/wikimedia/mediawiki-services-change-propagation/blob/9f5e06a/lib/base_executor.js",
        "application",
        trigger="The service crashes during one slow call",
        cause="A guard never sees the pending record, so a commit has passed that record",
        faulty=Variant(_GUARDED_POOL),
        repaired=Variant(_GUARDED_POOL, ["--working-guard"]),
        repair="Commit only up to a pending record", reproduce=triggers.kill_in_slow_call),
    Bug("confluent-javascript-528", "https://github.com/confluentinc/confluent-kafka-javascript/issues/528", "package",
        trigger="One call of `eachBatch` outlasts `max.poll.interval.ms`",
        cause="The client discards its cached records without seeking back",
        faulty=Variant(_define_confluent_node("1.10.0")),
        repaired=Variant(_define_confluent_node("1.10.1")),
        repair="1.10.1", reproduce=triggers.exceed_poll_interval),
    Bug("platformatic-228", "https://github.com/platformatic/kafka/issues/228", "package",
        trigger="A burst of records causes backpressure in a pipeline",
        cause="The consumer does not fetch again after the pause",
        faulty=Variant(_define_node("@platformatic/kafka", "1.27.0", "platformatic_billing.cjs",
                                    "@platformatic/dynamic-buffer@0.3.0", "avsc@5.7.9")),
        repaired=Variant(_define_node("@platformatic/kafka", "1.31.0", "platformatic_billing.cjs")),
        repair="1.31.0", reproduce=triggers.write_bursts),
    Bug("librdkafka-4425", "https://github.com/confluentinc/librdkafka/issues/4425", "package",
        trigger="The leader changes again while the consumer validates its offset",
        cause="The consumer repeats the validation with the old leader epoch forever",
        faulty=Variant(_define_python("confluent-kafka", "2.2.0", "confluent_billing.py")),
        repaired=Variant(_define_python("confluent-kafka", "2.8.0", "confluent_billing.py")),
        repair="2.8.0", reproduce=triggers.change_leader_twice),
    Bug("alpakka-382", "https://github.com/akka/alpakka-kafka/issues/382", "package",
        trigger="A rebalance returns a partition to the same member, while records arrive",
        cause="Fetched records go to the closed source of that partition, and its new source commits past them",
        faulty=Variant(_define_alpakka("0.18")),
        repaired=Variant(_define_alpakka("1.0.4")),
        repair="1.0.4", reproduce=triggers.rebalance_under_traffic),
    Bug("sarama-3514", "https://github.com/IBM/sarama/issues/3514", "package",
        trigger="The group's session ends while a partition waits to retry, as at the restart of a broker",
        cause="The member waits forever for that partition's worker",
        faulty=Variant(_define_sarama("1.48.0")),
        repaired=Variant(_define_sarama("1.48.1")),
        repair="1.48.1", reproduce=triggers.restart_node),
)  # fmt: skip
"""The bugs that were known when a case was designed."""

UNSEEN_BUGS: Sequence[Bug] = (
    Bug("kafkajs-1303", "https://github.com/tulios/kafkajs/issues/1303", "package",
        trigger="One `send` goes to two brokers, and the partition of one broker moves to the other",
        cause="The retry leaves out each broker that has already answered, and `send` reports success",
        faulty=Variant(_KAFKAJS_BATCHES),
        repaired=Variant(_KAFKAJS_BATCHES, ["--no-producer-retries"]),
        repair="`retry: { retries: 0 }` for the producer", reproduce=triggers.freeze_one_invoice_leader),
    Bug("sarama-2053", "https://github.com/IBM/sarama/issues/2053", "package",
        trigger="Compaction leaves an empty batch at the end of a segment",
        cause="The consumer advances only to the second offset of that batch, and fetches the batch forever",
        faulty=Variant(_define_sarama("1.45.2")),
        repaired=Variant(_define_sarama("1.46.0")),
        repair="1.46.0", reproduce=triggers.compact_whole_batch),
    Bug("nest-10617", "https://github.com/nestjs/nest/issues/10617", "package",
        trigger="The second of two handlers for an event fails",
        cause="NestJS awaits only the first handler, so the offset is committed",
        faulty=Variant(_define_nest("9.2.1")),
        repaired=Variant(_define_nest("9.3.2")),
        repair="9.3.2", reproduce=triggers.reject_invoices),
    Bug("kafka-python-1701", "https://github.com/dpkp/kafka-python/issues/1701", "package",
        trigger="Compaction removes the last records of a batch",
        cause="The consumer advances only past the last remaining record, and fetches that batch forever",
        faulty=Variant(_define_python("kafka-python", "1.4.4", "kafka_python_billing.py")),
        repaired=Variant(_define_python("kafka-python", "2.0.6", "kafka_python_billing.py")),
        repair="2.0.6", reproduce=triggers.compact_end_of_batch),
    Bug("kafka-python-2575", "https://github.com/dpkp/kafka-python/issues/2575", "package",
        trigger="The consumer refreshes its metadata between two Fetches, as when another partition has no leader",
        cause="The fetch session records an offset that was never sent, so the broker repeats old records forever",
        faulty=Variant(_define_python("kafka-python", "2.1.3", "kafka_python_billing.py")),
        repaired=Variant(_define_python("kafka-python", "2.1.4", "kafka_python_billing.py")),
        repair="2.1.4", reproduce=triggers.restart_only_replica_under_traffic),
)  # fmt: skip
"""The bugs of a search by symptom, which came after the design of each case."""

BUGS = (*KNOWN_BUGS, *UNSEEN_BUGS)
