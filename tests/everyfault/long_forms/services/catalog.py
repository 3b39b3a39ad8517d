"""The services, and the verdict that each must get.

Each reads ``orders`` at ``localhost:9092`` until it is stopped. Its address, topics and group are in its source.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple

from everyfault.application.faults.rejected_write import RejectedBatch, RejectedWrite
from tests.everyfault.long_forms.applications import CONFLUENT_KAFKA, FRANZ_GO, Library
from tests.support.clients.installation import read_pinned_version
from tests.support.releases import NEWEST

INSTALL_DIR = "{install_dir}"
"""In a program's arguments, the directory that has its files."""


class Program(NamedTuple):
    """The code of one or more services."""

    framework: Library
    source: str
    """A file or a directory in ``programs``."""
    packages: Sequence[str] = ()
    """Requirements of pip, Maven coordinates, or the packages of npm besides the framework. Go follows ``go.mod``."""
    arguments: Sequence[str] = ()
    """For Java, they start with the JVM's options and the main class."""
    environment: Sequence[str] = ()
    options: Sequence[str] = ("--output-topic", "invoices")
    """The options of ``every-fault`` that describe its output."""
    input_options: Sequence[str] = ("--input-topic", "orders")
    replacement_jar: str = ""
    """The Maven coordinates of a jar that replaces another version of it in `packages`. Its POM is not needed."""
    shares_partitions: bool = True
    """Whether two instances divide the input between them, as the members of a group do."""
    install_environment: Mapping[str, str] = MappingProxyType({})
    """Environment variables for npm."""
    accepted_risk: str = ""
    """The value of ``--accept-risk``, for a program that starts at the latest offset or stores into a file."""


class Service(NamedTuple):
    """A program with its settings. Cases are given as shell patterns of their names."""

    name: str
    program: Program
    settings_text: str = ""
    """The settings for a table, in Markdown."""
    arguments: Sequence[str] = ()
    exactly_once: bool = False
    lossy_cases: str = ""
    """At least one of them must have `wrong_outcome`. A correct service has none."""
    wrong_outcome: str = "lost"
    safe_cases: str = ""
    """The cases that a lossy service must pass."""

    @property
    def runs_with_two_instances(self) -> bool:
        """Whether it is also judged with ``--instances 2``."""
        return self.program.shares_partitions and not self.lossy_cases


CONFLUENT_PACKAGE = f"{CONFLUENT_KAFKA.name}=={CONFLUENT_KAFKA.version}"
JAVA_LOGGER = "org.slf4j:slf4j-simple:1.7.36"
_SPRING_BOOT_VERSION = "4.2.0"
_QUIX_VERSION = "3.28.1"
_CONNECT_VERSION = "4.3.1"
_FLINK_VERSION = "2.0.1"
_BYTEWAX_VERSION = "0.21.1"
_SPARK_VERSION = "4.0.5"
_PARALLEL_CONSUMER_ARTIFACT = "io.confluent.parallelconsumer:parallel-consumer-core"
_DATABASE = "{work_dir}/billing.db"
_COMMIT_INTERVAL = "commit.interval.ms=5000"


def _define_faststream(version: str) -> Program:
    packages = [f"faststream=={version}", CONFLUENT_PACKAGE]
    return Program(
        Library("FastStream", version, "Python"), "services/faststream_billing.py", packages, accepted_risk="latest"
    )


