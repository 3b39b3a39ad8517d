"""A disposable real node that cannot outlive this process."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from typing import Any

from mockcontroller.real_kafka import supervisor
from mockcontroller.real_kafka.process import RealNode
from mockcontroller.real_kafka.process_group import IN_NEW_GROUP, kill_group

_MAX_EXCERPT_LINE_LENGTH = 400


class SupervisedNode(RealNode):
    """A node that runs under ``supervisor.py``. ``pid`` is that of the supervisor."""

    _directory_supervisor: subprocess.Popen[bytes] | None = None
    _log_start = 0
    """The position in the log file at which the last launch began."""

    @property
    def name(self) -> str:
        """The node's name in messages."""
        return f"node {self.node_id}"

    def launch(self) -> None:
        """Write server.properties, start a process on the node's data, and return at once. It appends to the log."""
        self._write_properties()
        self._log_start = self.log_file.stat().st_size if self.log_file.exists() else 0
        super().launch()

    def _spawn(self, command: list[str], **options: Any) -> subprocess.Popen[bytes]:
        if sys.platform == "win32":
            # There SIGTERM cannot be handled, so it would end the supervisor and leave the node running.
            return super()._spawn(command, **options)
        supervised = supervisor.build_command(os.getpid(), self.folder, command)
        # In its own session, the supervisor survives a signal to our process group, and cleans up.
        return super()._spawn(supervised, **IN_NEW_GROUP, **options)

    def begin_shutdown(self) -> None:
        """Ask for a controlled shutdown through the supervisor, and return at once. Windows cannot do that."""
        if self._process is not None:
            self._process.send_signal(signal.SIGINT)

    def set_paused(self, is_paused: bool) -> None:
        """Suspend or continue the node's process. Raises OSError if it has ended. Windows cannot do that.

        The supervisor keeps running, so it can still kill the node.
        """
        if sys.platform == "win32":
            raise NotImplementedError
        node_pid = int((self.folder / supervisor.PID_FILE).read_text())
        # The id of a process that has ended may belong to another one by now.
        if os.getpgid(node_pid) != self.pid:
            raise ProcessLookupError(node_pid)
        os.kill(node_pid, signal.SIGSTOP if is_paused else signal.SIGCONT)

    def supervise_directory(self) -> None:
        """Have the directory removed if this process dies while the node, and so its own supervisor, is down."""
        if self._directory_supervisor is None and sys.platform != "win32":
            no_streams = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.DEVNULL)
            self._directory_supervisor = self._spawn([], **no_streams)

    def end(self, timeout: float | None = None) -> None:
        super().end(timeout)
        if self._directory_supervisor is not None:
            self._directory_supervisor.kill()
            self._directory_supervisor.wait()

    def describe_failure(self, event: str) -> str:
        """Describe a failure of the last launch in one line. It quotes the log, which is deleted with the node."""
        with self.log_file.open("rb") as log:
            log.seek(self._log_start)
            excerpt = _select_excerpt(log.read().decode(errors="replace"))
        cause = "; ".join(line[:_MAX_EXCERPT_LINE_LENGTH] for line in excerpt)
        return f"{self.name} {event}: {cause}"

    def kill(self) -> None:
        """Kill the node through its supervisor, which does that on SIGTERM."""
        self.terminate()
        if self._process is not None and self._process.wait() != 0:
            # The supervisor itself was killed, so the node may still run.
            kill_group(self._process)
        self._remove_from_running()
        self._process = None


def _select_excerpt(log: str) -> list[str]:
    """Return the first errors of a log, or else the last warning, or else the last lines."""
    # Indented lines belong to stack traces, or list the configs.
    lines = [line for line in log.splitlines() if line and not line[0].isspace()]
    errors = [line for line in lines if _is_error_line(line)]
    warnings = [line for line in lines if " WARN " in line]
    return errors[:2] or warnings[-1:] or lines[-2:] or ["its log is empty"]


def _is_error_line(line: str) -> bool:
    first_token, _, _ = line.partition(" ")
    return " ERROR " in line or "Exception" in first_token
