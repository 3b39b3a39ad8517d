"""Writes a class data sharing archive, by starting and stopping an empty combined node on loopback.

A JVM archives the classes that it has loaded when it exits in order. The caller's own nodes cannot do that: they are
often killed, and a broker loads none of a controller's classes. Tools share most of their classes with a combined node.

Nothing is written on Windows, which has neither the lock nor the supervision that this needs.
"""

from __future__ import annotations

import copy
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from javaproperties import dumps

from kafkaproto.kraft.binaries.java import java_environment
from mockcontroller.real_kafka import supervisor
from mockcontroller.real_kafka.class_archive import DISABLING_VARIABLE
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.process import CLUSTER_ID, NodeFailedError, reserve_port
from mockcontroller.real_kafka.process_group import kill_group
from mockcontroller.real_kafka.tools import KafkaTools

TIMEOUT_S = 600.0
"""The time limit of each JVM. It has a low priority, so it is slow on a busy machine."""

_POLL_S = 0.1
_SCRATCH_PREFIX = ".writing-"
_STARTED_LOG_LINE = b"Kafka Server started"
_REPORTED_LOG_BYTES = 8192


def start_writing(tools: KafkaTools) -> threading.Thread:
    """Write the archive in a daemon thread, unless another writer uses the cache."""
    writer = ArchiveWriter(tools)
    thread = threading.Thread(target=writer.write, kwargs={"wait": False}, name="class-archive-writer", daemon=True)
    thread.start()
    return thread


