"""The producers and relays whose delivery ``every-fault`` judges, and their installation.

A producer writes the records 1 to 20 to ``{output_topic}``. A relay copies ``{input_topic}`` there, and ends when
``{group}`` has committed the input's end offsets. The sources are in ``programs/delivery``, and those
for Go in ``programs/go/delivery``.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Literal, NamedTuple

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.kraft.binaries.java import find_java
from tests.everyfault.long_forms.node_runtime import find_node, install_node
from tests.support.clients.installation import (
    DRIVERS_DIRECTORY,
    install_node_requirements,
    install_python_packages,
    read_pinned_version,
)
from tests.support.releases import NEWEST

_SOURCES_DIRECTORY = DRIVERS_DIRECTORY / "delivery"
# The client needs no other jar without compression, and a short class path starts sooner.
_JAR_PREFIXES = ("kafka-clients-", "slf4j-api-", "slf4j-simple-")
_JVM_OPTIONS = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn")

Kind = Literal["producer", "relay"]
_PLACEHOLDERS = {
    "producer": ("{bootstrap_server}", "{output_topic}"),
    "relay": ("{bootstrap_server}", "{input_topic}", "{output_topic}", "{group}"),
}


class Library(NamedTuple):
    """A client library in its pinned version."""

    name: str
    version: str
    language: Literal["Python", "Java", "Go", "Node"]
    manifest: str = ""
    """For Go, a module file in ``programs`` that replaces ``go.mod``, since that can pin only one version."""

    @property
    def go_options(self) -> list[str]:
        """The options of ``go build`` that select this version."""
        return [f"-modfile={DRIVERS_DIRECTORY / self.manifest}"] if self.manifest else []


JAVA = Library("Java", NEWEST, "Java")
CONFLUENT_KAFKA = Library("confluent-kafka", read_pinned_version("confluent-kafka", "Python"), "Python")
KAFKA_PYTHON = Library("kafka-python", read_pinned_version("kafka-python", "Python"), "Python")
OLD_KAFKA_PYTHON = Library("kafka-python", "2.0.2", "Python")
FRANZ_GO = Library("franz-go", read_pinned_version("twmb/franz-go", "Go"), "Go")
SARAMA = Library("sarama", read_pinned_version("IBM/sarama", "Go"), "Go")


class Application(NamedTuple):
    """A program, and the settings that it runs with."""

    name: str
    client: Library
    kind: Kind
    program: str
    """A Python or JavaScript file, a Java class or a Go package."""
    settings: str
    """A label, such as "default" or "safe". The program gets it as its last argument, unless it is "transactional"."""
    settings_text: str
    """The settings for a table, in Markdown."""
    exactly_once: bool
    """Whether its settings promise no duplicates, so that it runs with ``--exactly-once``."""

    def build_command(self, directory: Path) -> list[str]:
        """Return the command with its placeholders, for the directory that `install_applications` filled."""
        command = [*self._build_launcher(directory.resolve()), *_PLACEHOLDERS[self.kind]]
        if self.settings != "transactional":
            command.append(self.settings)
        return command

    def _build_launcher(self, directory: Path) -> list[str]:
        installed = _locate_library(self.client, directory)
        match self.client.language:
            case "Python":
                return ["env", f"PYTHONPATH={installed}", sys.executable, str(_SOURCES_DIRECTORY / self.program)]
            case "Java":
                classpath = os.pathsep.join([str(installed), str(installed / "*")])
                return [str(find_java()), *_JVM_OPTIONS, "-cp", classpath, self.program]
            case "Go":
                return [str(installed / self.program)]
            case "Node":
                return [str(find_node(directory)), str(installed / self.program)]


APPLICATIONS: Sequence[Application] = (
    Application("kafka-python-2-unchecked", OLD_KAFKA_PYTHON, "producer", "kafka_python_producer.py", "unchecked",
                "defaults; ignores send results", exactly_once=False),
    Application("java-default", JAVA, "producer", "NumberProducer", "default",
                "defaults; ignores send results", exactly_once=True),
    Application("java-safe", JAVA, "producer", "NumberProducer", "safe",
                "`acks=all`, `enable.idempotence=true`", exactly_once=True),
    Application("confluent-kafka-default", CONFLUENT_KAFKA, "producer", "confluent_producer.py", "default",
                "defaults", exactly_once=False),
    Application("confluent-kafka-safe", CONFLUENT_KAFKA, "producer", "confluent_producer.py", "safe",
                "`acks=all`, `enable.idempotence=true`", exactly_once=True),
    Application("kafka-python-default", KAFKA_PYTHON, "producer", "kafka_python_producer.py", "default",
                "defaults", exactly_once=True),
    Application("kafka-python-safe", KAFKA_PYTHON, "producer", "kafka_python_producer.py", "safe",
                '`acks="all"`, `enable_idempotence=True`', exactly_once=True),
    Application("franz-go-default", FRANZ_GO, "producer", "franz-producer", "default",
                "defaults", exactly_once=True),
    Application("franz-go-safe", FRANZ_GO, "producer", "franz-producer", "safe",
                "`RequiredAcks(AllISRAcks())`", exactly_once=True),
    Application("sarama-default", SARAMA, "producer", "sarama-producer", "default",
                "defaults of `SyncProducer`", exactly_once=False),
    Application("sarama-safe", SARAMA, "producer", "sarama-producer", "safe",
                "`RequiredAcks=WaitForAll`, `Idempotent=true`, `MaxOpenRequests=1`", exactly_once=True),
    Application("confluent-kafka-commit-first", CONFLUENT_KAFKA, "relay", "confluent_relay.py", "commit-first",
                "commits offsets, then writes", exactly_once=False),
    Application("confluent-kafka-commit-last", CONFLUENT_KAFKA, "relay", "confluent_relay.py", "commit-last",
                "writes, then commits offsets", exactly_once=False),
    Application("confluent-kafka-transactional", CONFLUENT_KAFKA, "relay", "confluent_transactional_relay.py",
                "transactional", "`transactional.id`, `isolation.level=read_committed`", exactly_once=True),
    Application("java-transactional", JAVA, "relay", "TransactionalRelay", "transactional",
                "`transactional.id`, `isolation.level=read_committed`", exactly_once=True),
    Application("franz-go-transactional", FRANZ_GO, "relay", "franz-relay", "transactional",
                "`GroupTransactSession`, `ReadCommitted()`", exactly_once=True),
)  # fmt: skip


def install_applications(directory: Path, applications: Sequence[Application] = APPLICATIONS) -> None:
    """Install the libraries of these applications in a directory, and compile their programs."""
    for library in sorted({application.client for application in applications}):
        target = _locate_library(library, directory.resolve())
        programs = sorted({application.program for application in applications if application.client == library})
        match library.language:
            case "Python":
                install_python_packages(target, [f"{library.name}=={library.version}"])
            case "Java":
                _compile_java(programs, library.version, target)
            case "Go":
                _compile_go(programs, library, target)
            case "Node":
                _install_node_programs(programs, library, target, install_node(directory.resolve()))


def _locate_library(library: Library, directory: Path) -> Path:
    return directory / f"{library.name}-{library.version}"


def _compile_java(classes: Sequence[str], version: str, target: Path) -> None:
    target.mkdir(parents=True, exist_ok=True)
    for jar in KafkaDistribution.fetch(version).jars:
        if jar.name.startswith(_JAR_PREFIXES):
            shutil.copyfile(jar, target / jar.name)
    javac = find_java().resolve().with_name("javac")
    sources = [_SOURCES_DIRECTORY / f"{name}.java" for name in classes]
    subprocess.run([javac, "-cp", target / "*", "-d", target, *sources], check=True)


def _compile_go(packages: Sequence[str], library: Library, target: Path) -> None:
    target.mkdir(parents=True, exist_ok=True)
    paths = [f"./delivery/{package}" for package in packages]
    subprocess.run(["go", "build", *library.go_options, "-o", target, *paths], cwd=DRIVERS_DIRECTORY / "go", check=True)


def _install_node_programs(files: Sequence[str], library: Library, target: Path, node: Path) -> None:
    install_node_requirements(target, [f"{library.name}@{library.version}"], node)
    # Node resolves packages next to the program, so each version needs a copy.
    for name in files:
        shutil.copyfile(_SOURCES_DIRECTORY / name, target / name)
