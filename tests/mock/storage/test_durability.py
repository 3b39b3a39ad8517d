"""Tests that a mock acknowledges only the writes that are on its disk (S2, U1).

The writes are registrations of controllers. If a commit fails, the leader resigns and responds with NOT_CONTROLLER.
Ids such as S2 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import errno
import logging
import os
import time
from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.support.kraft.metadata_directories import PARTITION
from tests.support.mocks.blocking_client import Client

MOCK_ID = 3000
"""The node id of a mock in a new directory."""


def register_when_active(client: Client, controller_id: int) -> int:
    """Retry a registration while it fails with NOT_CONTROLLER, and return its error code."""
    deadline = time.monotonic() + 30
    while (code := client.register(controller_id, port=7)) == ErrorCode.NOT_CONTROLLER:
        assert time.monotonic() < deadline
    return code


def test_u1_response_is_sent_only_after_its_record_is_synced(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    synced_sizes: list[int] = []
    real_fsync = os.fsync

    def sync(handle: int) -> None:
        real_fsync(handle)
        synced_sizes.append(os.fstat(handle).st_size)

    monkeypatch.setattr(os, "fsync", sync)
    with running(data_dir=tmp_path) as mock, Client(mock.port) as client:
        for index in range(20):
            assert client.register(100 + index, port=1) == ErrorCode.NONE
            assert (tmp_path / PARTITION / "00000000000000000000.log").stat().st_size in synced_sizes
            assert 100 + index in load(MetadataDirectory.of(tmp_path)).image.registrations


def test_node_recovers_from_a_temporary_disk_failure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """Failed writes leave no trace, acknowledged ones survive, and the failure is logged once without a traceback."""
    is_disk_full = False
    real_write = os.write

    def write(handle: int, data: memoryview) -> int:
        if is_disk_full:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return real_write(handle, data)

    monkeypatch.setattr(os, "write", write)
    with caplog.at_level(logging.INFO), running(data_dir=tmp_path) as mock, Client(mock.port) as client:
        assert client.register(1, port=7) == ErrorCode.NONE

        is_disk_full = True
        assert client.register(2, port=7) == ErrorCode.NOT_CONTROLLER
        assert client.register(3, port=7) == ErrorCode.NOT_CONTROLLER
        assert 1 in client.list_controller_ports()

        is_disk_full = False
        assert register_when_active(client, controller_id=4) == ErrorCode.NONE
        assert set(client.list_controller_ports()) == {MOCK_ID, 1, 4}

    errors = [record for record in caplog.records if record.levelno >= logging.ERROR]
    (message,) = [record.getMessage() for record in errors]
    reason = "so nothing is committed until it can: No space left on device"
    assert message == f"the log in {tmp_path / PARTITION} can't be written, {reason}"
    assert not any(record.exc_info for record in caplog.records)
    assert f"the log in {tmp_path / PARTITION} can be written again" in caplog.text

    with running(data_dir=tmp_path) as restarted:
        assert set(restarted.registrations) == {MOCK_ID, 1, 4}


def test_injected_commit_failure_leaves_nothing_on_the_disk(tmp_path: Path) -> None:
    with running(data_dir=tmp_path) as mock, Client(mock.port) as client:
        mock.fail_commits()
        assert client.register(1, port=7) == ErrorCode.NOT_CONTROLLER
        # Writes fail until the new epoch is on the disk too.
        assert register_when_active(client, controller_id=2) == ErrorCode.NONE
    with running(data_dir=tmp_path) as restarted:
        assert set(restarted.registrations) == {MOCK_ID, 2}
