"""A program that runs its arguments as a command, and leaves none of its processes behind.

It interrupts the command when its own standard input ends. The runner holds the other end of that pipe, so this also
works if the runner is killed with SIGKILL. It imports nothing of the project, since the runner starts it by its path.
"""

from __future__ import annotations

import ctypes
import os
import signal
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

_CLEANUP_S = 60
"""How long an interrupted command may take to stop its nodes and remove its mounts."""
_PR_SET_CHILD_SUBREAPER = 36
_SIGNAL_EXIT_BASE = 128


def _adopt_orphans() -> None:
    """Become the parent of orphaned descendants. Real nodes have their own sessions, which no group signal reaches."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def _signal_group(group_id: int, number: signal.Signals) -> None:
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(group_id, number)


def _interrupt_at_end_of_input(group_id: int) -> None:
    os.read(sys.stdin.fileno(), 1)
    # The tests clean up after Ctrl-C, whereas SIGTERM would end them at once.
    _signal_group(group_id, signal.SIGINT)
    time.sleep(_CLEANUP_S)
    _signal_group(group_id, signal.SIGKILL)


def _reap_until_exit(leader_pid: int) -> int:
    """Return the leader's exit code as a shell does. Reap orphans meanwhile, since tests wait for them to vanish."""
    while True:
        pid, status = os.wait()
        if pid == leader_pid:
            exit_code = os.waitstatus_to_exitcode(status)
            return exit_code if exit_code >= 0 else _SIGNAL_EXIT_BASE - exit_code


def _list_children() -> list[int]:
    children = []
    for path in Path("/proc").glob("[0-9]*"):
        with suppress(OSError, ValueError):
            # The program's name precedes these fields, and may contain any character.
            _, parent_pid = (path / "stat").read_bytes().rpartition(b")")[2].split()[:2]
            if int(parent_pid) == os.getpid():
                children.append(int(path.name))
    return children


def _kill_orphans() -> None:
    # The children of a killed orphan become orphans in turn.
    while children := _list_children():
        for pid in children:
            os.kill(pid, signal.SIGKILL)
            os.waitpid(pid, 0)


def main(command: list[str]) -> int:
    """Run the command, and return its exit code."""
    _adopt_orphans()
    # A shell's background job ignores SIGINT. The command would inherit that, but it does not inherit a handler.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    leader = subprocess.Popen(command, stdin=subprocess.DEVNULL, process_group=0)
    threading.Thread(target=_interrupt_at_end_of_input, args=[leader.pid], daemon=True).start()
    exit_code = _reap_until_exit(leader.pid)
    _signal_group(leader.pid, signal.SIGKILL)
    _kill_orphans()
    return exit_code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
