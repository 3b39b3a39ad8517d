"""The tested clients, their installation, and the commands that run their operations.

Each library has a driver in ``programs``, whose interface ``operations.py`` describes. Kafka's tools run directly.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Literal, NamedTuple

from mockcontroller.real_kafka.distribution import parse_version
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import KafkaTools

DRIVERS_DIRECTORY = Path(__file__).with_name("programs")

OPERATIONS = ("topics", "create", "cluster", "configs", "alter", "features", "quorum", "unregister")

RELEASES = ("4.0.2", "4.1.2", "4.2.1", "4.3.1", "4.4.0")

Listener = Literal["brokers", "controllers"]
LISTENERS: Sequence[Listener] = ("brokers", "controllers")

PACKAGES = ("confluent-kafka==2.16.0", "kafka-python==3.0.13", "aiokafka==0.15.0")
_MANIFESTS = {"Python": "pip", "Go": "go/go.mod", "Node": "node/package.json", "Rust": "rust/Cargo.toml"}


class Target(NamedTuple):
    """The cluster that a client runs against."""

    bootstrap: str
    directory: Path
    """Where the clients are installed."""
    properties: str | None = None
    """The path of the client properties file, if the cluster is secured."""


Commands = Callable[[Target, Sequence[str]], Mapping[tuple[str, ...], Sequence[str]]]
"""Maps each group of operations to the command that runs it."""


class Client(NamedTuple):
    """A client, and the listener that it bootstraps from."""

    name: str
    listener: Listener
    commands: Commands
    environment: tuple[tuple[str, str], ...] = ()
    has_driver: bool = True
    """A driver prints a line per operation. Otherwise each operation has its own command, whose exit code counts."""


def _wrap_program(*arguments: str) -> Commands:
    """Run all operations in one driver process. ``{directory}`` stands for the installation directory."""

    def commands(target: Target, operations: Sequence[str]) -> Mapping[tuple[str, ...], Sequence[str]]:
        command = [argument.replace("{directory}", str(target.directory)) for argument in arguments]
        return {tuple(operations): [*command, target.bootstrap, *operations]}

    return commands


def _read_version(manifest: str, package: str) -> str:
    """Read a package's pinned version from a manifest in ``programs``, or from PACKAGES for "pip"."""
    text = "\n".join(PACKAGES) if manifest == "pip" else (DRIVERS_DIRECTORY / manifest).read_text("utf-8")
    # Matches pip's `name==1.2`, Go's `name v1.2`, npm's `"name": "1.2"` and Cargo's `name = { version = "1.2"`.
    match = re.search(rf"{re.escape(package)}\W+(?:version = \W*)?v?([\d.]+)", text)
    assert match is not None, package
    return match[1]


@cache
def _get_tools(version: str) -> KafkaTools:
    return KafkaTools(version)


def _build_java_commands(target: Target, operations: Sequence[str]) -> Mapping[tuple[str, ...], Sequence[str]]:
    program = _get_tools("4.4.0").command(
        str(DRIVERS_DIRECTORY / "Operations.java"), target.bootstrap, *operations, log_level="off"
    )
    return {tuple(operations): program}


