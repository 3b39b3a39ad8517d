"""``python -m tests.soak.power [--rounds N] [--seed N]``: a mock controller whose power is cut again and again.

The disk forgets what was not synced: new names, and the ends and pages of files, any of them.  What a cut would leave
is written into a folder of its own at each change of a file; then the same command starts on each of them.  There must
be every acknowledged change, and nothing that nobody asked for.
"""

from __future__ import annotations

import random
import sys
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from kafkaproto.records.segment import PAGE
from tests.soak.disk import RecordingDisk
from tests.soak.kill import Expected
from tests.soak.lives import live_interrupted
from tests.soak.rounds import run_rounds


@dataclass(eq=False)
class File:
    """``synced`` is what is on the disk for sure, ``last`` what a file that is gone had."""

    path: Path
    synced: bytes = b""
    last: bytes | None = None

    def after_cut(self, source: random.Random) -> bytes:
        now = self.path.read_bytes() if self.last is None else self.last
        if len(now) < len(self.synced):
            return source.choice([now, self.synced])
        size = source.choice([len(self.synced), len(now), source.randrange(len(self.synced), len(now) + 1)])
        versions = [self.synced.ljust(size, b"\0"), now]
        return b"".join(source.choice(versions)[page : min(page + PAGE, size)] for page in range(0, size, PAGE))


@dataclass(eq=False)
class Folder:
    """``synced`` has the names that are on the disk for sure, ``changes`` what came and went since, in order."""

    synced: dict[str, File | Folder] = field(default_factory=dict)
    changes: list[dict[str, File | Folder | None]] = field(default_factory=list)

    def names(self, changes: int | None = None) -> dict[str, File | Folder]:
        """After so many of the changes, or all."""
        found: dict[str, File | Folder | None] = dict(self.synced)
        for one in self.changes[:changes]:
            found |= one
        return {name: what for name, what in found.items() if what is not None}

    def write_after_cut(self, target: Path, source: random.Random) -> None:
        """File systems keep the order of names, so that the last ones are missing."""
        target.mkdir()
        for name, what in self.names(source.randrange(len(self.changes) + 1)).items():
            if isinstance(what, Folder):
                what.write_after_cut(target / name, source)
            else:
                (target / name).write_bytes(what.after_cut(source))


class ForgetfulDisk(RecordingDisk):
    """Its copies are what a power cut would leave of it."""

    unseen = frozenset()

    def __init__(self, folder: Path, expected: dict[int, Expected], source: random.Random) -> None:
        super().__init__(folder, expected)
        self._top = Folder()
        self._source = source

    def copy(self, target: Path) -> None:
        self._top.write_after_cut(target, self._source)

    def before(self, name: str, path: Path, *args: Any) -> None:
        super().before(name, path, *args)
        gone = Path(args[1]) if name == "replace" else path
        if name in {"replace", "unlink"} and gone.exists():
            self._file(gone).last = gone.read_bytes()

    def after(self, name: str, path: Path, *args: Any) -> None:
        if name == "fsync":
            if path.is_dir():
                folder = self._folder(path)
                folder.synced = folder.names()
                folder.changes = []
            else:
                self._file(path).synced = path.read_bytes()
        elif name == "replace":
            file = self._file(path)
            new = Path(args[1])
            file.path = new
            self._folder(path.parent).changes.append({path.name: None, new.name: file})
        elif name in {"open", "mkdir", "unlink"}:
            made = File(path) if name == "open" else Folder() if name == "mkdir" else None
            self._folder(path.parent).changes.append({path.name: made})

    def _folder(self, path: Path) -> Folder:
        found = self._top
        for name in path.relative_to(self.root).parts:
            inner = found.names()[name]
            assert isinstance(inner, Folder)
            found = inner
        return found

    def _file(self, path: Path) -> File:
        found = self._folder(path.parent).names()[path.name]
        assert isinstance(found, File)
        return found


def cuts(folder: Path, seed: int) -> int:
    """Cut the power at each change; how often that was.  ``AssertionError`` where something is lost."""
    return live_interrupted(folder, seed, partial(ForgetfulDisk, source=random.Random(seed)))


if __name__ == "__main__":
    sys.exit(run_rounds(cuts, name="power-test", doc=__doc__, counted="power cuts"))
