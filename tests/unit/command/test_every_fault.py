"""Tests the output, reports and exit codes of ``mock-controller every-fault`` as a process (P3)."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from tests.unit.command.every_fault_runs import (
    EVERY_FAULT,
    KAFKA_CLUSTER,
    MOCK_CONTROLLER,
    UNREGISTER_COMMAND,
    run_every_fault,
)

CLIENT_WITHOUT_RETRIES = """
import sys
from kafkaproto.client import ClientConfig
from kafkaproto.client.blocking import AdminClient
with AdminClient(bootstrap_controllers=sys.argv[1], config=ClientConfig(retries=0)) as admin:
    admin.unregister_controller(9990)
"""


@pytest.fixture
def client_without_retries(tmp_path: Path) -> tuple[str, ...]:
    """The command of a client that never tries again."""
    (tmp_path / "client.py").write_text(CLIENT_WITHOUT_RETRIES)
    return sys.executable, str(tmp_path / "client.py"), "{bootstrap_controller}"


def test_correct_tool_passes_every_case() -> None:
    result = run_every_fault("--register", "9990=4.0", "--", *UNREGISTER_COMMAND)
    assert result.returncode == 0, result.stdout
    assert result.stderr == "", result.stdout
    header, *rows = result.stdout.splitlines()
    assert header.split() == ["request", "elect", "kill", "drop=before", "drop=after", "error=NOT_CONTROLLER"]
    assert rows[2].split() == ["UnregisterController#1", *["ok"] * 5]
    assert "13 cases in " in rows[-1]
    assert rows[-1].endswith(" s: none wrong")


def test_client_without_retries_fails_in_every_report_format(
    tmp_path: Path, client_without_retries: tuple[str, ...]
) -> None:
    xml = tmp_path / "faults.xml"
    page = tmp_path / "faults.html"
    options = ["--register", "9990=4.0", "--faults", "drop=after", "--junit-xml", str(xml), "--html", str(page)]
    result = run_every_fault("--format", "json", *options, "--", *client_without_retries)
    assert result.returncode == 1
    assert result.stderr == ""

    report = json.loads(result.stdout)
    assert report["undisturbed"] == {"exit": 0, "requests": ["ApiVersions", "DescribeCluster", "UnregisterController"]}
    assert report["wrong"] == 2
    assert report["cases"][2] == {
        "fault": "drop=after",
        "api": "UnregisterController",
        "nth": 1,
        "outcome": "false-failure",
        "right": False,
        "exit": 1,
        "rerun": "done",
        "tries": 3,
        "wrong": 3,
    }

    suite = ElementTree.parse(xml).getroot()
    assert suite.get("tests") == "3"
    assert suite.get("failures") == "2"

    text = page.read_text("utf-8")
    for severity in ("passed", "minor", "major"):
        assert text.count(f'badge {severity}" href') == 1
    assert "9990" in text


def test_failed_case_prints_a_command_that_reproduces_it(client_without_retries: tuple[str, ...]) -> None:
    result = run_every_fault(
        "--register=9990=4.0", "--faults=drop=after@UnregisterController", "--", *client_without_retries
    )
    assert result.returncode == 1
    line = next(line.strip() for line in result.stdout.splitlines() if "drop=after@UnregisterController#1'" in line)
    path = f"{MOCK_CONTROLLER.parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "PATH": path}
    rerun = subprocess.run(line, shell=True, capture_output=True, text=True, check=False, env=environment)
    assert rerun.returncode == 1
    assert "\n1 case in " in rerun.stdout


def test_command_can_use_a_broker_listener_with_authentication() -> None:
    arguments = (
        str(MOCK_CONTROLLER.with_name("kafka-configs")),
        "--alter",
        "--entity-type",
        "brokers",
        "--entity-default",
        "--add-config",
        "log.cleaner.threads=2",
        "--bootstrap-server",
        "{bootstrap_server}",
        "--command-config",
        "{client_properties}",
    )
    options = ("--tls", "auto", "--sasl-user", "alice=wonderland", "--faults", "elect@IncrementalAlterConfigs")
    result = run_every_fault(*options, "--", *arguments)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--register", "9990=4.0"], "after two dashes"),
        (["--", KAFKA_CLUSTER, "cluster-id", "--bootstrap-controller", "127.0.0.1:9093"], "{bootstrap_controller}"),
        (["--", "no-such-program", "{bootstrap_controller}"], "no-such-program: No such file"),
        (["--", KAFKA_CLUSTER, "cluster-id", "{bootstrap_controller}"], "without any fault it exits with 1"),
        (["--", KAFKA_CLUSTER, "{bootstrap_controller}", "{client_properties}"], "--tls auto"),
        (
            ["--", KAFKA_CLUSTER, "{bootstrap_controller}", "{directory:9}"],
            "{directory:9}: the voters are 3000, 3001, 3002",
        ),
        (["--faults", "elekt", "--", *UNREGISTER_COMMAND], "did you mean elect"),
        (["--data-dir", "x", "--", *UNREGISTER_COMMAND], "--data-dir"),
    ],
)
def test_invalid_usage_exits_with_2(arguments: list[str], message: str) -> None:
    result = run_every_fault(*arguments)
    assert result.returncode == 2
    assert result.stdout == ""
    assert message in result.stderr
    assert "Traceback" not in result.stderr


def test_sigterm_also_ends_the_running_commands() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60)
        script = f"import socket, time; client = socket.create_connection({server.getsockname()!r}); time.sleep(600)"
        command = ("sh", "-c", f'{sys.executable} -c "{script}"; true', "{bootstrap_controller}")
        with subprocess.Popen([*EVERY_FAULT, "--", *command], stderr=subprocess.PIPE) as process:
            connection, _ = server.accept()
            process.send_signal(signal.SIGTERM)
            assert process.wait(30) == 128 + signal.SIGTERM
            with connection:
                connection.settimeout(30)
                assert connection.recv(1) == b""
