"""Runs a mock on a failing or full disk.

A client registers and unregisters controllers, and each registration is identified by its port. Any file change may
fail, and a write may be partial. The mock must keep responding. After a restart or a kill it must have every
acknowledged change, and nothing that was not requested.
"""

from __future__ import annotations

import errno
import os
import random
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import MockController, MockOptions, running
from tests.mock.soak.crash_workload import read_ports
from tests.mock.soak.disk import Disk
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.expected_ports import ExpectedPort, copy_expected, make_random_change, verify_ports

STEPS = 60
CONTROLLER_IDS = range(100, 106)
INTERMITTENT_FAILURE_RATES = (0.0, 0.0, 0.2, 0.7)
"""Drawn for each step, so the disk is healthy in half of them."""
SNAPSHOT_PROBABILITY = 0.2
SMALL_LOG = MockOptions(metadata_log_segment_bytes=1500, metadata_max_retention_bytes=3000)
"""Small enough that segments are rolled and deleted within one run."""
ERRNOS = (errno.ENOSPC, errno.EIO, errno.EDQUOT, errno.EROFS)


class FailingDisk(Disk):
    """Fails each change with the probability ``failure_rate``."""

    def __init__(self, root: Path, rng: random.Random) -> None:
        super().__init__(root)
        self.failure_rate = 0.0
        self.failures = 0
        self._rng = rng

    def before(self, call_name: str, path: Path, *args: Any) -> None:
        if self._rng.random() >= self.failure_rate:
            return
        if call_name == "write":
            descriptor, data = args
            partial_size = self._rng.randrange(len(data))
            self.unpatched["write"](descriptor, bytes(data)[:partial_size])
        self.failures += 1
        code = self._rng.choice(ERRNOS)
        raise OSError(code, os.strerror(code), str(path))


def _try_snapshot(mock: MockController, disk: FailingDisk) -> None:
    try:
        mock.snapshot()
    except OSError:
        assert disk.failure_rate > 0, "a snapshot failed on a healthy disk"


def _draw_failure_rates(rng: random.Random) -> Iterator[float]:
    """Yield the rate for each step. The disk fails completely in the last one, and thus during the shutdown."""
    for _ in range(STEPS - 1):
        yield rng.choice(INTERMITTENT_FAILURE_RATES)
    yield 1.0


def _change_and_verify(client: Client, expected: dict[int, ExpectedPort], rng: random.Random) -> int:
    """Request a change, check the registrations that the mock then reports, and return the change's error code."""
    error_code = make_random_change(client, expected, rng)
    # A failed commit ends the leader's epoch, so its request gets NOT_CONTROLLER.
    assert error_code in {ErrorCode.NONE, ErrorCode.NOT_CONTROLLER}
    # A rejected change remains possible: it may be on the disk, and appear after a restart.
    verify_ports(client.list_controller_ports(), expected)
    return error_code


def _restart_and_verify(root: Path, expected: dict[int, ExpectedPort]) -> None:
    with running(data_dir=root / "data") as mock:
        verify_ports(read_ports(mock), expected)


def run_disk_failures(directory: Path, seed: int) -> int:
    """Write to a failing disk, and restart from its state after each step. Returns the number of injected failures."""
    rng = random.Random(seed)
    expected = {controller_id: ExpectedPort() for controller_id in CONTROLLER_IDS}
    disk = FailingDisk(directory / "disk", rng)
    disk.root.mkdir()
    expected_by_copy = {}
    with disk.intercepting(), running(data_dir=disk.root / "data", **SMALL_LOG) as mock, Client(mock.port) as client:
        for step, failure_rate in enumerate(_draw_failure_rates(rng)):
            disk.failure_rate = failure_rate
            error_code = _change_and_verify(client, expected, rng)
            if rng.random() < SNAPSHOT_PROBABILITY:
                _try_snapshot(mock, disk)

            copy_root = directory / f"killed-{step}"
            disk.copy(copy_root)
            expected_by_copy[copy_root] = copy_expected(expected)

            # On a healthy disk the mock must accept writes again.
            while error_code != ErrorCode.NONE and failure_rate == 0:
                error_code = make_random_change(client, expected, rng)

    for copy_root, expected_in_copy in expected_by_copy.items():
        _restart_and_verify(copy_root, expected_in_copy)
    _restart_and_verify(disk.root, expected)
    return disk.failures
