"""The tested clients, and the commands that run their operations.

Each library has a driver in ``programs``, whose interface ``operations.py`` describes. Kafka's tools run directly.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence
from functools import cache, partial
from pathlib import Path
from typing import Literal, NamedTuple

from kafkaproto.kraft.binaries.distribution import parse_version
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.clients.installation import DRIVERS_DIRECTORY, read_pinned_version
from tests.support.releases import NEWEST, VERSIONS_SINCE_4_0

OPERATIONS = ("topics", "create", "cluster", "configs", "alter", "features", "quorum", "unregister")

RELEASES = VERSIONS_SINCE_4_0

Listener = Literal["brokers", "controllers"]
LISTENERS: Sequence[Listener] = ("brokers", "controllers")

CONTROLLER_ID = 3000
"""The default node id of the mock."""
STALE_CONTROLLER_ID = 9990
"""The controller that the operation "unregister" removes. The cluster must have its registration."""

_FIRST_WITH_UNREGISTER_CONTROLLER = parse_version("4.4.0")

Commands = Mapping[tuple[str, ...], Sequence[str]]
"""Maps each group of operations to the command that runs it."""


class Target(NamedTuple):
    """The cluster that a client runs against."""

    bootstrap: str
    directory: Path
    """Where the clients are installed."""
    properties: str | None = None
    """The path of the client properties file, if the cluster is secured."""


class Client(NamedTuple):
    """A client, and the listener that it bootstraps from."""

    name: str
    listener: Listener
    build_commands: Callable[[Target, Sequence[str]], Commands]
    """Takes the operations to run."""
    environment: tuple[tuple[str, str], ...] = ()
    has_driver: bool = True
    """A driver prints a line per operation. Otherwise each operation has its own command, whose exit code counts."""


@cache
def _get_tools(version: str) -> KafkaTools:
    return KafkaTools(version)


def _build_driver_commands(driver: Sequence[str], target: Target, operations: Sequence[str]) -> Commands:
    """Build one command for all operations. ``{directory}`` in ``driver`` stands for the installation directory."""
    command = [argument.replace("{directory}", str(target.directory)) for argument in driver]
    return {tuple(operations): [*command, target.bootstrap, *operations]}


def _build_java_commands(target: Target, operations: Sequence[str]) -> Commands:
    driver = str(DRIVERS_DIRECTORY / "Operations.java")
    command = _get_tools(NEWEST).command(driver, target.bootstrap, *operations, log_level="off")
    return {tuple(operations): command}


def _build_tool_commands(version: str, listener: Listener, target: Target, operations: Sequence[str]) -> Commands:
    """Build a command for each operation that this release's tools support at this listener."""
    commands = {}
    for operation in operations:
        if _is_supported_by_tools(operation, version, listener):
            tool, *arguments = _build_tool_command_line(operation, listener, target)
            commands[(operation,)] = _get_tools(version).command(main_class(tool, version), *arguments)
    return commands


def _is_supported_by_tools(operation: str, version: str, listener: Listener) -> bool:
    if operation in ("topics", "create"):
        # kafka-topics has no --bootstrap-controller.
        return listener == "brokers"
    if operation == "unregister":
        return parse_version(version) >= _FIRST_WITH_UNREGISTER_CONTROLLER
    return True


def _build_tool_command_line(operation: str, listener: Listener, target: Target) -> list[str]:
    if listener == "brokers":
        connection = ["--bootstrap-server", target.bootstrap]
        entity = ["--topic", "orders"]
        new_config = "retention.ms=60000"
    else:
        connection = ["--bootstrap-controller", target.bootstrap]
        entity = ["--entity-type", "brokers", "--entity-name", str(CONTROLLER_ID)]
        new_config = "log.cleaner.threads=2"
    if target.properties is not None:
        # Older releases of kafka-cluster have only --config.
        config_option = "--config" if operation in ("cluster", "unregister") else "--command-config"
        connection += [config_option, target.properties]
    command_lines = {
        "topics": ["kafka-topics", *connection, "--list"],
        "create": ["kafka-topics", *connection, "--create", "--topic", "orders"],
        "cluster": ["kafka-cluster", "list-endpoints", *connection],
        "configs": ["kafka-configs", *connection, "--describe", *entity],
        "alter": ["kafka-configs", *connection, "--alter", *entity, "--add-config", new_config],
        "features": ["kafka-features", *connection, "describe"],
        "quorum": ["kafka-metadata-quorum", *connection, "describe", "--status"],
        "unregister": ["kafka-cluster", "unregister-controller", *connection, "--id", str(STALE_CONTROLLER_ID)],
    }
    return command_lines[operation]


def _define_tools(version: str, listener: Listener) -> Client:
    build_commands = partial(_build_tool_commands, version, listener)
    return Client(f"Kafka's tools {version}", listener, build_commands, has_driver=False)


def _define_library(name: str, language: str, *, driver: Sequence[str], package: str | None = None) -> Client:
    version = read_pinned_version(package or name, language)
    return Client(f"{name} {version}, {language}", "brokers", partial(_build_driver_commands, driver))


CLIENTS: Sequence[Client] = (
    *(_define_tools(version, listener) for version in RELEASES for listener in LISTENERS),
    Client(f"Java Admin {NEWEST}", "brokers", _build_java_commands),
    # The Java driver reads the name of its bootstrap property from the variable TO.
    Client(f"Java Admin {NEWEST}", "controllers", _build_java_commands, environment=(("TO", "bootstrap.controllers"),)),
    _define_library("confluent-kafka", "Python", driver=[sys.executable, str(DRIVERS_DIRECTORY / "confluent.py")]),
    _define_library("kafka-python", "Python", driver=[sys.executable, str(DRIVERS_DIRECTORY / "kafka_python.py")]),
    _define_library("aiokafka", "Python", driver=[sys.executable, str(DRIVERS_DIRECTORY / "aio.py")]),
    _define_library("franz-go", "Go", driver=["{directory}/go-clients", "franz-go"], package="twmb/franz-go"),
    _define_library("sarama", "Go", driver=["{directory}/go-clients", "sarama"], package="IBM/sarama"),
    _define_library("kafka-go", "Go", driver=["{directory}/go-clients", "kafka-go"], package="segmentio/kafka-go"),
    _define_library("KafkaJS", "Node", driver=["node", "{directory}/node/kafkajs.mjs"], package="kafkajs"),
    _define_library("@platformatic/kafka", "Node", driver=["node", "{directory}/node/platformatic.mjs"]),
    _define_library("rskafka", "Rust", driver=["{directory}/rust/debug/operations"]),
)
