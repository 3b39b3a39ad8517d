"""The locks beside a state file: one for the run, and one that the operator's COMMAND inherits.

COMMAND may outlive a run that crashes, and must then still exclude the next. But it may also start a node on this
machine, which inherits its lock for good. So each COMMAND gets a new lock file, whose last line says what it guards:

* ``PID HOST``: COMMAND itself. What it leaves running when it ends is its intended result, and excludes nobody.
* ``PID HOST group``: the whole process group of a COMMAND that a run has begun to terminate. Any of its processes may
  still stop the node, even one that has closed the descriptor, as sudo does.
* ``PID HOST script``: the rollback script, for which the file alone is the lock, since a shell has no ``flock``.

The file is deleted only once that has ended. The further COMMANDs of a batch get files with a number appended.
"""

from __future__ import annotations

import glob
import os
import platform
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path

from kafkaproto.records.files import open_private
from kafkaupgrade.rollout.errors import UNSUPPORTED_PLATFORM, RolloutError
from kafkaupgrade.rollout.processes.process_groups import is_group_running, is_process_running

SCRIPT_SCOPE = "script"
_GROUP = "group"
_MAX_LOCK_BYTES = 4096


def name_run_lock(state_file: Path) -> Path:
    """Return the file that exists while a run may be active."""
    return Path(f"{state_file}.lock")


def name_command_lock(state_file: Path) -> Path:
    """Return the file that exists while a COMMAND may be running."""
    return Path(f"{state_file}.command.lock")


class CommandLock:
    """The lock of one COMMAND, which inherits ``descriptor``."""

    def __init__(self, descriptor: int) -> None:
        self.descriptor = descriptor
        self.is_needed = False
        """Whether the file must outlast this run's use of it."""

    def guard(self, pid: int, *, whole_group: bool = False) -> None:
        """Keep the lock while this process runs, or its group, until `release`."""
        self.is_needed = True
        words = [str(pid), platform.node(), *([_GROUP] if whole_group else [])]
        # Without a readable owner the lock only excludes more, which is no reason to abandon COMMAND.
        with suppress(OSError):
            os.write(self.descriptor, f"{' '.join(words)}\n".encode())

    def release(self) -> None:
        """Note that what the lock guards has ended."""
        self.is_needed = False


class StateLocks:
    """The locks of one state file. Each method raises ``RolloutError`` if a lock is held or cannot be created."""

    def __init__(self, state_file: Path) -> None:
        self._state_file = state_file
        self._run_lock = name_run_lock(state_file)
        self._command_lock = name_command_lock(state_file)
        self._held_paths: set[Path] = set()

    @contextmanager
    def hold_for_run(self) -> Iterator[None]:
        """Exclude other runs during the block."""
        with self._hold(self._run_lock):
            try:
                numbered_locks = self._command_lock.parent.glob(f"{glob.escape(self._command_lock.name)}.[0-9]*")
                for path in (self._command_lock, *sorted(numbered_locks)):
                    self._clear_command_lock(path)
                yield
            finally:
                _delete(self._run_lock)

    @contextmanager
    def hold_for_command(self) -> Iterator[CommandLock]:
        """Yield the lock of a new COMMAND."""
        paths = (Path(f"{self._command_lock}.{number}") if number else self._command_lock for number in count())
        path = next(path for path in paths if path not in self._held_paths)
        with self._hold(path) as descriptor:
            lock = CommandLock(descriptor)
            self._held_paths.add(path)
            try:
                yield lock
            finally:
                if not lock.is_needed:
                    self._held_paths.remove(path)
                    _delete(path)

    @contextmanager
    def _hold(self, path: Path) -> Iterator[int]:
        descriptor = self._open(path)
        try:
            # A run that ends deletes its file, possibly after this one has opened it.
            if not _try_lock(descriptor) or os.fstat(descriptor).st_nlink == 0:
                raise RolloutError(f"--state-file {self._state_file}: another run holds the lock {path}")
            yield descriptor
        finally:
            os.close(descriptor)

    def _open(self, path: Path) -> int:
        try:
            return open_private(path, os.O_RDWR | os.O_CREAT | getattr(os, "O_NOFOLLOW", 0))
        except OSError as error:
            raise RolloutError(f"--state-file {self._state_file}: cannot open {path}: {error.strerror}") from None

    def _clear_command_lock(self, path: Path) -> None:
        """Delete the lock of an earlier COMMAND, if that has ended."""
        with os.fdopen(self._open(path), encoding="utf-8", errors="replace") as file:
            last_line = file.read(_MAX_LOCK_BYTES).strip().rpartition("\n")[2]
            is_held = not _try_lock(file.fileno())
        pid, _, rest = last_line.partition(" ")
        host, _, scope = rest.partition(" ")
        is_local = pid.isdecimal() and host == platform.node()

        if scope == SCRIPT_SCOPE and (not is_local or is_process_running(int(pid))):
            raise RolloutError(
                f"--state-file {self._state_file}: its rollback script may be running (process {pid} on {host}); "
                f"if it is not, delete the lock {path}"
            )
        prefix = f"--state-file {self._state_file}: COMMAND of an earlier run"
        if scope == _GROUP and (not is_local or is_group_running(int(pid))):
            raise RolloutError(
                f"{prefix} was terminated, but its process group {pid} on {host} may still run; end that, or delete "
                f"the lock {path} if the group is no longer that of COMMAND"
            )
        if is_held and (not is_local or is_process_running(int(pid))):
            raise RolloutError(f"{prefix} (process {pid or 'unknown'}) still holds the lock {path}; wait until it ends")
        path.unlink()


def _delete(path: Path) -> None:
    with suppress(OSError):
        path.unlink()


def _try_lock(descriptor: int) -> bool:
    """Take a lock that child processes inherit, unlike the record lock of a data directory."""
    if sys.platform == "win32":
        raise RolloutError(UNSUPPORTED_PLATFORM)
    else:  # noqa: RET506, since mypy skips only a branch on other platforms
        import fcntl

        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return False
        except OSError as error:
            raise RolloutError(f"--state-file: its file system cannot lock files: {error.strerror}") from None
        return True
