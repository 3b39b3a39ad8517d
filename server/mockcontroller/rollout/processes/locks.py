"""The locks beside a state file: one for the run, and one that the operator's COMMAND inherits.

COMMAND may outlive a run that crashes, and must then still exclude the next. But it may also start a node on this
machine, which inherits its lock for good. So each COMMAND gets a new lock file, which names its process.
"""

from __future__ import annotations

import os
import platform
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from kafkaproto.records.files import open_private
from mockcontroller.rollout.errors import UNSUPPORTED_PLATFORM, RolloutError


class StateLocks:
    """The locks of one state file. Each method raises ``RolloutError`` if a lock is held or cannot be created."""

    def __init__(self, state_file: Path) -> None:
        self._state_file = state_file
        self._run_lock = Path(f"{state_file}.lock")
        self._command_lock = Path(f"{state_file}.command.lock")

    @contextmanager
    def hold_for_run(self) -> Iterator[None]:
        """Exclude other runs during the block."""
        with self._hold(self._run_lock):
            self._clear_command_lock()
            yield

    @contextmanager
    def hold_for_command(self) -> Iterator[int]:
        """Yield the descriptor for COMMAND to inherit, and for `record_owner`."""
        with self._hold(self._command_lock) as descriptor:
            yield descriptor

    @contextmanager
    def _hold(self, path: Path) -> Iterator[int]:
        descriptor = self._open(path)
        try:
            # A run that ends deletes its file, possibly after this one has opened it.
            if not _try_lock(descriptor) or os.fstat(descriptor).st_nlink == 0:
                raise RolloutError(f"--state-file {self._state_file}: another run holds the lock {path}")
            try:
                yield descriptor
            finally:
                with suppress(OSError):
                    path.unlink()
        finally:
            os.close(descriptor)

    def _open(self, path: Path) -> int:
        try:
            return open_private(path, os.O_RDWR | os.O_CREAT | getattr(os, "O_NOFOLLOW", 0))
        except OSError as error:
            raise RolloutError(f"--state-file {self._state_file}: cannot open {path}: {error.strerror}") from None

    def _clear_command_lock(self) -> None:
        """Delete the lock of an earlier COMMAND, if that has ended."""
        with os.fdopen(self._open(self._command_lock), encoding="utf-8", errors="replace") as file:
            pid, _, host = file.read().strip().partition(" ")
            if not _try_lock(file.fileno()) and _may_be_running(pid, host):
                raise RolloutError(
                    f"--state-file {self._state_file}: COMMAND of an earlier run (process {pid or 'unknown'}) still "
                    f"holds the lock {self._command_lock}; wait until it ends"
                )
        self._command_lock.unlink()


def record_owner(descriptor: int, pid: int) -> None:
    """Write the process of COMMAND into its lock file."""
    # Without a readable owner the lock only excludes more, which is no reason to abandon COMMAND.
    with suppress(OSError):
        os.write(descriptor, f"{pid} {platform.node()}\n".encode())


def _may_be_running(pid: str, host: str) -> bool:
    if not pid.isdecimal() or host != platform.node():
        return True
    try:
        os.kill(int(pid), 0)
    except PermissionError:
        return True
    except ProcessLookupError:
        return False
    return not _is_zombie(pid)


def _is_zombie(pid: str) -> bool:
    """Return whether the process has ended without being reaped, as orphans do in a container without an init."""
    try:
        return b"State:\tZ" in Path("/proc", pid, "status").read_bytes()
    except OSError:
        return False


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
