"""Tests how ``mock-controller`` opens its HTTP control port.

Covers P2 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import subprocess
import urllib.request

import pytest

from tests.support.mocks.controller_process import COMMAND, TIMEOUT_S, MockProcess, run_mock_controller


@pytest.mark.extended
def test_mock_is_controlled_over_http() -> None:
    """The control port is also available without the ``serve`` command."""
    with MockProcess("--control", "127.0.0.1:0", "--register", "9990=4.0") as mock:
        with urllib.request.urlopen(f"{mock.ready['control']}/clusters/1", timeout=TIMEOUT_S) as response:
            assert json.load(response)["bootstrap_controller"] == mock.ready["bootstrap_controller"]
        assert mock.end().returncode == 0


@pytest.mark.extended
def test_serve_exits_when_stdin_is_closed() -> None:
    command = [*COMMAND, "serve", "--end-with-stdin"]
    result = subprocess.run(command, input="", capture_output=True, text=True, timeout=TIMEOUT_S, check=True)
    assert json.loads(result.stdout)["control"].startswith("http://127.0.0.1:")


def test_control_port_for_other_machines_needs_a_token() -> None:
    result = run_mock_controller("serve", "--control", "0.0.0.0:0")
    assert result.returncode == 2
    assert result.stdout == ""
    assert "--control 0.0.0.0:0: a non-loopback address requires --control-token" in result.stderr


def test_empty_token_is_rejected() -> None:
    result = run_mock_controller("serve", "--control-token", "")
    assert result.returncode == 2
    assert "--control-token must not be empty" in result.stderr
