"""Tests that the ``mock-broker`` process prints no config value when it rejects its properties.

A canary stands in for the values. The broker exits before it connects to a controller.

Covers C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

CANARY = "canary-7e55"
SECRET = "ssl.key.password"
LISTENER_SECRET = "listener.name.x.ssl.key.password"
UNKNOWN = "my.own"
TIMEOUT_S = 30.0


@pytest.mark.extended
def test_mock_broker_reports_an_invalid_config_without_any_value(tmp_path: Path) -> None:
    path = tmp_path / "server.properties"
    text = f"node.id=5\n{SECRET}={CANARY}\n{LISTENER_SECRET}={CANARY}\n{UNKNOWN}={CANARY}\n"
    path.write_text(f"{text}num.io.threads={CANARY}\n")
    arguments = [sys.executable, "-m", "mockcontroller.mock_broker", "-C", "127.0.0.1:1", "--config", str(path)]
    for overrides in ([], ["--override", f"{SECRET}={CANARY}"], ["--override", f"log.segment.bytes={CANARY}"]):
        process = subprocess.run(
            [*arguments, *overrides], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
        )
        assert process.returncode == 2
        assert CANARY not in process.stdout + process.stderr
        assert "must be a whole number" in process.stderr
