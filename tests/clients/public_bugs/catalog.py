"""Ten public reports, each with a faulty and a repaired service.

The list is a sample for a measurement. Do not replace a bug that is missed or does not reproduce.
"""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from typing import Literal, NamedTuple

from tests.clients.applications import CONFLUENT_KAFKA, FRANZ_GO, Library
from tests.clients.databases import build_mariadb_command
from tests.clients.dependencies.catalog import DATABASE_PORT
from tests.clients.installation import DRIVERS_DIRECTORY, read_pinned_version
from tests.clients.services.catalog import CONFLUENT_PACKAGE, Program, Service


class Variant(NamedTuple):
    """A program with or without a bug."""

    program: Program
    arguments: Sequence[str] = ()


class Bug(NamedTuple):
    """A public report of lost records or of a permanent stall."""

    name: str
    url: str
    origin: Literal["survey", "search"]
    """The survey of triggers that the cases were designed from, or a separate search by symptom."""
    kind: Literal["package", "application"]
    """Whether the bug is in an unmodified released package, or is a mistake that our program imitates."""
    trigger: str
    cause: str
    faulty: Variant
    repaired: Variant
    repair: str
    dependency: Literal["database", "schema-registry"] | None = None

    @property
    def services(self) -> tuple[Service, Service]:
        """The faulty and the repaired service."""
        return (
            Service(f"{self.name}-faulty", self.faulty.program, arguments=self.faulty.arguments),
            Service(f"{self.name}-repaired", self.repaired.program, arguments=self.repaired.arguments),
        )


_ORDERS = ("--input-topic", "orders", "--input", str(DRIVERS_DIRECTORY / "services/orders.jsonl"))
_AVRO_ORDERS = (
    "--input-topic", "orders", "--input", str(DRIVERS_DIRECTORY / "public_bugs/avro_orders.jsonl"),
    "--input-format", "jsonl",
)  # fmt: skip
_DATABASE_ADDRESS = "127.0.0.1:15432"
_CREATE_INVOICES = "DROP TABLE IF EXISTS invoices; CREATE TABLE invoices (order_id VARCHAR(20))"
_STATE_DIRECTORY = "{work_dir}/state-{instance}"


def _define_python(package: str, version: str, file: str, *other_packages: str) -> Program:
    library = Library(package, version, "Python")
    return Program(library, f"public_bugs/{file}", [f"{package}=={version}", *other_packages], input_options=_ORDERS)


def _define_node(package: str, version: str, file: str) -> Program:
    return Program(Library(package, version, "Node"), f"public_bugs/{file}", input_options=_ORDERS)


def _define_message_bus(version: str) -> Program:
    program = _define_python("eventsourcing-helpers", version, "message_bus_billing.py", CONFLUENT_PACKAGE)
    return program._replace(input_options=_AVRO_ORDERS)


# Faust cannot import aiokafka 0.15, and with 0.12 it sends a version of CreateTopics that Kafka 4 lacks.
_FAUST = _define_python("faust-streaming", "0.15.3", "faust_billing.py", "aiokafka==0.13.0")
_AUTO_COMMIT = _define_python(CONFLUENT_KAFKA.name, CONFLUENT_KAFKA.version, "auto_commit_billing.py")
_KAFKA_GO = Program(
    Library("kafka-go", read_pinned_version("segmentio/kafka-go", "Go"), "Go"), "go/public-bugs/writer-billing",
    input_options=_ORDERS,
)  # fmt: skip
_DATABASE_SINK = Program(
    FRANZ_GO, "go/public-bugs/database-billing",
    arguments=["-dsn", f"root@tcp({_DATABASE_ADDRESS})/test"],
    options=["--dependency", f"{_DATABASE_ADDRESS}=127.0.0.1:{DATABASE_PORT}",
             "--setup", shlex.join(build_mariadb_command(DATABASE_PORT, _CREATE_INVOICES)),
             "--output-command", shlex.join(build_mariadb_command(DATABASE_PORT, "SELECT order_id FROM invoices"))],
    input_options=_ORDERS,
)  # fmt: skip