STREAMS = Program(
    Library("Kafka Streams", NEWEST, "Java"), "services/streams",
    packages=[f"org.apache.kafka:kafka-streams:{NEWEST}", JAVA_LOGGER],
    arguments=["OrderCounter"],
    options=["--output-topic", "invoices", "--keys", "4", "--compare", "last"],
)  # fmt: skip
_CONNECT = Program(
    Library("Kafka Connect", _CONNECT_VERSION, "Java"), "services/connect",
    packages=[f"org.apache.kafka:connect-runtime:{_CONNECT_VERSION}",
              f"org.apache.kafka:connect-file:{_CONNECT_VERSION}", JAVA_LOGGER],
    arguments=["org.apache.kafka.connect.cli.ConnectStandalone",
               f"{INSTALL_DIR}/worker.properties", f"{INSTALL_DIR}/sink.properties"],
    environment=["DATA_DIR={work_dir}"],
    options=["--output-command", "cat {work_dir}/invoices.txt"],
    accepted_risk="unreached-output",
)  # fmt: skip
_SPRING = Program(
    Library("Spring Kafka on Boot", _SPRING_BOOT_VERSION, "Java"), "services/spring",
    packages=[f"org.springframework.boot:spring-boot-starter-kafka:{_SPRING_BOOT_VERSION}"],
    arguments=["billing.BillingApplication"],
    accepted_risk="latest",
)  # fmt: skip
_OLD_FASTSTREAM = _define_faststream("0.6.2")
_FASTSTREAM = _define_faststream("0.6.4")
_QUIX = Program(
    Library("Quix Streams", _QUIX_VERSION, "Python"), "services/quix_billing.py",
    packages=[f"quixstreams=={_QUIX_VERSION}"],
    accepted_risk="latest",
)  # fmt: skip
_FLINK = Program(
    Library("Flink", _FLINK_VERSION, "Java"), "services/flink",
    packages=[*(f"org.apache.flink:flink-{name}:{_FLINK_VERSION}"
                for name in ("clients", "streaming-java", "connector-base")),
              "org.apache.flink:flink-connector-kafka:4.0.1-2.0"],
    arguments=["BillingJob", "{work_dir}"],
    options=["--output-topic", "invoices", "--timeout", "120"],
    shares_partitions=False,
)  # fmt: skip
_SPARK = Program(
    Library("Spark Structured Streaming", _SPARK_VERSION, "Java"), "services/spark",
    packages=[f"org.apache.spark:spark-{name}_2.13:{_SPARK_VERSION}" for name in ("sql", "sql-kafka-0-10")],
    # The first two options shorten its start.
    arguments=["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
               "BillingQuery", "{work_dir}"],
    environment=["SPARK_LOCAL_IP=127.0.0.1", "SPARK_LOCAL_HOSTNAME=localhost"],
    options=["--output-topic", "invoices", "--timeout", "120"],
    shares_partitions=False,
)  # fmt: skip
_BYTEWAX = Program(
    Library("Bytewax", _BYTEWAX_VERSION, "Python"), "services/bytewax_billing.py",
    packages=[f"bytewax=={_BYTEWAX_VERSION}", CONFLUENT_PACKAGE],
    arguments=["{work_dir}"],
    shares_partitions=False,
)  # fmt: skip
_PARALLEL_CONSUMER = Program(
    Library("Parallel Consumer", "0.3.0.1", "Java"), "services/parallel-consumer",
    packages=[f"{_PARALLEL_CONSUMER_ARTIFACT}:0.3.0.1", JAVA_LOGGER],
    arguments=["ParallelBilling"],
)  # fmt: skip
# Maven cannot resolve the dependencies of this release, since its parent POM is missing.
_OLD_PARALLEL_CONSUMER = _PARALLEL_CONSUMER._replace(
    framework=_PARALLEL_CONSUMER.framework._replace(version="0.3.0.0"),
    replacement_jar=f"{_PARALLEL_CONSUMER_ARTIFACT}:0.3.0.0",
)
_KAFKAJS = Program(Library("KafkaJS", read_pinned_version("kafkajs", "Node"), "Node"), "services/kafkajs_billing.mjs")
_FRANZ_GO = Program(FRANZ_GO, "go/services/franz-billing")
_SQLITE = Program(
    CONFLUENT_KAFKA, "services/sqlite_billing.py",
    packages=[CONFLUENT_PACKAGE],
    arguments=[_DATABASE],
    options=["--setup", f'sqlite3 {_DATABASE} "CREATE TABLE invoices (order_id TEXT)"',
             "--output-command", f'sqlite3 {_DATABASE} "SELECT order_id FROM invoices"'],
    accepted_risk="unreached-output",
)  # fmt: skip

