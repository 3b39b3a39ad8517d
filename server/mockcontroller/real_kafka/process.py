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
from collections.abc import Callable
from pathlib import Path
from types import TracebackType
from typing import Any, Literal, Self

from javaproperties import join_key_value

from kafkaproto import uuids
from mockcontroller.real_kafka.java import java_environment
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import KafkaTools

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
READY_TIMEOUT_S = 60.0
STOP_TIMEOUT_S = 20.0
POLL_S = 0.02
BOOT_TRIES = 3

_running: dict[int, RealNode] = {}


class NodeFailedError(Exception):
    """A node didn't format, start or become ready. The text ends with the end of its log."""


class PortTakenError(NodeFailedError):
    """Another process took the port between its choice and the node's start: worth another try."""


def running_nodes() -> list[RealNode]:
    """The nodes whose processes run now, oldest first."""
    return list(_running.values())


def random_uuid() -> str:
    """The text of a new one."""
    return uuids.uuid_to_text(uuids.random_uuid(random.SystemRandom()))


def wait_until(condition: Callable[[], bool], what: str) -> None:
    """Poll until the condition holds. Raises NodeFailedError, naming `what`, after READY_TIMEOUT_S."""
    deadline = time.monotonic() + READY_TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise NodeFailedError(f"{what}: timed out after {READY_TIMEOUT_S:.0f} s")
        time.sleep(POLL_S)


def free_port() -> int:
    """A port of 127.0.0.1 that is free now. It may be taken a moment later."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port: int = probe.getsockname()[1]
        return port


def reserve_port() -> int:
    """A port of 127.0.0.1 for a node that is about to start.

    A closed connection leaves the port in TIME_WAIT, for a minute on Linux. The system gives it to nobody who asks for
    any port, but Kafka can bind it, because it sets SO_REUSEADDR.
    """
    with socket.create_server(("127.0.0.1", 0)) as server:
        port: int = server.getsockname()[1]
        with socket.create_connection(("127.0.0.1", port)):
            # The side that closes first stays in TIME_WAIT.
            server.accept()[0].close()
    return port


class RealNode:
    """One process of a real Kafka node, formatted by the real storage tool. A context manager, for one use."""

    role: Literal["controller", "broker"]
    heap_mb = 256

    def __init__(self, version: str, node_id: int, *, folder: Path | None, cluster_id: str, port: int) -> None:
        self.tools = KafkaTools(version)
        self.version = version
        self.node_id = node_id
        self.cluster_id = cluster_id
        self.host = "127.0.0.1"
        self._fixed_port = port
        self.port = port
        self._own_directory = folder is None
        self.folder = Path(tempfile.mkdtemp(prefix=f"kafka-{self.role}-{node_id}-")) if folder is None else folder
        self.data_folder = self.folder / "data"
        self.log_file = self.folder / "node.log"
        self._process: subprocess.Popen[bytes] | None = None
        self._launched = 0.0
        self.ready_after_s = 0.0
        """How long the last start took, from the process to the moment at which the node was ready."""

    @property
    def bootstrap(self) -> str:
        """`host:port` of the node's listener."""
        return f"{self.host}:{self.port}"

    @property
    def alive(self) -> bool:
        return self._process is not None and self._process.poll() is None

    @property
    def pid(self) -> int:
        """The id of the process that was started last."""
        assert self._process is not None, "it was never started"
        return self._process.pid

    def log(self) -> str:
        """What the node logged so far, without the settings that it lists, one indented line each."""
        if not self.log_file.exists():
            return ""
        lines = self.log_file.read_text(errors="replace").splitlines()
        return "\n".join(line for line in lines if not re.match(r"\t[\w.]+ = ", line))

    def complaints(self) -> list[str]:
        """The lines of the log that are warnings or errors."""
        return [line for line in self.log().splitlines() if re.search(r" (WARN|ERROR) ", line)]

    def log_tail(self, lines: int = 15) -> str:
        """The end of the log, long lines cut."""
        return "\n".join(line[:400] for line in self.log().splitlines()[-lines:])

    def properties(self) -> dict[str, str]:
        """The content of server.properties."""
        raise NotImplementedError

    def format_options(self) -> list[str]:
        """Arguments of `kafka-storage format` beyond the cluster id and the file."""
        raise NotImplementedError

    def start(self) -> Self:
        """Format, start, and wait until the node is ready.

        NodeFailedError if the process ends, or isn't ready after READY_TIMEOUT_S.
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
        self.port = self._fixed_port or free_port()
        self.folder.mkdir(parents=True, exist_ok=True)
        # Ignore the log of earlier attempts.
        self.log_file.unlink(missing_ok=True)
        config = self.folder / "server.properties"
        config.write_text("".join(f"{join_key_value(key, value)}\n" for key, value in self.properties().items()))

    def format(self) -> None:
        """`configure`, and begin with a new data directory."""
        self.configure()
        shutil.rmtree(self.data_folder, ignore_errors=True)
        self.format_data()

    def format_data(self) -> None:
        """Let the real storage tool format the data directory."""
        config = str(self.folder / "server.properties")
        done = self.tools.storage(
            "format", f"--cluster-id={self.cluster_id}", "--config", config, *self.format_options()
        )
        if done.returncode:
            raise NodeFailedError(f"kafka-storage format ended with {done.returncode}:\n{done.stdout}{done.stderr}")

    def launch(self) -> None:
        """Start the process on the formatted directory, and return at once."""
        env = java_environment()
        command = self.tools.command(
            main_class("kafka-server-start", self.version), str(self.folder / "server.properties"),
            heap_mb=self.heap_mb, log_level="info", log_times=True, env=env,
        )  # fmt: skip
        self._launched = time.monotonic()
        with self.log_file.open("ab") as log:
            self._process = self._spawn(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder, env=env
            )
        _running[self._process.pid] = self

    def _spawn(self, command: list[str], **options: Any) -> subprocess.Popen[bytes]:
        return subprocess.Popen(command, **options)

    def wait_until_ready(self) -> None:
        deadline = time.monotonic() + READY_TIMEOUT_S
        state = "no response yet"
        while time.monotonic() < deadline:
            if not self.alive:
                self._forget()
                kind = PortTakenError if "Address already in use" in self.log() else NodeFailedError
                raise kind(f"{self} ended while starting:\n{self.log_tail(60)}")
            try:
                state = self.readiness()
            except (OSError, EOFError) as error:
                state = str(error)
            if not state:
                self.ready_after_s = time.monotonic() - self._launched
                self.tools.prepare_class_archive()
                return
            time.sleep(POLL_S)
        raise NodeFailedError(f"{self} wasn't ready after {READY_TIMEOUT_S:.0f} s ({state}):\n{self.log_tail(60)}")

    def readiness(self) -> str:
        """Why the node is not ready yet; empty when it is. ``OSError`` and ``EOFError`` count as a reason too."""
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
            self._forget()

    def restart(self) -> None:
        """Start again on the same directory and port, after `stop` or `kill`, and wait until ready."""
        assert not self.alive, "stop it first"
        self.launch()
        self.wait_until_ready()

    def _forget(self) -> None:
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
        """`stop`, and remove the directory unless it was given."""
        self.stop(STOP_TIMEOUT_S if timeout is None else timeout)
        if self._own_directory:
            shutil.rmtree(self.folder, ignore_errors=True)

    def __str__(self) -> str:
        return f"{self.role} {self.node_id} ({self.version}, {self.bootstrap}, {self.folder})"