BUGS: Sequence[Bug] = (
    Bug("platformatic-304", "https://github.com/platformatic/kafka/issues/304", "survey", "package",
        trigger="Retention passes the committed offset",
        cause="It fetches offset -1 forever",
        faulty=Variant(_define_node("@platformatic/kafka", "2.2.3", "platformatic_billing.mjs")),
        repaired=Variant(_define_node("@platformatic/kafka", "2.15.0", "platformatic_billing.mjs")),
        repair="2.15.0"),
    Bug("kafkajs-562", "https://github.com/tulios/kafkajs/issues/562", "survey", "package",
        trigger="Compaction removes the last records of a batch",
        cause="It fetches that batch forever",
        faulty=Variant(_define_node("kafkajs", "1.11.0", "kafkajs_billing.cjs")),
        repaired=Variant(_define_node("kafkajs", "2.2.4", "kafkajs_billing.cjs")),
        repair="2.2.4"),
    Bug("eventsourcing-112", "https://github.com/fyndiq/eventsourcing_helpers/pull/112", "survey", "package",
        trigger="A shutdown or an auto-commit while the handler runs",
        cause="The offset is stored before the handler ends",
        faulty=Variant(_define_message_bus("2.3.1")),
        repaired=Variant(_define_message_bus("2.4.1"), ["--no-auto-store"]),
        repair="2.4.1, `enable.auto.offset.store=false`", dependency="schema-registry"),
    Bug("faust-315", "https://github.com/faust-streaming/faust/issues/315", "survey", "package",
        trigger="The handler raises an exception",
        cause="`noack().events()` skips the unacknowledged record",
        faulty=Variant(_FAUST, [_STATE_DIRECTORY]),
        repaired=Variant(_FAUST, [_STATE_DIRECTORY, "--take"]),
        repair="`noack_take(1, 1)`"),
    Bug("lago-499", "https://github.com/getlago/lago/pull/499", "survey", "application",
        trigger="The database fails for a moment",
        cause="The failed record is committed",
        faulty=Variant(_DATABASE_SINK),
        repaired=Variant(_DATABASE_SINK, ["-retry"]),
        repair="Retry before the commit", dependency="database"),

    Bug("kafka-python-3106", "https://github.com/dpkp/kafka-python/issues/3106", "search", "package",
        trigger="The leader epoch is newer than that of the fetched records",
        cause="The partition awaits validation forever",
        faulty=Variant(_define_python("kafka-python", "3.0.4", "kafka_python_billing.py")),
        repaired=Variant(_define_python("kafka-python", "3.0.13", "kafka_python_billing.py")),
        repair="3.0.13"),
    Bug("kafka-python-3131", "https://github.com/dpkp/kafka-python/issues/3131", "search", "package",
        trigger="A member keeps a partition in a rebalance",
        cause="It no longer fetches that partition",
        faulty=Variant(_define_python("kafka-python", "3.0.8", "kafka_python_billing.py"), ["--listener"]),
        repaired=Variant(_define_python("kafka-python", "3.0.13", "kafka_python_billing.py"), ["--listener"]),
        repair="3.0.13"),
    Bug("quix-1114", "https://github.com/quixio/quix-streams/issues/1114", "search", "package",
        trigger="Retention passes the committed offset of a stateful application",
        cause="The recovery of its state never ends",
        faulty=Variant(_define_python("quixstreams", "3.23.6", "quix_billing.py"), [_STATE_DIRECTORY]),
        repaired=Variant(_define_python("quixstreams", "3.28.1", "quix_billing.py"), [_STATE_DIRECTORY]),
        repair="3.28.1"),
    Bug("kafka-go-127", "https://github.com/segmentio/kafka-go/issues/127", "search", "application",
        trigger="The broker rejects a record as too large",
        cause="An asynchronous writer returns no error for a write that fails",
        faulty=Variant(_KAFKA_GO, ["-async"]),
        repaired=Variant(_KAFKA_GO),
        repair="A synchronous writer"),
    Bug("confluent-dotnet-987", "https://github.com/confluentinc/confluent-kafka-dotnet/issues/987", "search",
        "application",
        trigger="The consumer ends before it has processed a polled record",
        cause="Auto-commit covers that record",
        faulty=Variant(_AUTO_COMMIT),
        repaired=Variant(_AUTO_COMMIT, ["--store-last"]),
        repair="Store the offset after the work"),
)  # fmt: skip
