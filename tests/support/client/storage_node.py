"""Runs ``kafka-storage`` in this process, and provides a node's properties and directories for it."""

from __future__ import annotations

import hashlib
from pathlib import Path

from kafkaproto.messages.base import Message
from kafkaproto.tools.kafka.kafka_storage import main
from tests.support.commands import in_process
from tests.support.snapshot_reader import SnapshotReader

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
OTHER_DIRECTORY_ID = "MvDxzVmcRsaTz33bUuRU6A"
OWN_DIRECTORY_ID = "JEXY6aqzQY-32P5TStzaFg"


def run_storage_tool(*arguments: object) -> in_process.RunResult:
    return in_process.run(main, *arguments)


class Node:
    """A node's server.properties file and its two log directories.

    Creating it writes the file, for a combined broker and controller in a dynamic quorum. Formatting creates the
    directories.
    """

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.first_log_dir = directory / "d1"
        self.second_log_dir = directory / "d2"
        self.file = directory / "server.properties"
        self.write()

    def write(self, **changes: str | None) -> None:
        """Write the properties with changes. ``_`` in a name stands for a dot, and ``None`` omits the property."""
        properties: dict[str, str | None] = {
            "process.roles": "broker,controller",
            "node.id": "1",
            "controller.listener.names": "CONTROLLER",
            "listeners": "PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093",
            "log.dirs": f"{self.first_log_dir},{self.second_log_dir}",
            "controller.quorum.bootstrap.servers": "127.0.0.1:19093",
            **{name.replace("_", "."): value for name, value in changes.items()},
        }
        self.file.write_text("".join(f"{key}={value}\n" for key, value in properties.items() if value is not None))

    def format_arguments(self, *options: str) -> tuple[object, ...]:
        """Return the arguments that format this node."""
        return ("format", "--config", self.file, "--cluster-id", CLUSTER_ID, *options)

    def read_snapshot(self) -> list[Message]:
        """Return the records of the snapshot that formatting writes to the first log directory."""
        path = self.first_log_dir / "__cluster_metadata-0" / "00000000000000000000-0000000000.checkpoint"
        with SnapshotReader(path) as reader:
            return [entry.message for entry in reader if entry.message is not None]

    def hash_files(self) -> dict[str, str | None]:
        """Return the hash of each file by its path, to detect any change. Directories are listed without a hash."""
        hashes = {}
        for path in self.directory.rglob("*"):
            name = str(path.relative_to(self.directory))
            hashes[name] = hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else None
        return hashes