class ArchiveWriter:
    """Writes the archive of one release.

    Its JVMs end with this process. A write that is interrupted in that way does not count as failed, and is due again.
    """

    def __init__(self, tools: KafkaTools) -> None:
        # A copy, since each JVM of the writer needs its own ``jvm_options``.
        self._tools = copy.copy(tools)
        self._archive = tools.class_archive
        self._env = java_environment({DISABLING_VARIABLE: "1"})

    def write(self, *, wait: bool = True) -> None:
        """Write the archive if it is due. A failure goes to its ``failure_file``, and is not raised.

        With ``wait``, wait for another writer instead of returning.
        """
        # One lock for all releases, so that a test run with many of them has only one extra JVM at a time.
        lock_file = self._tools.distribution.directory.parent / "class-archives.lock"
        # An OSError means that the cache is read-only or full, or that another writer has the lock.
        with suppress(OSError), _lock_if_supported(lock_file, wait=wait) as is_locked:
            if is_locked and self._archive.is_due():
                self._archive.directory.mkdir(exist_ok=True)
                self._write_or_record_failure()

    def _write_or_record_failure(self) -> None:
        archive = self._archive
        for abandoned in archive.directory.glob(f"{_SCRATCH_PREFIX}*"):
            shutil.rmtree(abandoned, ignore_errors=True)
        # Not a TemporaryDirectory, which would be removed at exit while a JVM still writes into it.
        scratch = Path(tempfile.mkdtemp(prefix=_SCRATCH_PREFIX, dir=archive.directory))
        try:
            new_archive = self._train(scratch)
            self._verify(scratch, new_archive)
            archive.install(new_archive)
            archive.failure_file.unlink(missing_ok=True)
        except (NodeFailedError, subprocess.TimeoutExpired, OSError, ValueError) as error:
            # Free the space first, in case the disk is full.
            shutil.rmtree(scratch, ignore_errors=True)
            archive.failure_file.write_text(f"{error}\n", encoding="utf-8", errors="replace")
        finally:
            shutil.rmtree(scratch, ignore_errors=True)

    def _train(self, scratch: Path) -> Path:
        """Format, start and stop a node, and return the archive that its JVM writes at exit."""
        version = self._tools.version
        config = scratch / "server.properties"
        new_archive = scratch / "node.jsa"
        config.write_text(dumps(_build_properties()), encoding="ascii")
        log = scratch / "node.log"

        format_arguments = ["format", "--cluster-id", CLUSTER_ID, "--config", config.name]
        with self._run(log, [], main_class("kafka-storage", version), *format_arguments) as storage_tool:
            storage_tool.wait(TIMEOUT_S)

        options = [f"-XX:ArchiveClassesAtExit={new_archive.name}"]
        with self._run(log, options, main_class("kafka-server-start", version), config.name) as node:
            _wait_until_started(node, log)
            # The supervisor turns SIGINT into a clean shutdown. On SIGTERM it would kill the JVM.
            node.send_signal(signal.SIGINT)
            node.wait(TIMEOUT_S)
        if not new_archive.exists():
            raise _describe_failure("the node wrote no archive", log)
        return new_archive

    def _verify(self, scratch: Path, new_archive: Path) -> None:
        """Check that a JVM uses the archive, since a node that is killed while it writes leaves a partial file."""
        main = main_class("kafka-server-start", self._tools.version)
        log = scratch / "verification.log"
        options = [
            f"-XX:SharedArchiveFile={new_archive.name}",
            "-XX:+VerifySharedSpaces",
            "-Xlog:class+load",
            "--dry-run",
        ]
        with self._run(log, options, main) as jvm:
            jvm.wait(TIMEOUT_S)
        if f" {main} source: shared objects file".encode() not in log.read_bytes():
            raise _describe_failure("the JVM does not use the archive that it wrote", log)

    @contextmanager
    def _run(self, log: Path, jvm_options: Sequence[str], main: str, *args: str) -> Iterator[subprocess.Popen[bytes]]:
        """Run a JVM in the log's directory until the block ends, and yield the process of its supervisor."""
        self._tools.jvm_options = jvm_options
        java = self._tools.command(main, *args, log_level="info", env=self._env)
        # The caller's nodes and tests come first.
        nice = ["nice", "-n", "10"] if shutil.which("nice") else []
        command = supervisor.build_command(os.getpid(), log.parent, [*nice, *java])
        with log.open("ab") as output:
            # In its own process group, so that Ctrl-C does not end it and count as a failure.
            process = subprocess.Popen(
                command,
                cwd=log.parent,
                env=self._env,
                process_group=0,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        try:
            yield process
        finally:
            process.terminate()
            if process.wait() != 0:
                # The supervisor itself was killed, so the JVM may still run.
                kill_group(process)


def _build_properties() -> dict[str, str]:
    controller = f"127.0.0.1:{reserve_port()}"
    return {
        "process.roles": "broker,controller",
        "node.id": "1",
        "listeners": f"PLAINTEXT://127.0.0.1:0,CONTROLLER://{controller}",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": f"1@{controller}",
        "log.dirs": "data",
        # The default takes half of the heap.
        "log.cleaner.dedupe.buffer.size": str(2 * 2**20),
    }


def _wait_until_started(node: subprocess.Popen[bytes], log: Path) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        exited = node.poll() is not None
        if _STARTED_LOG_LINE in log.read_bytes():
            return
        if exited or time.monotonic() > deadline:
            raise _describe_failure("the node did not start", log)
        time.sleep(_POLL_S)


def _describe_failure(event: str, log: Path) -> NodeFailedError:
    tail = log.read_bytes()[-_REPORTED_LOG_BYTES:].decode(errors="replace")
    return NodeFailedError(f"{event}:\n{tail}")


@contextmanager
def _lock_if_supported(path: Path, *, wait: bool) -> Iterator[bool]:
    """Lock a file, and yield whether the system has locks. Without ``wait``, a held lock raises ``BlockingIOError``."""
    if sys.platform == "win32":
        yield False
    else:
        import fcntl

        with path.open("w") as file:
            fcntl.flock(file, fcntl.LOCK_EX if wait else fcntl.LOCK_EX | fcntl.LOCK_NB)
            try:
                yield True
            finally:
                # Closing is not enough: a child that was forked in the meantime shares the lock.
                fcntl.flock(file, fcntl.LOCK_UN)
