"""Tests the output, reports and exit codes of ``every-fault`` as a process.

every-fault runs a client against the controllers 3000 to 3002. A case injects one fault at one of its requests.
Most clients here send ApiVersions and DescribeCluster, and then unregister the stale controller 9990.

Covers P3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import shlex
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

import pytest

from tests.everyfault.command.every_fault_runs import EVERY_FAULT, KAFKA_CLUSTER, UNREGISTER_COMMAND, run_every_fault

pytestmark = pytest.mark.extended


CLIENT_WITHOUT_RETRIES = """
import sys
from kafkaproto.client import ClientConfig
from kafkaproto.client.blocking import AdminClient
with AdminClient(bootstrap_controllers=sys.argv[1], config=ClientConfig(retries=0)) as admin:
    admin.unregister_controller(9990)
"""


class ReportedRun(NamedTuple):
    process: subprocess.CompletedProcess[str]
    junit_file: Path
    html_file: Path


@pytest.fixture(scope="module")
def client_without_retries(tmp_path_factory) -> tuple[str, ...]:
    """The command of a client that never retries."""
    script = tmp_path_factory.mktemp("client") / "client.py"
    script.write_text(CLIENT_WITHOUT_RETRIES)
    return sys.executable, str(script), "{bootstrap_controller}"


@pytest.fixture(scope="module")
def failed_run(tmp_path_factory, client_without_retries) -> ReportedRun:
    """A run of three cases, each of which drops one response to the client without retries.

    One case passes, one fails without a change (minor), and one fails although the change was made (major).
    """
    directory = tmp_path_factory.mktemp("reports")
    junit_file = directory / "faults.xml"
    html_file = directory / "faults.html"
    options = ["--register", "9990=4.0", "--faults", "drop=after"]
    options += ["--format", "json", "--junit-xml", str(junit_file), "--html", str(html_file)]
    return ReportedRun(run_every_fault(*options, "--", *client_without_retries), junit_file, html_file)


def test_correct_tool_passes_every_case() -> None:
    result = run_every_fault("--register", "9990=4.0", "--", *UNREGISTER_COMMAND)
    assert result.returncode == 0, result.stdout
    assert result.stderr == "", result.stdout
    header, _api_versions_row, _describe_row, unregister_row, *_, summary = result.stdout.splitlines()
    assert header.split() == ["request", "elect", "kill", "drop=before", "drop=after", "error=NOT_CONTROLLER"]
    assert unregister_row.split() == ["UnregisterController#1", "ok", "ok", "ok", "ok", "ok"]
    # Four faults apply to all four requests, and NOT_CONTROLLER only to UnregisterController.
    assert "17 cases in " in summary
    assert summary.endswith(" s: none wrong")


def test_run_with_failed_cases_exits_with_1(failed_run):
    assert failed_run.process.returncode == 1
    assert failed_run.process.stderr == ""


def test_json_report_describes_a_failure_after_the_change_was_made(failed_run):
    runs_per_failing_case = 3  # See --repeat in the command's help.
    report = json.loads(failed_run.process.stdout)
    assert report["undisturbed"] == {"exit": 0, "requests": ["ApiVersions", "DescribeCluster", "UnregisterController"]}
    assert report["wrong"] == 2
    _api_versions_case, _describe_case, unregister_case = report["cases"]
    assert unregister_case == {
        "fault": "drop=after",
        "api": "UnregisterController",
        "nth": 1,
        "outcome": "false-failure",
        "right": False,
        "exit": 1,
        "rerun": "done",
        "tries": runs_per_failing_case,
        "wrong": runs_per_failing_case,
        "reproduce": ["--faults", "drop=after@UnregisterController#1"],
    }


def test_junit_report_counts_cases_and_failures(failed_run):
    suite = ElementTree.parse(failed_run.junit_file).getroot()
    assert suite.get("tests") == "3"
    assert suite.get("failures") == "2"


def test_html_report_shows_the_severity_of_each_case(failed_run):
    text = failed_run.html_file.read_text("utf-8")
    for severity in ("passed", "minor", "major"):
        assert text.count(f'badge {severity}" href') == 1
    assert "9990" in text


def test_failed_case_prints_the_options_that_reproduce_it(client_without_retries: tuple[str, ...]) -> None:
    result = run_every_fault(
        "--register=9990=4.0", "--faults=drop=after@UnregisterController", "--", *client_without_retries
    )
    assert result.returncode == 1
    line = next(line.strip() for line in result.stdout.splitlines() if "drop=after@UnregisterController#1'" in line)
    rerun = run_every_fault("--register=9990=4.0", *shlex.split(line), "--", *client_without_retries)
    assert rerun.returncode == 1
    assert "\n1 case in " in rerun.stdout


def test_command_can_use_a_broker_listener_with_authentication() -> None:
    arguments = (
        str(EVERY_FAULT.with_name("kafka-configs")),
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
        pytest.param(["--register", "9990=4.0"], "after two dashes", id="no command"),
        pytest.param(
            ["--", KAFKA_CLUSTER, "cluster-id", "--bootstrap-controller", "127.0.0.1:9093"],
            "{bootstrap_controller}",
            id="command without a placeholder",
        ),
        pytest.param(
            ["--", "no-such-program", "{bootstrap_controller}"], "no-such-program: No such file", id="missing program"
        ),
        pytest.param(
            ["--", KAFKA_CLUSTER, "cluster-id", "{bootstrap_controller}"],
            "without any fault it exits with 1",
            id="command that fails without a fault",
        ),
        pytest.param(
            ["--", KAFKA_CLUSTER, "{bootstrap_controller}", "{client_properties}"],
            "--tls auto",
            id="client properties without TLS",
        ),
        pytest.param(
            ["--", KAFKA_CLUSTER, "{bootstrap_controller}", "{directory:9}"],
            "{directory:9}: the voters are 3000, 3001, 3002",
            id="directory of an unknown voter",
        ),
        pytest.param(["--faults", "elekt", "--", *UNREGISTER_COMMAND], "did you mean elect", id="misspelled fault"),
        pytest.param(["--data-dir", "x", "--", *UNREGISTER_COMMAND], "--data-dir", id="unsupported option"),
    ],
)
def test_invalid_usage_exits_with_2(arguments: list[str], message: str) -> None:
    result = run_every_fault(*arguments)
    assert result.returncode == 2
    assert result.stdout == ""
    assert message in result.stderr
    assert "Traceback" not in result.stderr
