"""A storage workload for crash tests, and the checks that must hold after a crash at any point of it.

The workload covers writes, failed commits, segment rolls, snapshots and retention. Its writes register and unregister
controllers. Each registration has a random port, so a controller's port shows which change was the last to be stored.
"""

from __future__ import annotations

import os
import random
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from unittest import mock

import pytest

from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import MockController, MockOptions, running
from mockcontroller.storage.data_directory import UNFINISHED_COPY
from tests.mock.soak.disk import CrashPoint, RecordingDisk
from tests.support.kraft.metadata_directories import fingerprint_files
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.expected_ports import ExpectedPort, make_random_change, verify_and_settle

STALE_IDS = range(9900, 9930)
"""The controllers that the mock registers at its first start."""
CHANGED_IDS = range(100, 140)
"""Each is written on its own connection, so that one flush spans several pages."""
PLACEHOLDER_PORT = 1
"""The port of a controller from ``--register``, and of every other node in a copied directory."""
RETENTION_BYTES = 20_000
SEGMENT_SIZES = (1500, 20_000)
"""In bytes: less than a page, for frequent rolls, and several pages."""


@dataclass
class Workload:
    """The options that create a data directory, and the registrations that it is expected to have."""

    rng: random.Random
    options: MockOptions
    expected: dict[int, ExpectedPort]

    @classmethod
    def new(cls, rng: random.Random) -> Workload:
        """Create the workload for an empty directory. Its stale registrations are pending until the mock is up."""
        options = MockOptions(
            register=[f"{node_id}=4.0" for node_id in STALE_IDS],
            metadata_log_segment_bytes=rng.choice(SEGMENT_SIZES),
            metadata_max_retention_bytes=RETENTION_BYTES,
        )
        expected = {node_id: ExpectedPort() for node_id in CHANGED_IDS}
        expected |= {node_id: ExpectedPort(pending=[PLACEHOLDER_PORT]) for node_id in STALE_IDS}
        return cls(rng, options, expected)

    def for_copy(self, directory: Path) -> Workload:
        """Create the workload for a mock that starts from a copy of ``directory``."""
        expected = {}
        for node_id, state in self.expected.items():
            is_registered = state.acknowledged is not None
            expected[node_id] = ExpectedPort(acknowledged=PLACEHOLDER_PORT if is_registered else None)
        return Workload(self.rng, MockOptions(from_=directory), expected)

    def run_and_check(self, disk: RecordingDisk, starts: int) -> int:
        """Run the mock ``starts`` times, check every recorded crash point, and return their number."""
        with disk.intercepting():
            for _ in range(starts):
                self.run_once({**self.options, "data_dir": disk.root / "data"})
        for crash_point in disk.crash_points:
            try:
                # The checks need no durability, and are faster without it.
                with mock.patch.object(os, "fsync"):
                    self._check(crash_point)
            except Exception as error:
                raise AssertionError(f"{crash_point.directory}, before {crash_point.change}: {error!r}") from error
            shutil.rmtree(crash_point.directory)
        return len(disk.crash_points)

    def run_once(self, options: MockOptions) -> None:
        """Start a mock, change every controller, take a snapshot, and recover from a failed commit."""
        with running(**options) as controller, ThreadPoolExecutor(len(CHANGED_IDS)) as pool:
            verify_and_settle(read_ports(controller), self.expected)
            changes = [pool.submit(self._change, controller.port, controller_id) for controller_id in CHANGED_IDS]
            for change in changes:
                change.result()
            controller.snapshot()
            controller.fail_commits()
            self._change(controller.port, self.rng.choice(CHANGED_IDS))

    def _change(self, mock_port: int, controller_id: int) -> None:
        """Change a controller, and retry until a change is acknowledged."""
        expected = {controller_id: self.expected[controller_id]}
        with Client(mock_port) as client:
            while make_random_change(client, expected, self.rng) != ErrorCode.NONE:
                pass

    def _check(self, crash_point: CrashPoint) -> None:
        """Restart the mock from a crash point, and check that no acknowledged change is lost.

        A mock that was copying a directory needs ``from_`` again if the copy is unfinished, and must be started without
        it if the copy is complete. In both cases it must reject the other choice.
        """
        directory = crash_point.directory / "data"
        options: MockOptions = {**self.options, "data_dir": directory}
        if (directory / UNFINISHED_COPY).exists():
            _check_unfinished_copy_is_rejected(directory)
        elif "from_" in options and (directory / "meta.properties").exists():
            _check_second_copy_is_rejected(options)
            del options["from_"]
        with running(**options) as controller:
            verify_and_settle(read_ports(controller), crash_point.expected)


def _check_unfinished_copy_is_rejected(directory: Path) -> None:
    before = fingerprint_files(directory)
    with pytest.raises(DirectoryError, match="holds an unfinished copy"), running(data_dir=directory):
        pass
    assert fingerprint_files(directory) == before


def _check_second_copy_is_rejected(options: MockOptions) -> None:
    with pytest.raises(DirectoryError, match="holds a log; omit"), running(**options):
        pass


def read_ports(controller: MockController) -> dict[int, int]:
    """Return the port of each registered controller."""
    return {node_id: record.end_points[0].port for node_id, record in controller.registrations.items()}


def check_every_crash_point(
    directory: Path, seed: int, make_disk: Callable[[Path, dict[int, ExpectedPort]], RecordingDisk]
) -> int:
    """Run the workload on a new directory and then on a copy of it. Returns the number of crash points."""
    workload = Workload.new(random.Random(seed))
    first_disk = make_disk(directory / "first", workload.expected)
    count = workload.run_and_check(first_disk, starts=2)

    workload = workload.for_copy(first_disk.root / "data")
    copy_disk = make_disk(directory / "copy", workload.expected)
    return count + workload.run_and_check(copy_disk, starts=1)
