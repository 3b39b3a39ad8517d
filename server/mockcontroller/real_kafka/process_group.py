"""Starts a process in its own process group, and kills it with its descendants. Windows has no such groups."""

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


def _list_session(session_id: int) -> set[int]:
    pids: set[int] = set()
    if sys.platform == "linux":
        for entry in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                if os.getsid(int(entry.name)) == session_id:
                    pids.add(int(entry.name))
    return pids
