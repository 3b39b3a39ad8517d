"""The clients, how they are installed, and the commands that have each do something.

The programs are in ``programs``; ``operations.py`` there says how they are called. Kafka's own tools need none.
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

from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import KafkaTools

PROGRAMS = Path(__file__).with_name("programs")

OPERATIONS = ("topics", "create", "cluster", "configs", "alter", "features", "quorum", "unregister")

RELEASES = ("4.0.2", "4.1.2", "4.2.1", "4.3.1", "4.4.0")

Listener = Literal["brokers", "controllers"]
LISTENERS: Sequence[Listener] = ("brokers", "controllers")

PACKAGES = ("confluent-kafka==2.16.0", "kafka-python==3.0.13", "aiokafka==0.15.0")


class Place(NamedTuple):
    """Where a client runs: the addresses of the cluster, the folder with what is installed, and Kafka's client
    properties if the cluster is secured.
    """

    bootstrap: str
    folder: Path
    properties: str | None = None


Commands = Callable[[Place, Sequence[str]], Mapping[tuple[str, ...], Sequence[str]]]
"""The commands that do these operations. Each prints a line for every one that it does, or ends with 0 for one."""


class Client(NamedTuple):
    """A client, and the listener at which it begins."""

    name: str
    listener: Listener
    commands: Commands
    environment: tuple[tuple[str, str], ...] = ()


def _program(*words: str) -> Commands:
    """A program that does everything in one run. ``{folder}`` is where the clients are installed."""

    def commands(place: Place, operations: Sequence[str]) -> Mapping[tuple[str, ...], Sequence[str]]:
        command = [one.replace("{folder}", str(place.folder)) for one in words]
        return {tuple(operations): [*command, place.bootstrap, *operations]}

    return commands


def _version(manifest: str, package: str) -> str:
    """The version of a package that the manifest of the programs names."""
    text = "\n".join(PACKAGES) if manifest == "pip" else (PROGRAMS / manifest).read_text("utf-8")
    found = re.search(rf"{re.escape(package)}\W+(?:version = \W*)?v?([\d.]+)", text)
    assert found is not None, package
    return found[1]


@cache
def _tools(version: str) -> KafkaTools:
    return KafkaTools(version)


def _java(place: Place, operations: Sequence[str]) -> Mapping[tuple[str, ...], Sequence[str]]:
    program = _tools("4.4.0").command(str(PROGRAMS / "Operations.java"), place.bootstrap, *operations, log_level="off")
    return {tuple(operations): program}


def _kafkas_tools(version: str, listener: Listener) -> Commands:
    def command(place: Place, operation: str) -> Sequence[str] | None:
        at_brokers = listener == "brokers"
        where = ["--bootstrap-server" if at_brokers else "--bootstrap-controller", place.bootstrap]
        if place.properties is not None:
            where += ["--config" if operation in ("cluster", "unregister") else "--command-config", place.properties]
        entity = ["--topic", "orders"] if at_brokers else ["--entity-type", "brokers", "--entity-name", "3000"]
        change = "retention.ms=60000" if at_brokers else "log.cleaner.threads=2"
        tool, *words = {
            "topics": ["kafka-topics", *where, "--list"],
            "create": ["kafka-topics", *where, "--create", "--topic", "orders"],
            "cluster": ["kafka-cluster", "list-endpoints", *where],
            "configs": ["kafka-configs", *where, "--describe", *entity],
            "alter": ["kafka-configs", *where, "--alter", *entity, "--add-config", change],
            "features": ["kafka-features", *where, "describe"],
            "quorum": ["kafka-metadata-quorum", *where, "describe", "--status"],
            "unregister": ["kafka-cluster", "unregister-controller", *where, "--id", "9990"],
        }[operation]
        if (tool == "kafka-topics" and not at_brokers) or (operation == "unregister" and version < "4.4"):
            return None
        return _tools(version).command(main_class(tool, version), *words)

    def commands(place: Place, operations: Sequence[str]) -> Mapping[tuple[str, ...], Sequence[str]]:
        found = {(one,): command(place, one) for one in operations}
        return {key: one for key, one in found.items() if one is not None}

    return commands


CLIENTS: Sequence[Client] = (
    *(
        Client(f"Kafka's tools {version}", listener, _kafkas_tools(version, listener))
        for version in RELEASES
        for listener in LISTENERS
    ),
    Client("Java Admin 4.4.0", "brokers", _java),
    Client("Java Admin 4.4.0", "controllers", _java, (("TO", "bootstrap.controllers"),)),
    *(
        Client(f"{package} {_version(manifest, path)}, {language}", "brokers", _program(*command))
        for package, language, manifest, path, command in (
            ("confluent-kafka", "Python", "pip", "confluent-kafka", (sys.executable, str(PROGRAMS / "confluent.py"))),
            ("kafka-python", "Python", "pip", "kafka-python", (sys.executable, str(PROGRAMS / "kafka_python.py"))),
            ("aiokafka", "Python", "pip", "aiokafka", (sys.executable, str(PROGRAMS / "aio.py"))),
            ("franz-go", "Go", "go/go.mod", "twmb/franz-go", ("{folder}/go-clients", "franz-go")),
            ("sarama", "Go", "go/go.mod", "IBM/sarama", ("{folder}/go-clients", "sarama")),
            ("kafka-go", "Go", "go/go.mod", "segmentio/kafka-go", ("{folder}/go-clients", "kafka-go")),
            ("KafkaJS", "Node", "node/package.json", "kafkajs", ("node", "{folder}/node/kafkajs.mjs")),
            (
                "@platformatic/kafka",
                "Node",
                "node/package.json",
                "@platformatic/kafka",
                ("node", "{folder}/node/platformatic.mjs"),
            ),
            ("rskafka", "Rust", "rust/Cargo.toml", "rskafka", ("{folder}/rust/debug/operations",)),
        )
    ),
)


def install(folder: Path) -> Mapping[str, str]:
    """Install and build what the clients need, in that folder. Returns their environment."""
    folder.mkdir(parents=True, exist_ok=True)
    python = folder / "python"
    node = folder / "node"
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    if not python.exists():
        subprocess.run([*pip, "--target", str(python), *PACKAGES], check=True)
    # Node looks for packages beside a program, and nothing is to be installed among the tests.
    node.mkdir(exist_ok=True)
    for one in (PROGRAMS / "node").iterdir():
        (node / one.name).write_bytes(one.read_bytes())
    subprocess.run(
        ["npm", "install", "--no-audit", "--no-fund", "--no-package-lock", "--loglevel", "error"], cwd=node, check=True
    )
    subprocess.run(["go", "build", "-o", str(folder / "go-clients"), "."], cwd=PROGRAMS / "go", check=True)
    rust = {**os.environ, "CARGO_TARGET_DIR": str(folder / "rust")}
    subprocess.run(["cargo", "build", "--quiet", "--locked"], cwd=PROGRAMS / "rust", env=rust, check=True)
    return {"PYTHONPATH": str(python)}
