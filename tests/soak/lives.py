"""What a mock with a data directory goes through in these tests: changes, lost commits, new segments, snapshots, old
files that go; and what must be there when it was interrupted at any moment of that.
"""

from __future__ import annotations

import os
import random
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from unittest import mock

import pytest

from mockcontroller import MockController, MockOptions, running
from mockcontroller.storage.data_directory import UNFINISHED_COPY
from mockcontroller.storage.errors import DirectoryError
from tests.soak.disk import Moment, RecordingDisk
from tests.soak.kill import GONE, Expected, change, check
from tests.unit.storage.client import Client
from tests.unit.storage.samples import fingerprints

STALE = range(9900, 9930)
CHANGED = range(100, 140)
"""So many controllers, each by a connection of its own, that what comes onto the disk at once takes some pages."""


@dataclass
class Life:
    """``options`` are those of the command that begins the directory, ``expected`` the controllers that it may have."""

    source: random.Random
    options: MockOptions
    expected: dict[int, Expected]

    @classmethod
    def new(cls, source: random.Random) -> Life:
        """What the first start registers is there once that is up."""
        options = MockOptions(
            register=[f"{one}=4.0" for one in STALE],
            metadata_log_segment_bytes=source.choice([1500, 20_000]),
            metadata_max_retention_bytes=20_000,
        )
        expected = {one: Expected() for one in CHANGED} | {one: Expected(GONE, [1]) for one in STALE}
        return cls(source, options, expected)

    def of_a_copy(self, folder: Path) -> Life:
        """That of a copy of the directory, in which every other node has port 1."""
        expected = {one: Expected(found.acknowledged and 1) for one, found in self.expected.items()}
        return Life(self.source, MockOptions(from_=folder), expected)

    def live(self, disk: RecordingDisk, starts: int) -> int:
        """Go through these starts, then check each moment of that; the number of moments."""
        with disk.watched():
            for _ in range(starts):
                self.go_on({**self.options, "data_dir": disk.root / "data"})
        for moment in disk.moments:
            try:
                # What these starts do has nothing to survive.
                with mock.patch.object(os, "fsync"):
                    self._check(moment)
            except Exception as error:
                raise AssertionError(f"{moment.folder}, before {moment.change}: {error!r}") from error
            shutil.rmtree(moment.folder)
        return len(disk.moments)

    def go_on(self, options: MockOptions) -> None:
        """One start, and what comes until its end."""
        with running(**options) as one, ThreadPoolExecutor(len(CHANGED)) as pool:
            check(registered(one), self.expected)
            list(pool.map(partial(self._change, one.port), CHANGED))
            one.snapshot()
            one.fail_commits()
            self._change(one.port, self.source.choice(CHANGED))

    def _change(self, port: int, controller_id: int) -> None:
        """Until it is acknowledged."""
        with Client(port) as client:
            while change(client, {controller_id: self.expected[controller_id]}, self.source):
                pass

    def _check(self, moment: Moment) -> None:
        """The same command starts, or says which one does, and all that was acknowledged is there."""
        folder = moment.folder / "data"
        options: MockOptions = {**self.options, "data_dir": folder}
        if (folder / UNFINISHED_COPY).exists():
            before = fingerprints(folder)
            with pytest.raises(DirectoryError, match="holds an unfinished copy"), running(data_dir=folder):
                pass
            assert fingerprints(folder) == before
        elif "from_" in options and (folder / "meta.properties").exists():
            with pytest.raises(DirectoryError, match="holds a log; omit"), running(**options):
                pass
            del options["from_"]
        with running(**options) as one:
            check(registered(one), moment.expected)


def registered(one: MockController) -> dict[int, int]:
    """Controllers and their ports."""
    return {key: found.end_points[0].port for key, found in one.registrations.items()}


def live_interrupted(folder: Path, seed: int, make_disk: Callable[[Path, dict[int, Expected]], RecordingDisk]) -> int:
    """A directory, and then a copy of it, on such disks; the number of moments.  ``AssertionError`` for a loss."""
    life = Life.new(random.Random(seed))
    first = make_disk(folder / "first", life.expected)
    count = life.live(first, 2)
    life = life.of_a_copy(first.root / "data")
    return count + life.live(make_disk(folder / "copy", life.expected), 1)
