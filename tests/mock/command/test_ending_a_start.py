"""Tests that SIGTERM and ``--end-with-stdin`` end ``mock-controller`` in each phase of its start."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.mocks.controller_process import COMMAND, TIMEOUT_S

STUCK_START = """
import sys, threading, trio
from mockcontroller.command import main, stdin_watch
from mockcontroller.node import stored_log
from mockcontroller.storage.disk_committer import DiskCommitter

def load_forever(*_, **__):
    print("stuck", flush=True)
    threading.Event().wait()

async def commit_forever(*_):
    print("stuck", flush=True)
    await trio.sleep_forever()

if sys.argv[1] == "load":
    stored_log.load_store = load_forever
else:
    DiskCommitter.commit = commit_forever
stdin_watch.START_GRACE_S = 0
sys.exit(main.main(sys.argv[2:]))
"""
"""Runs the command with a start that gets stuck in the phase of its first argument."""

CONTROL_PORT = ["--control", "127.0.0.1:0"]


@pytest.mark.extended
@pytest.mark.parametrize("closes_stdin", [False, True], ids=["SIGTERM", "stdin"])
@pytest.mark.parametrize(("phase", "options"), [("load", []), ("commit", []), ("commit", CONTROL_PORT)])
def test_stuck_start_ends_with_0(tmp_path: Path, phase: str, options: list[str], closes_stdin: bool) -> None:
    arguments = [phase, "--listen=127.0.0.1:0", f"--data-dir={tmp_path}", "--end-with-stdin", *options]
    command = [sys.executable, "-c", STUCK_START, *arguments]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdin is not None
        assert process.stdout is not None
        try:
            assert process.stdout.readline() == "stuck\n"
            if closes_stdin:
                process.stdin.close()
            else:
                process.terminate()
            assert process.wait(TIMEOUT_S) == 0
        finally:
            process.kill()


@pytest.mark.parametrize("options", [[], CONTROL_PORT])
def test_mock_with_empty_stdin_starts_and_then_stops(options: list[str]) -> None:
    command = [*COMMAND, "--listen=127.0.0.1:0", "--end-with-stdin", *options]
    result = subprocess.run(command, input="", capture_output=True, text=True, timeout=TIMEOUT_S, check=True)
    assert '"event": "ready"' in result.stdout
