"""One process of a real Kafka node, on 127.0.0.1: formatting, starting, waiting until it is ready, stopping."""

from __future__ import annotations

import contextlib
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from types import TracebackType
from typing import Any, Literal, Self

from javaproperties import join_key_value

from kafkaproto.common import uuids
from kafkaproto.kraft.binaries.java import java_environment
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import KafkaTools

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
"""An arbitrary cluster id, for nodes that form a cluster of their own."""
READY_TIMEOUT_S = 60.0
STOP_TIMEOUT_S = 20.0
POLL_S = 0.02
BOOT_TRIES = 3
"""How often a start is attempted, since another process may take the chosen port before the node binds it."""

_MAX_LOG_LINE_LENGTH = 400
_FAILURE_LOG_LINES = 60

_running: dict[int, RealNode] = {}
"""The running nodes, by process id."""


class NodeFailedError(Exception):
    """A node did not format, start or become ready. The message ends with the tail of its log."""


class PortTakenError(NodeFailedError):
    """Another process took the port between its choice and the node's start, so a retry may succeed."""


def running_nodes() -> list[RealNode]:
    """Return the nodes whose processes are running, oldest first."""
    return list(_running.values())


def random_uuid() -> str:
    """Return a random UUID in Kafka's text form."""
    return uuids.uuid_to_text(uuids.random_uuid(random.SystemRandom()))


def reserve_port() -> int:
    """Reserve a port of 127.0.0.1 for a node that is about to start.

    A closed connection leaves the port in TIME_WAIT, for a minute on Linux. The system does not assign it as an
    ephemeral port, and rejects connections to it. Any server that asks for this port with SO_REUSEADDR can bind it,
    as Kafka does. That includes a mock cluster that searches for consecutive ports.
    """
    with socket.create_server(("127.0.0.1", 0)) as server:
        port: int = server.getsockname()[1]
        with socket.create_connection(("127.0.0.1", port)):
            # The side that closes first stays in TIME_WAIT.
            server.accept()[0].close()
    return port