SERVICES: Sequence[Service] = (
    Service("streams-defaults", STREAMS, "defaults"),
    Service("streams-at-least-once", STREAMS, f"`{_COMMIT_INTERVAL}`", [_COMMIT_INTERVAL]),
    Service("streams-exactly-once", STREAMS, "`exactly_once_v2`", ["processing.guarantee=exactly_once_v2"],
            exactly_once=True),
    # Streams stops at an authorization error without asking the handler. Without retries, other errors reach it.
    Service("streams-resume", STREAMS, f"`{_COMMIT_INTERVAL}`, `retries=0`; its handler skips failed writes",
            [_COMMIT_INTERVAL, "producer.retries=0", "production.exception.handler=ResumingHandler"], lossy_cases="*"),
    Service("connect-file-sink", _CONNECT, "standalone file sink, `offset.flush.interval.ms=5000`"),
    Service("spring-await", _SPRING, "waits for each send"),
    Service("spring-no-await", _SPRING, "does not wait for sends", ["--billing.await-send=false"], lossy_cases="*"),
    # This release leaves auto-commit on, which commits a record while its handler runs.
    Service("faststream-old-ack", _OLD_FASTSTREAM, "`AckPolicy.ACK`", ["ACK"], lossy_cases="crash=*"),
    # By design, this policy also commits a record whose handler or publisher has raised an exception.
    Service("faststream-ack", _FASTSTREAM, "`AckPolicy.ACK`", ["ACK"], lossy_cases=f"{RejectedWrite.name}@*",
            safe_cases="crash=*"),
    Service("faststream-nack-on-error", _FASTSTREAM, "`AckPolicy.NACK_ON_ERROR`", ["NACK_ON_ERROR"]),
    Service("quix-at-least-once", _QUIX, "defaults", ["at-least-once"]),
    Service("quix-exactly-once", _QUIX, "`exactly-once`", ["exactly-once"], exactly_once=True),
    Service("quix-no-acks", _QUIX, "`acks=0`", ["at-least-once", "acks=0", "enable.idempotence=false"],
            lossy_cases="*"),
    Service("flink-exactly-once", _FLINK, "`EXACTLY_ONCE`", ["EXACTLY_ONCE"], exactly_once=True),
    Service("flink-no-guarantee", _FLINK, "`NONE`", ["NONE"], lossy_cases="crash=*"),
    Service("bytewax", _BYTEWAX, "`KafkaSink`", lossy_cases=f"{RejectedBatch.name}@*"),
    Service("spark", _SPARK, "defaults, with a checkpoint"),
    # This release resumes one record after its committed offset.
    Service("parallel-consumer-old", _OLD_PARALLEL_CONSUMER, "`KEY` order, waits for each send",
            lossy_cases="resume@*"),
    Service("parallel-consumer", _PARALLEL_CONSUMER, "`KEY` order, waits for each send"),
    Service("kafkajs-await", _KAFKAJS, "waits for each send"),
    Service("kafkajs-no-await", _KAFKAJS, "does not wait for sends", ["--no-await"], lossy_cases="*"),
    Service("franz-go-sync", _FRANZ_GO, "auto-commit, `ProduceSync`"),
    Service("franz-go-async", _FRANZ_GO, "auto-commit, `Produce`", ["-async"], lossy_cases="*"),
    Service("sqlite-commit-last", _SQLITE, "writes to SQLite, then commits offsets"),
    Service("sqlite-commit-first", _SQLITE, "commits offsets, then writes to SQLite", ["--commit-first"],
            lossy_cases="*"),
)  # fmt: skip
