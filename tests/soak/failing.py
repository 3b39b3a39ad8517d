"""``python -m tests.soak.failing [--rounds N] [--seed N]``: runs a mock on a failing or full disk.

Any file change may fail, and a write may be partial. The mock must keep responding. After a restart or a kill it must
have every acknowledged change, and nothing that was not requested.
"""

from __future__ import annotations

import copy
import errno
import os
import random
import sys
from pathlib import Path
from typing import Any

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import MockController, MockOptions, running
from tests.soak.disk import Disk
from tests.soak.kill import ExpectedPort, make_random_change, verify_and_settle
from tests.soak.lives import read_ports
from tests.soak.rounds import run_rounds
from tests.unit.storage.client import Client

STEPS = 60
OPTIONS = MockOptions(metadata_log_segment_bytes=1500, metadata_max_retention_bytes=3000)
ERRNOS = (errno.ENOSPC, errno.EIO, errno.EDQUOT, errno.EROFS)


class FailingDisk(Disk):
    """Fails each change with the probability ``failure_rate``."""

    def __init__(self, root: Path, rng: random.Random) -> None:
        super().__init__(root)
        self.failure_rate = 0.0
        self.failures = 0
        self._rng = rng

    def before(self, name: str, path: Path, *args: Any) -> None:
        if self._rng.random() >= self.failure_rate:
            return
        if name == "write":
            descriptor, data = args
            partial_size = self._rng.randrange(len(data))
            self.real["write"](descriptor, bytes(data)[:partial_size])
        self.failures += 1
        code = self._rng.choice(ERRNOS)
        raise OSError(code, os.strerror(code), str(path))


def _try_snapshot(mock: MockController, disk: FailingDisk) -> None:
    try:
        mock.snapshot()
    except OSError:
        assert disk.failure_rate > 0, "a snapshot failed on a healthy disk"


def run_disk_failures(directory: Path, seed: int) -> int:
    """Write to a disk that fails intermittently and then permanently. Returns the number of injected failures."""
    rng = random.Random(seed)
    expected = {controller_id: ExpectedPort() for controller_id in range(100, 106)}
    disk = FailingDisk(directory / "disk", rng)
    disk.root.mkdir()
    copies: list[tuple[Path, dict[int, ExpectedPort]]] = []
    options: MockOptions = {**OPTIONS, "data_dir": disk.root / "data"}
    with disk.intercepting(), running(**options) as mock, Client(mock.port) as client:
        for step in range(STEPS):
            disk.failure_rate = 1.0 if step == STEPS - 1 else rng.choice([0.0, 0.0, 0.2, 0.7])
            code = make_random_change(client, expected, rng)
            assert code in {ErrorCode.NONE, ErrorCode.NOT_CONTROLLER}
            # Check a copy: a rejected change may be on the disk, and only a restart settles that.
            verify_and_settle(client.list_controller_ports(), copy.deepcopy(expected))
            if rng.random() < 0.2:
                _try_snapshot(mock, disk)
            disk.copy(directory / f"killed-{step}")
            copies.append((directory / f"killed-{step}", copy.deepcopy(expected)))
            # On a healthy disk the mock must accept writes again.
            while code != ErrorCode.NONE and disk.failure_rate == 0:
                code = make_random_change(client, expected, rng)

    for root, expected_ports in [*copies, (disk.root, expected)]:
        with running(data_dir=root / "data") as mock:
            verify_and_settle(read_ports(mock), expected_ports)
    return disk.failures


if __name__ == "__main__":
    sys.exit(run_rounds(run_disk_failures, name="disk-test", doc=__doc__, counted="failures"))
