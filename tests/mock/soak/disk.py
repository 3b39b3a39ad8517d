"""Intercepts this process's file changes under a directory, and can copy the directory before each of them.

One run thus produces every state that a kill could leave behind. Only the ``os`` functions that the storage uses are
intercepted, so a write through a Python file object is seen when it is synced.
"""

from __future__ import annotations

import os
import shutil
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest import mock

from tests.support.mocks.expected_ports import ExpectedPort, copy_expected

DESCRIPTOR_CALLS = ("write", "ftruncate", "fsync")
PATH_CALLS = ("open", "mkdir", "replace", "unlink")


class Disk:
    """Calls ``before`` and ``after`` around each change under ``root``, inside ``intercepting``.

    Both get the name of the ``os`` function, the path that it changes, and its positional arguments.
    """

    def __init__(self, root: Path) -> None:
        self.root = root
        self.unpatched: dict[str, Callable[..., Any]] = {
            call_name: getattr(os, call_name) for call_name in (*DESCRIPTOR_CALLS, *PATH_CALLS)
        }
        self._lock = threading.RLock()

    def before(self, call_name: str, path: Path, *args: Any) -> None:
        """Called before each change. An ``OSError`` raised here reaches the caller of the ``os`` function."""

    def after(self, call_name: str, path: Path, *args: Any) -> None:
        """Called after each change."""

    def copy(self, target: Path) -> None:
        """Write to ``target`` what would remain if the process were killed now."""
        with self._lock:
            shutil.copytree(self.root, target)

    @contextmanager
    def intercepting(self) -> Iterator[None]:
        with ExitStack() as patches:
            for call_name in self.unpatched:
                patches.enter_context(mock.patch.object(os, call_name, self._wrap(call_name)))
            yield

    def _wrap(self, call_name: str) -> Callable[..., Any]:
        def call(*args: Any, **kwargs: Any) -> Any:
            path = self._find_changed_path(call_name, args)
            if path is None:
                return self.unpatched[call_name](*args, **kwargs)
            with self._lock:
                self.before(call_name, path, *args)
                result = self.unpatched[call_name](*args, **kwargs)
                self.after(call_name, path, *args)
                return result

        return call

    def _find_changed_path(self, call_name: str, args: tuple[Any, ...]) -> Path | None:
        """Return the path that a call changes, or None if it changes nothing under the root."""
        target = args[0]
        path = Path(f"/proc/self/fd/{target}").readlink() if call_name in DESCRIPTOR_CALLS else Path(target)
        if call_name == "open":
            flags = args[1]
            creates_file = flags & os.O_CREAT and not path.exists()
            if not creates_file:
                return None
        if call_name == "unlink" and not path.exists():
            return None
        return path if path.is_relative_to(self.root) else None


@dataclass(frozen=True)
class CrashPoint:
    """A copy of the disk, the registrations that it must have, and the change that was about to happen."""

    directory: Path
    expected: dict[int, ExpectedPort]
    """By controller id. A registration is identified by its port."""
    change: str


class RecordingDisk(Disk):
    """Records a crash point before each change.

    ``expected`` has the controller registrations that must survive a crash. The caller keeps updating it as it writes.
    """

    ignored_calls = frozenset({"fsync"})
    """The calls that make no difference to a copy."""

    def __init__(self, directory: Path, expected: dict[int, ExpectedPort]) -> None:
        super().__init__(directory / "disk")
        self.crash_points: list[CrashPoint] = []
        self._copies = directory / "copies"
        self._expected = expected
        self.root.mkdir(parents=True)
        self._copies.mkdir()

    def before(self, call_name: str, path: Path, *args: Any) -> None:
        if call_name in self.ignored_calls:
            return
        change = f"{len(self.crash_points)}: {call_name} {path.relative_to(self.root)}"
        directory = self._copies / str(len(self.crash_points))
        self.copy(directory)
        self.crash_points.append(CrashPoint(directory, copy_expected(self._expected), change))
