"""Starts a process in its own process group, and ends it with its descendants. Windows has no such groups."""

from __future__ import annotations

import os
import signal
import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import subprocess

    import trio

IN_NEW_GROUP: dict[str, Any] = {} if sys.platform == "win32" else {"start_new_session": True}
"""The options of ``Popen`` for a process that `kill_group` will kill."""


def kill_group(leader: subprocess.Popen[bytes] | trio.Process) -> None:
    """Kill what is left of the group, or only its leader on a system without process groups."""
    # macOS raises PermissionError for a group that has only zombies.
    with suppress(ProcessLookupError, PermissionError):
        if hasattr(os, "killpg") and hasattr(signal, "SIGKILL"):
            os.killpg(leader.pid, signal.SIGKILL)
        else:
            leader.kill()


def kill_session(leader: subprocess.Popen[bytes] | trio.Process) -> None:
    """Kill the group, and on Linux also descendants in groups of their own, such as those of ``timeout``."""
    kill_group(leader)
    if sys.platform != "linux":
        return
    killed_pids: set[int] = set()
    # A process may start another one before it dies.
    while pids := _list_session(leader.pid) - killed_pids:
        for pid in pids:
            with suppress(ProcessLookupError, PermissionError):
                os.kill(pid, signal.SIGKILL)
        killed_pids |= pids


def terminate_descendants(leader: trio.Process) -> None:
    """Send SIGTERM to the other processes of the leader's session, or outside Linux to its whole group."""
    if sys.platform != "linux" and hasattr(os, "killpg"):
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(leader.pid, signal.SIGTERM)
    for pid in sorted(_list_session(leader.pid) - {leader.pid}):
        with suppress(ProcessLookupError, PermissionError):
            os.kill(pid, signal.SIGTERM)


def has_descendants(leader: trio.Process) -> bool:
    """Whether other processes of its session run. Outside Linux, a running leader counts too."""
    if sys.platform != "linux" and hasattr(os, "killpg"):
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(leader.pid, 0)
            return True
    return any(map(_is_running, _list_session(leader.pid) - {leader.pid}))


def _is_running(pid: int) -> bool:
    """An orphan that has exited remains as a zombie if no init process reaps it, as in many containers."""
    try:
        _, _, fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")
    except OSError:
        return False
    return not fields.startswith(b"Z")


def _list_session(session_id: int) -> set[int]:
    pids: set[int] = set()
    if sys.platform == "linux":
        for entry in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                if os.getsid(int(entry.name)) == session_id:
                    pids.add(int(entry.name))
    return pids
