"""A folder that is watched: before this process changes a file in it, the folder is copied as it is then.

So one run gives every directory that a process killed in the middle would have left.  Watched are the functions of
``os`` by which the storage changes files; what goes through Python's own file objects shows when they are synced.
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

from tests.soak.kill import Expected

BY_HANDLE = ("write", "ftruncate", "fsync")
BY_NAME = ("open", "mkdir", "replace", "unlink")


class Disk:
    """Watches what is below ``root`` while ``watched`` is entered."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.real: dict[str, Callable[..., Any]] = {name: getattr(os, name) for name in (*BY_HANDLE, *BY_NAME)}
        self._one_at_a_time = threading.RLock()

    def before(self, name: str, path: Path, *args: Any) -> None:
        """Called before each change; an ``OSError`` from here is what the caller gets."""

    def after(self, name: str, path: Path, *args: Any) -> None:
        """Called after each change."""

    def copy(self, target: Path) -> None:
        """What a process leaves that is killed now, which is all that it did."""
        with self._one_at_a_time:
            shutil.copytree(self.root, target)

    @contextmanager
    def watched(self) -> Iterator[None]:
        with ExitStack() as patches:
            for name in self.real:
                patches.enter_context(mock.patch.object(os, name, self._watching(name)))
            yield

    def _watching(self, name: str) -> Callable[..., Any]:
        def call(*args: Any, **kwargs: Any) -> Any:
            path = self._changed(name, args)
            if path is None:
                return self.real[name](*args, **kwargs)
            with self._one_at_a_time:
                self.before(name, path, *args)
                result = self.real[name](*args, **kwargs)
                self.after(name, path, *args)
                return result

        return call

    def _changed(self, name: str, args: tuple[Any, ...]) -> Path | None:
        """What is changed, if it is of this disk."""
        path = Path(f"/proc/self/fd/{args[0]}").readlink() if name in BY_HANDLE else Path(args[0])
        if (name == "open" and (not args[1] & os.O_CREAT or path.exists())) or (name == "unlink" and not path.exists()):
            return None
        return path if path == self.root or self.root in path.parents else None


@dataclass(frozen=True)
class Moment:
    """A copy of the disk, what was to be ``expected`` there, and which change came next."""

    folder: Path
    expected: dict[int, Expected]
    change: str


class RecordingDisk(Disk):
    """Lies in a new folder, beside a copy of itself from before each change."""

    unseen = frozenset({"fsync"})
    """What changes nothing in such a copy."""

    def __init__(self, folder: Path, expected: dict[int, Expected]) -> None:
        super().__init__(folder / "disk")
        self.moments: list[Moment] = []
        self._copies = folder / "copies"
        self._expected = expected
        self.root.mkdir(parents=True)
        self._copies.mkdir()

    def before(self, name: str, path: Path, *args: Any) -> None:
        if name in self.unseen:
            return
        change = f"{len(self.moments)}: {name} {path.relative_to(self.root)}"
        folder = self._copies / str(len(self.moments))
        self.copy(folder)
        # Other threads go on changing them, each in one step.
        found = {key: dict(vars(one)) for key, one in self._expected.items()}
        expected = {key: Expected(one["acknowledged"], list(one["asked"])) for key, one in found.items()}
        self.moments.append(Moment(folder, expected, change))