def _wrap_kafka_tools(version: str, listener: Listener) -> Commands:
    """Run each operation that this release supports at this listener with one of Kafka's tools."""

    def build_command(target: Target, operation: str) -> Sequence[str] | None:
        at_brokers = listener == "brokers"
        connection = ["--bootstrap-server" if at_brokers else "--bootstrap-controller", target.bootstrap]
        if target.properties is not None:
            # Older releases of kafka-cluster have only --config.
            config_option = "--config" if operation in ("cluster", "unregister") else "--command-config"
            connection += [config_option, target.properties]
        entity = ["--topic", "orders"] if at_brokers else ["--entity-type", "brokers", "--entity-name", "3000"]
        change = "retention.ms=60000" if at_brokers else "log.cleaner.threads=2"
        tool, *arguments = {
            "topics": ["kafka-topics", *connection, "--list"],
            "create": ["kafka-topics", *connection, "--create", "--topic", "orders"],
            "cluster": ["kafka-cluster", "list-endpoints", *connection],
            "configs": ["kafka-configs", *connection, "--describe", *entity],
            "alter": ["kafka-configs", *connection, "--alter", *entity, "--add-config", change],
            "features": ["kafka-features", *connection, "describe"],
            "quorum": ["kafka-metadata-quorum", *connection, "describe", "--status"],
            "unregister": ["kafka-cluster", "unregister-controller", *connection, "--id", "9990"],
        }[operation]
        if tool == "kafka-topics" and not at_brokers:
            return None
        if operation == "unregister" and parse_version(version) < parse_version("4.4.0"):
            return None
        return _get_tools(version).command(main_class(tool, version), *arguments)

    def commands(target: Target, operations: Sequence[str]) -> Mapping[tuple[str, ...], Sequence[str]]:
        candidates = {operation: build_command(target, operation) for operation in operations}
        return {(operation,): command for operation, command in candidates.items() if command is not None}

    return commands


def _define_library(name: str, language: str, *command: str, package: str | None = None) -> Client:
    version = _read_version(_MANIFESTS[language], package or name)
    return Client(f"{name} {version}, {language}", "brokers", _wrap_program(*command))


CLIENTS: Sequence[Client] = (
    *(
        Client(f"Kafka's tools {version}", listener, _wrap_kafka_tools(version, listener), has_driver=False)
        for version in RELEASES
        for listener in LISTENERS
    ),
    Client("Java Admin 4.4.0", "brokers", _build_java_commands),
    Client("Java Admin 4.4.0", "controllers", _build_java_commands, environment=(("TO", "bootstrap.controllers"),)),
    _define_library("confluent-kafka", "Python", sys.executable, str(DRIVERS_DIRECTORY / "confluent.py")),
    _define_library("kafka-python", "Python", sys.executable, str(DRIVERS_DIRECTORY / "kafka_python.py")),
    _define_library("aiokafka", "Python", sys.executable, str(DRIVERS_DIRECTORY / "aio.py")),
    _define_library("franz-go", "Go", "{directory}/go-clients", "franz-go", package="twmb/franz-go"),
    _define_library("sarama", "Go", "{directory}/go-clients", "sarama", package="IBM/sarama"),
    _define_library("kafka-go", "Go", "{directory}/go-clients", "kafka-go", package="segmentio/kafka-go"),
    _define_library("KafkaJS", "Node", "node", "{directory}/node/kafkajs.mjs", package="kafkajs"),
    _define_library("@platformatic/kafka", "Node", "node", "{directory}/node/platformatic.mjs"),
    _define_library("rskafka", "Rust", "{directory}/rust/debug/operations"),
)


def install(directory: Path) -> Mapping[str, str]:
    """Install and build the clients in a directory, and return the environment variables that they need."""
    directory.mkdir(parents=True, exist_ok=True)
    python_directory = directory / "python"
    node_directory = directory / "node"
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    if not python_directory.exists():
        subprocess.run([*pip, "--target", str(python_directory), *PACKAGES], check=True)
    # Node resolves packages next to the program, so copy the drivers to keep node_modules out of the source tree.
    node_directory.mkdir(exist_ok=True)
    for file in (DRIVERS_DIRECTORY / "node").iterdir():
        (node_directory / file.name).write_bytes(file.read_bytes())
    subprocess.run(
        ["npm", "install", "--no-audit", "--no-fund", "--no-package-lock", "--loglevel", "error"],
        cwd=node_directory,
        check=True,
    )
    subprocess.run(["go", "build", "-o", str(directory / "go-clients"), "."], cwd=DRIVERS_DIRECTORY / "go", check=True)
    cargo_environment = {**os.environ, "CARGO_TARGET_DIR": str(directory / "rust")}
    subprocess.run(
        ["cargo", "build", "--quiet", "--locked"], cwd=DRIVERS_DIRECTORY / "rust", env=cargo_environment, check=True
    )
    return {"PYTHONPATH": str(python_directory)}
