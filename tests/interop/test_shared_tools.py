"""A tool gives the same result in the shared JVM as in a process of its own."""

import subprocess
from unittest.mock import Mock

import pytest

from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.releases import NEWEST


def summarize(result):
    """Leave out the frames of stack traces, which include the caller of the tool."""
    messages = [line for line in result.stderr.splitlines() if not line.startswith("\t")]
    return result.returncode, result.stdout, messages


@pytest.mark.parametrize("version", [NEWEST, "3.9.1"])
def test_success_rejection_and_usage_error_match_a_process(kafka_tools, mock_controller, monkeypatch, version):
    at_mock = ["--bootstrap-controller", mock_controller.bootstrap]
    command_lines = [
        [*at_mock, "describe"],
        [*at_mock, "upgrade", "--feature", "unknown=1"],
        [*at_mock, "--unknown"],
        [*at_mock, "describe"],
    ]
    shared_tools = kafka_tools(version)
    expected = [summarize(KafkaTools(version).features(*arguments)) for arguments in command_lines]

    monkeypatch.setattr(subprocess, "run", Mock(side_effect=AssertionError("the tool has its own process")))

    assert [summarize(shared_tools.features(*arguments)) for arguments in command_lines] == expected
    assert [exit_code for exit_code, _, _ in expected] == [0, 1, 1, 0]


def test_uncaught_exception_matches_a_process(kafka_tools, tmp_path):
    arguments = ("info", "--config", str(tmp_path / "missing.properties"))

    result = kafka_tools(NEWEST).storage(*arguments)

    assert summarize(result) == summarize(KafkaTools(NEWEST).storage(*arguments))
    assert result.stderr.startswith("Exception in thread")


@pytest.mark.parametrize("option", ["--command-config", "--config", "-c"])
def test_call_with_client_settings_gets_its_own_process(kafka_tools, monkeypatch, option):
    monkeypatch.setattr(KafkaTools, "run", Mock(return_value="result of a process"))

    assert kafka_tools(NEWEST).cluster("cluster-id", option, "client.properties") == "result of a process"


def test_tool_sees_the_directory_of_its_caller(kafka_tools, monkeypatch, tmp_path):
    tools = kafka_tools(NEWEST)
    assert tools.storage("random-uuid").returncode == 0
    (tmp_path / "00000000000000000000.log").touch()
    monkeypatch.chdir(tmp_path)

    assert tools.dump_log("--files", "00000000000000000000.log").returncode == 0
