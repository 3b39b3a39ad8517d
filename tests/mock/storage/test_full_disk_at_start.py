"""Tests that a start fails with one clear error if its log cannot be written, and can be repeated later."""

from __future__ import annotations

import errno
import os
import subprocess
from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.errors import DirectoryError
from mockcontroller import running
from mockcontroller.storage.segments import Segments
from tests.support.kraft.metadata_directories import PARTITION
from tests.support.mocks.control_port import control_port_with_token
from tests.support.mocks.controller_process import COMMAND, TIMEOUT_S

NO_SPACE = os.strerror(errno.ENOSPC)


def fill_disk(monkeypatch: pytest.MonkeyPatch, *, after_flushes: int = 0) -> None:
    """Let that many flushes of any log succeed, and all later ones fail."""
    successes = iter(range(after_flushes))
    real_append = Segments.append

    def append(segments: Segments, batches: list[tuple[int, bytes]]) -> None:
        if next(successes, None) is None:
            raise OSError(errno.ENOSPC, NO_SPACE)
        real_append(segments, batches)

    monkeypatch.setattr(Segments, "append", append)


@pytest.mark.parametrize("is_new", [True, False])
@pytest.mark.parametrize("after_flushes", range(3))
def test_failed_write_fails_the_start_and_loses_nothing(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, is_new: bool, after_flushes: int
) -> None:
    options = {"data_dir": tmp_path, "broker_listen": "127.0.0.1:0", "register": ["9990=4.0"]}
    if not is_new:
        with running(**options):
            pass
    with pytest.MonkeyPatch.context() as monkeypatch:
        fill_disk(monkeypatch, after_flushes=after_flushes)
        with pytest.raises(DirectoryError) as raised, running(**options):
            pass
    assert str(raised.value) == f"{tmp_path / PARTITION}: can't be written: {NO_SPACE}"
    assert "ERROR" not in caplog.text

    with running(**options) as mock:
        assert set(mock.registrations) == {3000, 9990}


def test_control_port_reports_a_conflict_and_keeps_serving(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with control_port_with_token() as port:
        fill_disk(monkeypatch)
        status, body = port.request("POST", "/clusters", {"data_dir": str(tmp_path)})
        assert status == 409
        assert NO_SPACE in str(body)

        monkeypatch.undo()
        port.start_cluster(data_dir=str(tmp_path))


@pytest.mark.extended
@pytest.mark.parametrize("options", [[], ["--control", "127.0.0.1:0"]], ids=["plain", "control port"])
def test_command_exits_with_1(tmp_path: Path, options: list[str]) -> None:
    """A limit of one block for each file admits the small state files, but not the records of the topic."""
    command = [*COMMAND, "--listen=127.0.0.1:0", f"--data-dir={tmp_path}", "--topic=t:100", "--log-level=warning"]
    result = subprocess.run(
        ["sh", "-c", 'ulimit -f 1; exec "$@"', "sh", *command, *options],
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
        env=os.environ | {"PYTHONDONTWRITEBYTECODE": "1"},
    )
    assert (result.returncode, result.stdout) == (1, "")
    assert result.stderr == f"mock-controller: {tmp_path / PARTITION}: can't be written: File too large\n"
