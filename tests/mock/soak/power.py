"""Cuts the power before every file change of a mock.

The disk may lose anything that was not synced: directory entries, and the tail or any page of a file. A mock then
starts on each such state, and must have every acknowledged change and nothing that was not requested.
"""

from __future__ import annotations

import random
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from kafkaproto.records.segment import PAGE
from tests.mock.soak.crash_workload import check_every_crash_point
from tests.mock.soak.disk import RecordingDisk
from tests.support.mocks.expected_ports import ExpectedPort


@dataclass(eq=False)
class File:
    """A file with its durable content and, once it is deleted or replaced, its final content."""

    path: Path
    synced: bytes = b""
    deleted_content: bytes | None = None

    def read_after_cut(self, rng: random.Random) -> bytes:
        """Draw the surviving content, in which each page is either the synced or the current one."""
        current = self.path.read_bytes() if self.deleted_content is None else self.deleted_content
        if len(current) < len(self.synced):
            return rng.choice([current, self.synced])
        size = rng.choice([len(self.synced), len(current), rng.randrange(len(self.synced), len(current) + 1)])
        versions = [self.synced.ljust(size, b"\0"), current]
        return b"".join(rng.choice(versions)[page : min(page + PAGE, size)] for page in range(0, size, PAGE))


@dataclass(eq=False)
class Directory:
    """A directory with its durable entries, and the ordered changes since its last sync. None removes an entry."""

    synced: dict[str, File | Directory] = field(default_factory=dict)
    changes: list[dict[str, File | Directory | None]] = field(default_factory=list)

    def list_entries(self, change_count: int | None = None) -> dict[str, File | Directory]:
        """Return the entries after the first ``change_count`` changes, or after all of them."""
        entries: dict[str, File | Directory | None] = dict(self.synced)
        for change in self.changes[:change_count]:
            entries |= change
        return {name: entry for name, entry in entries.items() if entry is not None}

    def write_after_cut(self, target: Path, rng: random.Random) -> None:
        """Write the surviving tree. File systems persist entries in order, so only the latest changes are lost."""
        target.mkdir()
        for name, entry in self.list_entries(rng.randrange(len(self.changes) + 1)).items():
            if isinstance(entry, Directory):
                entry.write_after_cut(target / name, rng)
            else:
                (target / name).write_bytes(entry.read_after_cut(rng))


class VolatileDisk(RecordingDisk):
    """A disk whose copies contain only what could survive a power cut."""

    ignored_calls = frozenset()

    def __init__(self, directory: Path, expected: dict[int, ExpectedPort], rng: random.Random) -> None:
        super().__init__(directory, expected)
        self._top = Directory()
        self._rng = rng

    def copy(self, target: Path) -> None:
        self._top.write_after_cut(target, self._rng)

    def before(self, call_name: str, path: Path, *args: Any) -> None:
        super().before(call_name, path, *args)
        if call_name == "replace":
            _source, destination = args
            self._keep_final_content(Path(destination))
        elif call_name == "unlink":
            self._keep_final_content(path)

    def after(self, call_name: str, path: Path, *args: Any) -> None:
        if call_name == "fsync":
            self._sync(path)
        elif call_name == "replace":
            file = self._find_file(path)
            _source, destination = args
            file.path = Path(destination)
            self._find_directory(path.parent).changes.append({path.name: None, file.path.name: file})
        elif call_name == "open":
            self._find_directory(path.parent).changes.append({path.name: File(path)})
        elif call_name == "mkdir":
            self._find_directory(path.parent).changes.append({path.name: Directory()})
        elif call_name == "unlink":
            self._find_directory(path.parent).changes.append({path.name: None})

    def _keep_final_content(self, path: Path) -> None:
        if path.exists():
            self._find_file(path).deleted_content = path.read_bytes()

    def _sync(self, path: Path) -> None:
        if path.is_dir():
            directory = self._find_directory(path)
            directory.synced = directory.list_entries()
            directory.changes = []
        else:
            self._find_file(path).synced = path.read_bytes()

    def _find_directory(self, path: Path) -> Directory:
        directory = self._top
        for name in path.relative_to(self.root).parts:
            child = directory.list_entries()[name]
            assert isinstance(child, Directory)
            directory = child
        return directory

    def _find_file(self, path: Path) -> File:
        file = self._find_directory(path.parent).list_entries()[path.name]
        assert isinstance(file, File)
        return file


def run_power_cuts(directory: Path, seed: int) -> int:
    """Check a power cut before each file change, and return the number of cuts."""
    return check_every_crash_point(directory, seed, partial(VolatileDisk, rng=random.Random(seed)))
