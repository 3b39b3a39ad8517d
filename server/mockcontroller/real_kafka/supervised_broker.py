"""A disposable real broker that cannot outlive this process."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from mockcontroller.real_kafka import supervisor
from mockcontroller.real_kafka.process_group import IN_NEW_GROUP, kill_group
from mockcontroller.real_kafka.quorum_member import JoiningNode, Quorum

_MAX_EXCERPT_LINE_LENGTH = 400


class SupervisedBroker(JoiningNode):
    """A broker that runs under ``supervisor.py``.

    ``overrides`` replace any property, including the listeners. ``pid`` is that of the supervisor.
    """

    heap_mb = 512

    def __init__(self, version: str, quorum: Quorum, node_id: int, overrides: Mapping[str, str]) -> None:
        super().__init__(version, "broker", quorum, node_id)
        self._overrides = overrides
        self._directory_supervisor: subprocess.Popen[bytes] | None = None
        self._log_start = 0
        """The position in the log file at which the last launch began."""

    def properties(self) -> dict[str, str]:
        return {**super().properties(), **self._overrides}

    def _spawn(self, command: list[str], **options: Any) -> subprocess.Popen[bytes]:
        if sys.platform == "win32":
            # There SIGTERM cannot be handled, so it would end the supervisor and leave the broker running.
            return super()._spawn(command, **options)
        supervised = supervisor.build_command(os.getpid(), self.folder, command)
        # In its own session, the supervisor survives a signal to our process group, and cleans up.
        return super()._spawn(supervised, **IN_NEW_GROUP, **options)

    def relaunch(self, overrides: Mapping[str, str]) -> None:
        """Start another process on the same data, and return at once. It appends to the same log."""
        self._overrides = overrides
        self._write_properties()
        self._log_start = self.log_file.stat().st_size
        self.launch()

    def begin_shutdown(self) -> None:
        """Ask for a controlled shutdown through the supervisor, and return at once. Windows cannot do that."""
        if self._process is not None:
            self._process.send_signal(signal.SIGINT)

    def set_paused(self, is_paused: bool) -> None:
        """Suspend or continue the broker's process. Raises OSError if it has ended. Windows cannot do that.

        The supervisor keeps running, so it can still kill the broker.
        """
        if sys.platform == "win32":
            raise NotImplementedError
        broker_pid = int((self.folder / supervisor.PID_FILE).read_text())
        # The id of a process that has ended may belong to another one by now.
        if os.getpgid(broker_pid) != self.pid:
            raise ProcessLookupError(broker_pid)
        os.kill(broker_pid, signal.SIGSTOP if is_paused else signal.SIGCONT)

    def replace_disk(self) -> None:
        """Give the broker empty directories. `restore_old_disk` or `discard_old_disk` must follow."""
        self._old_disk.mkdir()
        for directory in self._disk_directories:
            directory.rename(self._old_disk / directory.name)
        self._format_broker_directories()

    def restore_old_disk(self) -> None:
        """Undo `replace_disk`, if that was called."""
        for directory in self._disk_directories:
            old_directory = self._old_disk / directory.name
            if old_directory.exists():
                shutil.rmtree(directory, ignore_errors=True)
                old_directory.rename(directory)
        self.discard_old_disk()

    def discard_old_disk(self) -> None:
        """Delete the directories that `replace_disk` has put aside, if there are any."""
        shutil.rmtree(self._old_disk, ignore_errors=True)

    @property
    def _disk_directories(self) -> tuple[Path, ...]:
        return (*self._data_directories, self._metadata_directory)

    @property
    def _old_disk(self) -> Path:
        return self.folder / "old-disk"

    def supervise_directory(self) -> None:
        """Have the directory removed if this process dies while the broker, and so its own supervisor, is down."""
        if self._directory_supervisor is None and sys.platform != "win32":
            no_streams = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.DEVNULL)
            self._directory_supervisor = self._spawn([], **no_streams)

    def end(self, timeout: float | None = None) -> None:
        super().end(timeout)
        if self._directory_supervisor is not None:
            self._directory_supervisor.kill()
            self._directory_supervisor.wait()

    def describe_failure(self, event: str) -> str:
        """Describe a failure of the last launch in one line. It quotes the log, which is deleted with the broker."""
        with self.log_file.open("rb") as log:
            log.seek(self._log_start)
            excerpt = _select_excerpt(log.read().decode(errors="replace"))
        cause = "; ".join(line[:_MAX_EXCERPT_LINE_LENGTH] for line in excerpt)
        return f"broker {self.node_id} {event}: {cause}"

    def kill(self) -> None:
        """Kill the broker through its supervisor, which does that on SIGTERM."""
        self.terminate()
        if self._process is not None and self._process.wait() != 0:
            # The supervisor itself was killed, so the broker may still run.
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
