"""Starts a process in its own process group, and kills it with its descendants. Windows has no such groups."""

from __future__ import annotations

import os
import signal
import sys
from contextlib import suppress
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
