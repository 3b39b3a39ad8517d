"""Tests the usage errors, help and version of ``mock-controller``.

Covers D18 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re

import pytest

from mockcontroller.command.main import build_parser
from tests.support.mocks.controller_process import run_mock_controller


@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param(["--nonsense"], "unrecognized arguments: --nonsense", id="unknown option"),
        pytest.param(["extra"], "unknown command", id="unknown command"),
        pytest.param(["--listen"], "--listen: expected one argument", id="missing value"),
        pytest.param(["--listen", "9093"], "--listen: '9093' has no port", id="listener without a port"),
        pytest.param(
            ["--listen", "::1:9093"],
            "--listen: '::1:9093': an IPv6 address is written in brackets",
            id="IPv6 without brackets",
        ),
        pytest.param(
            ["--listen", "127.0.0.1:99999"],
            "--listen: '127.0.0.1:99999': the port must be a number from 0 to 65535",
            id="port out of range",
        ),
        pytest.param(
            ["--listen", "0.0.0.0:9093"], "--listen: clients can't connect to 0.0.0.0:9093", id="wildcard listener"
        ),
        pytest.param(["--listen", ":9093"], "set an address with --advertise", id="listener without a host"),
        pytest.param(["--advertise", "x"], "--advertise: 'x' has no port", id="advertised without a port"),
        pytest.param(
            ["--advertise", "[::]:1"], "--advertise: clients can't connect to [::]:1", id="advertised wildcard"
        ),
        pytest.param(["--node-id", "x"], "--node-id", id="non-numeric node id"),
        pytest.param(["--node-id", "-1"], "--node-id", id="negative node id"),
        pytest.param(["--cluster-id", ""], "--cluster-id", id="empty cluster id"),
        pytest.param(["--release", "3.8"], "--release", id="unsupported release"),
        pytest.param(["--behaviour", "odd"], "--behaviour", id="unknown behaviour"),
        pytest.param(["--encoding", "G"], "--encoding", id="unknown encoding"),
        pytest.param(["--guards", "all"], "--guards", id="unknown guard"),
        pytest.param(["--guards", "none,live"], "--guards", id="none with another guard"),
        pytest.param(["--metadata-version", "99"], "--metadata-version", id="unknown level"),
        pytest.param(["--metadata-version", "4.4-IV9"], "--metadata-version", id="unknown metadata version"),
        pytest.param(["--release", "4.2", "--escalate"], "--escalate", id="escalation on an old release"),
        pytest.param(["--quorum", "odd"], "--quorum", id="unknown quorum type"),
        pytest.param(["--voters", "1,2"], "--voters", id="voters without this node"),
        pytest.param(["--voters", "3000,x"], "--voters", id="non-numeric voter"),
        pytest.param(["--static-voters", "1,1"], "--static-voters", id="duplicate voter"),
        pytest.param(["--register", "9990"], "--register", id="registration without a release"),
        pytest.param(["--register", "9990=3.6"], "--register", id="registration before Kafka 3.7"),
        pytest.param(["--register", "3000=4.0"], "--register", id="registration of this node"),
        pytest.param(
            ["--metadata-version", "14", "--register", "9990=4.0"], "--register", id="registration below level 15"
        ),
        pytest.param(["--max-frame-bytes", "0"], "the largest frame", id="zero frame limit"),
        pytest.param(["--max-frame-bytes", "x"], "--max-frame-bytes", id="non-numeric frame limit"),
        pytest.param(["--max-connections", "0"], "at least 1 connection", id="zero connection limit"),
        pytest.param(["--idle-timeout-ms", "0"], "idle timeout", id="zero idle timeout"),
        pytest.param(["--idle-timeout-ms", str(10**400)], "--idle-timeout-ms", id="huge idle timeout"),
        pytest.param(["--log-format", "xml"], "--log-format", id="unknown log format"),
        pytest.param(["--seed", "x"], "--seed", id="non-numeric seed"),
        pytest.param(["--list", "127.0.0.1:0"], "unrecognized arguments", id="abbreviated option"),
    ],
)
def test_invalid_options_print_one_line_and_exit_with_2(options: list[str], message: str) -> None:
    result = run_mock_controller(*options)
    assert result.returncode == 2
    assert result.stdout == ""
    (line,) = result.stderr.splitlines()
    assert line.startswith("mock-controller: ")
    assert message in line


def test_help_of_an_option_with_a_value_states_its_default() -> None:
    options_without_default = ("escalate", "seed", "register")
    actions = [
        action for action in build_parser()._actions if action.nargs != 0 and action.dest not in options_without_default
    ]
    for action in actions:
        assert "default: " in (action.help or ""), action.option_strings


def test_help_names_every_option_and_the_lifecycle() -> None:
    """The help states the precondition and the lifecycle of decommissioning."""
    result = run_mock_controller("--help", env={"COLUMNS": "200"})
    assert result.returncode == 0
    assert result.stderr == ""
    for action in build_parser()._actions:
        for option in action.option_strings:
            assert option in result.stdout
    text = " ".join(result.stdout.split())
    assert "active, decommissioned, unregistered" in text
    assert "stop the process first" in text
    assert "may still be listed" in text


def test_version_option_prints_the_version() -> None:
    result = run_mock_controller("--version")
    assert result.returncode == 0
    assert re.fullmatch(r"mock-controller \d+\.\d+\S*\n", result.stdout)
