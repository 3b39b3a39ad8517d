"""Whether a process or a process group of this machine still runs, and how to end a group."""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import trio

from kafkaupgrade.rollout.errors import UNSUPPORTED_PLATFORM, RolloutError

_TERMINATION_S = 5
"""How long a group may take to end after each signal."""
_POLL_S = 0.05


class _Process(NamedTuple):
    pid: int
    group_id: int
    is_zombie: bool
    """Whether it has ended without being reaped, as orphans do in a container without an init."""


def is_process_running(pid: int) -> bool:
    """Return whether this process exists, and has not ended."""
    return _exists(pid) and not _are_zombies([process for process in _iter_processes() if process.pid == pid])


def is_group_running(group_id: int) -> bool:
    """Return whether any process of this group exists, and has not ended."""
    if not _exists(-group_id):
        return False
    return not _are_zombies([process for process in _iter_processes() if process.group_id == group_id])


def _exists(target: int) -> bool:
    try:
        os.kill(target, 0)
    except PermissionError:
        return True
    except (ProcessLookupError, OverflowError):
        return False
    return True


def _are_zombies(processes: list[_Process]) -> bool:
    # Where /proc is missing or hides a process, nothing shows that it has ended.
    return bool(processes) and all(process.is_zombie for process in processes)


def _iter_processes() -> Iterator[_Process]:
    for path in Path("/proc").glob("[0-9]*"):
        with suppress(OSError, ValueError):
            # The program's name precedes these fields, and may contain any character.
            state, _, group_id = (path / "stat").read_bytes().rpartition(b")")[2].split()[:3]
            yield _Process(int(path.name), int(group_id), is_zombie=state == b"Z")


async def end_group(leader: trio.Process) -> bool:
    """Terminate the group of this leader, kill what remains, and return whether all of it has ended.

    A process of another user, as under sudo, may survive both signals. A cancellation does not cut this short.
    """
    if sys.platform == "win32":
        raise RolloutError(UNSUPPORTED_PLATFORM)
    for number in (signal.SIGTERM, signal.SIGKILL):
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(leader.pid, number)
        with trio.move_on_after(_TERMINATION_S, shield=True):
            await leader.wait()
            # No call waits for processes that are not children.
            while is_group_running(leader.pid):  # noqa: ASYNC110
                await trio.sleep(_POLL_S)
            return True
    return False
