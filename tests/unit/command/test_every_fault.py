"""P3: ``mock-controller every-fault`` as a process: what it prints and writes, and how it ends."""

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

from tests.unit.command.every_fault_runs import EVERY_FAULT, PROGRAM, RETIRE, TOOL, run

ONCE = """
import sys
from kafkaproto.client import ClientConfig
from kafkaproto.client.blocking import AdminClient
with AdminClient(bootstrap_controllers=sys.argv[1], config=ClientConfig(retries=0)) as admin:
    admin.unregister_controller(9990)
"""


@pytest.fixture
def hasty(tmp_path: Path) -> tuple[str, ...]:
    """The command of a client that never tries again."""
    (tmp_path / "hasty.py").write_text(ONCE)
    return sys.executable, str(tmp_path / "hasty.py"), "{bootstrap_controller}"


def test_a_tool_that_does_right() -> None:
    done = run("--register", "9990=4.0", "--", *RETIRE)
    assert done.returncode == 0, done.stdout
    assert done.stderr == "", done.stdout
    heads, *rows = done.stdout.splitlines()
    assert heads.split() == ["request", "elect", "kill", "drop=before", "drop=after", "error=NOT_CONTROLLER"]
    assert rows[2].split() == ["UnregisterController#1", *["ok"] * 5]
    assert "13 cases in " in rows[-1]
    assert rows[-1].endswith(" s: none wrong")


def test_one_that_does_wrong(tmp_path: Path, hasty: tuple[str, ...]) -> None:
    xml = tmp_path / "faults.xml"
    page = tmp_path / "faults.html"
    options = ["--register", "9990=4.0", "--faults", "drop=after", "--junit-xml", str(xml), "--html", str(page)]
    done = run("--format", "json", *options, "--", *hasty)
    assert done.returncode == 1
    assert done.stderr == ""
    found = json.loads(done.stdout)
    assert found["undisturbed"] == {"exit": 0, "requests": ["ApiVersions", "DescribeCluster", "UnregisterController"]}
    assert found["wrong"] == 2
    assert found["cases"][2] == {
        "fault": "drop=after", "api": "UnregisterController", "nth": 1, "outcome": "false-failure", "right": False,
        "exit": 1, "rerun": "done", "tries": 3, "wrong": 3,
    }  # fmt: skip
    suite = ElementTree.parse(xml).getroot()
    assert suite.get("tests") == "3"
    assert suite.get("failures") == "2"
    text = page.read_text("utf-8")
    assert [text.count(f'badge {severity}" href') for severity in ("passed", "minor", "major")] == [1, 1, 1]
    assert "9990" in text


def test_each_wrong_case_has_the_command_that_repeats_it(hasty: tuple[str, ...]) -> None:
    done = run("--register=9990=4.0", "--faults=drop=after@UnregisterController", "--", *hasty)
    assert done.returncode == 1
    line = next(one.strip() for one in done.stdout.splitlines() if "drop=after@UnregisterController#1'" in one)
    path = f"{PROGRAM.parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "PATH": path}
    again = subprocess.run(line, shell=True, capture_output=True, text=True, check=False, env=environment)
    assert again.returncode == 1
    assert "\n1 case in " in again.stdout


def test_a_broker_s_listener_and_a_login() -> None:
    words = (str(PROGRAM.with_name("kafka-configs")), "--alter", "--entity-type", "brokers", "--entity-default",
             "--add-config", "log.cleaner.threads=2", "--bootstrap-server", "{bootstrap_server}",
             "--command-config", "{client_properties}")  # fmt: skip
    options = ("--tls", "auto", "--sasl-user", "alice=wonderland", "--faults", "elect@IncrementalAlterConfigs")
    done = run(*options, "--", *words)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize(
    ("words", "text"),
    [
        (["--register", "9990=4.0"], "after two dashes"),
        (["--", TOOL, "cluster-id", "--bootstrap-controller", "127.0.0.1:9093"], "{bootstrap_controller}"),
        (["--", "no-such-program", "{bootstrap_controller}"], "no-such-program: No such file"),
        (["--", TOOL, "cluster-id", "{bootstrap_controller}"], "without any fault it exits with 1"),
        (["--", TOOL, "{bootstrap_controller}", "{client_properties}"], "--tls auto"),
        (["--", TOOL, "{bootstrap_controller}", "{directory:9}"], "{directory:9}: the voters are 3000, 3001, 3002"),
        (["--faults", "elekt", "--", *RETIRE], "did you mean elect"),
        (["--data-dir", "x", "--", *RETIRE], "--data-dir"),
    ],
)
def test_what_can_t_be_tried_ends_with_2(words: list[str], text: str) -> None:
    done = run(*words)
    assert done.returncode == 2
    assert done.stdout == ""
    assert text in done.stderr
    assert "Traceback" not in done.stderr


def test_a_signal_ends_the_commands_too() -> None:
    with socket.create_server(("127.0.0.1", 0)) as here:
        here.settimeout(60)
        connects = f"import socket, time; here = socket.create_connection({here.getsockname()!r}); time.sleep(600)"
        command = ("sh", "-c", f'{sys.executable} -c "{connects}"; true', "{bootstrap_controller}")
        with subprocess.Popen([*EVERY_FAULT, "--", *command], stderr=subprocess.PIPE) as process:
            connection, _ = here.accept()
            process.send_signal(signal.SIGTERM)
            assert process.wait(30) == 128 + signal.SIGTERM
            with connection:
                connection.settimeout(30)
                assert connection.recv(1) == b""