class RealNode:
    """One process of a real Kafka node, formatted by the real storage tool. It is a single-use context manager.

    ``folder`` is the directory for its config, data and log, or ``None`` for a temporary one. ``port`` 0 picks a free
    port. ``tools`` defaults to the stock release ``version``. A subclass sets ``role``, and implements `properties`,
    `format_options` and `readiness`.
    """

    role: Literal["controller", "broker"]
    heap_mb = 256

    def __init__(
        self,
        version: str,
        node_id: int,
        *,
        folder: Path | None,
        cluster_id: str,
        port: int,
        tools: KafkaTools | None = None,
    ) -> None:
        self.tools = tools or KafkaTools(version)
        self.version = version
        self.node_id = node_id
        self.cluster_id = cluster_id
        self.host = "127.0.0.1"
        self._fixed_port = port
        self.port = port
        self._owns_directory = folder is None
        self.folder = Path(tempfile.mkdtemp(prefix=f"kafka-{self.role}-{node_id}-")) if folder is None else folder
        self.data_folder = self.folder / "data"
        self.config_file = self.folder / "server.properties"
        self.log_file = self.folder / "node.log"
        self._process: subprocess.Popen[bytes] | None = None
        self._launch_time = 0.0
        self.ready_after_s = 0.0
        """How long the last start took, from launching the process until the node was ready."""

    @property
    def bootstrap(self) -> str:
        """`host:port` of the node's listener."""
        return f"{self.host}:{self.port}"

    @property
    def alive(self) -> bool:
        """Whether the process is running."""
        return self._process is not None and self._process.poll() is None

    @property
    def pid(self) -> int:
        """The id of the process that was started last."""
        assert self._process is not None, "it was never started"
        return self._process.pid

    def log(self) -> str:
        """Return the node's log, without the indented lines that list its settings."""
        if not self.log_file.exists():
            return ""
        lines = self.log_file.read_text(errors="replace").splitlines()
        return "\n".join(line for line in lines if not re.match(r"\t[\w.]+ = ", line))

    def complaints(self) -> list[str]:
        """Return the warnings and errors of the log."""
        return [line for line in self.log().splitlines() if re.search(r" (WARN|ERROR) ", line)]

    def log_tail(self, lines: int = 15) -> str:
        """Return the last lines of the log, with long ones truncated."""
        last_lines = self.log().splitlines()[-lines:]
        return "\n".join(line[:_MAX_LOG_LINE_LENGTH] for line in last_lines)

    def properties(self) -> dict[str, str]:
        """Return the content of server.properties."""
        raise NotImplementedError

    def format_options(self) -> list[str]:
        """Return the arguments of `kafka-storage format` other than the cluster id and the config file."""
        raise NotImplementedError

    def start(self) -> Self:
        """Format, start, and wait until the node is ready.

        Raises `NodeFailedError` if the process exits, or is not ready after READY_TIMEOUT_S.
        """
        for attempt in range(1, BOOT_TRIES + 1):
            try:
                self.format()
                self.launch()
                self.wait_until_ready()
                return self
            except PortTakenError:
                self.kill()
                if self._fixed_port or attempt == BOOT_TRIES:
                    raise
            except BaseException:
                self.kill()
                raise
        raise AssertionError("unreachable")

    def configure(self) -> None:
        """Choose a port where none was given, and write server.properties."""
        self.port = self._fixed_port or reserve_port()
        self.folder.mkdir(parents=True, exist_ok=True)
        # Ignore the log of earlier attempts.
        self.log_file.unlink(missing_ok=True)
        self._write_properties()

    def _write_properties(self) -> None:
        lines = (f"{join_key_value(key, value)}\n" for key, value in self.properties().items())
        self.config_file.write_text("".join(lines))

    def format(self) -> None:
        """Write server.properties, and format a new data directory."""
        self.configure()
        shutil.rmtree(self.data_folder, ignore_errors=True)
        self.format_data()

    def format_data(self) -> None:
        """Let the real storage tool format the data directory."""
        result = self.tools.storage(
            "format", f"--cluster-id={self.cluster_id}", "--config", str(self.config_file), *self.format_options()
        )
        if result.returncode:
            raise NodeFailedError(
                f"kafka-storage format ended with {result.returncode}:\n{result.stdout}{result.stderr}"
            )

    def launch(self) -> None:
        """Start the process on the formatted directory, and return at once."""
        env = java_environment()
        command = self.tools.command(
            main_class("kafka-server-start", self.version),
            str(self.config_file),
            heap_mb=self.heap_mb,
            log_level="info",
            log_times=True,
            env=env,
        )
        self._launch_time = time.monotonic()
        with self.log_file.open("ab") as log:
            self._process = self._spawn(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder, env=env
            )
        _running[self._process.pid] = self

    def _spawn(self, command: list[str], **options: Any) -> subprocess.Popen[bytes]:
        return subprocess.Popen(command, **options)

    def wait_until_ready(self) -> None:
        """Poll `readiness`. Raises `NodeFailedError` if the process exits, or after READY_TIMEOUT_S."""
        deadline = time.monotonic() + READY_TIMEOUT_S
        pending_reason = "no response yet"
        while time.monotonic() < deadline:
            if not self.alive:
                self._remove_from_running()
                error_type = PortTakenError if "Address already in use" in self.log() else NodeFailedError
                raise error_type(f"{self} ended while starting:\n{self.log_tail(_FAILURE_LOG_LINES)}")
            try:
                pending_reason = self.readiness()
            except (OSError, EOFError) as error:
                pending_reason = str(error)
            if not pending_reason:
                self.ready_after_s = time.monotonic() - self._launch_time
                self.tools.prepare_class_archive()
                return
            time.sleep(POLL_S)
        log_tail = self.log_tail(_FAILURE_LOG_LINES)
        raise NodeFailedError(f"{self} wasn't ready after {READY_TIMEOUT_S:.0f} s ({pending_reason}):\n{log_tail}")

    def readiness(self) -> str:
        """Return why the node is not ready, or an empty string. ``OSError`` and ``EOFError`` count as reasons too."""
        raise NotImplementedError

    def terminate(self) -> None:
        """Ask the process to end, and return at once."""
        if self.alive:
            assert self._process is not None
            self._process.send_signal(signal.SIGTERM)

    def wait(self) -> None:
        """Return when the process has ended."""
        if self._process is not None:
            self._process.wait()

    def stop(self, timeout: float = STOP_TIMEOUT_S) -> None:
        """End the process: SIGTERM, and SIGKILL after `timeout` seconds. Its directory stays."""
        self.terminate()
        if self._process is not None:
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._process.wait(timeout)
        self.kill()

    def kill(self) -> None:
        """End the process at once, as a crash would. Its directory stays."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()
            self._remove_from_running()

    def restart(self) -> None:
        """Start again on the same directory and port, after `stop` or `kill`, and wait until ready."""
        assert not self.alive, "stop it first"
        self.launch()
        self.wait_until_ready()

    def _remove_from_running(self) -> None:
        if self._process is not None:
            _running.pop(self._process.pid, None)

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if kind is None:
            self.end()
        else:
            # After a failure the log is worth more than the disk space.
            self.stop()

    def end(self, timeout: float | None = None) -> None:
        """Stop the process, and remove its directory unless the caller provided it."""
        self.stop(STOP_TIMEOUT_S if timeout is None else timeout)
        if self._owns_directory:
            shutil.rmtree(self.folder, ignore_errors=True)

    def __str__(self) -> str:
        return f"{self.role} {self.node_id} ({self.version}, {self.bootstrap}, {self.folder})"
