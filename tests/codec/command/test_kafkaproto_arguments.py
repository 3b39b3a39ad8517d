"""How ``kafkaproto`` handles its arguments: errors, help, and forwarding to ``dump-log``.

NAME is UnregisterControllerRequest. It has only version 0 and one int32 field, and its API key is 94.
"""

from __future__ import annotations

import io
import sys
from unittest.mock import Mock

import pytest

from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.codec.command_runs import NAME, Capture, run_failing
from tests.support.releases import get_versions

# The exit codes of the command.
FAILURE = 1
USAGE_ERROR = 2

BODY = "0000270600"
"""Version 0 of the request: the controller id 9990, and no tagged fields."""
COMMAND = [sys.executable, "-m", "kafkaproto.tools.inspect.kafkaproto_command"]


class Stdin(io.TextIOWrapper):
    """A stdin that holds these bytes."""

    def __init__(self, data: bytes) -> None:
        super().__init__(io.BytesIO(data))


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (["decode", NAME, "0", "0000"], f"{NAME}.controller_id at offset 0: int32 of 4 bytes, but only 2 are left"),
        (["decode", NAME, "0", f"{BODY}ff"], f"{NAME} at offset 5: 1 bytes left over"),
        (["decode", "--request-frame", "00000002 005e"], "header.request_api_key at offset 4: too short"),
        (["explain", NAME, "0", "00 0x"], "DATA: 'x' is not a hexadecimal digit (after 3 digits)"),
        (["explain", NAME, "0", "000"], "DATA: 3 hexadecimal digits, and two make a byte"),
        (["explain", NAME, "0", "--base64", "A?"], "DATA: not base64"),
        (["explain", NAME, "0", "--file", "/nowhere/at all"], "/nowhere/at all: No such file"),
        (["encode", NAME, "0", "{"], "JSON: invalid JSON: "),
        (["encode", NAME, "0", "{}"], f"{NAME}.controllerId: missing, and version 0 always has it"),
        (["encode", NAME, "0", '{"controllerId": "x"}'], f"{NAME}.controllerId: a string, expected an integer"),
        (["encode", NAME, "0", f'{{"controllerId": {2**31}}}'], f"{NAME}.controllerId: an integer outside int32"),
    ],
)
def test_invalid_input_prints_one_line_and_exits_with_1(capsys: Capture, arguments: list[str], text: str) -> None:
    assert text in run_failing(capsys, FAILURE, *arguments)


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        ([], "COMMAND"),
        (["explode"], "'explode'"),
        (["decode"], "NAME and VERSION are missing"),
        (["explain", NAME], "only one argument is given"),
        (["explain", NAME, "x"], "VERSION 'x' is not a number"),
        (["explain", NAME, "7"], f"VERSION: {NAME} has the versions {get_versions(NAME)}, not 7"),
        (["explain", "UnregisterControlerRequest", "0"], f"{NAME} is meant?"),
        (["explain", NAME, "0", "--file", "x", "--hex", "00"], "both --file and DATA are given"),
        (["explain", NAME, "0", "00", "--raw"], "--raw requires --file or stdin"),
        (["explain", NAME, "0", "00", "--hex", "--base64"], "--base64"),
        (["explain", NAME, "0", "00", "--colour"], "unrecognized arguments: --colour"),
        (["explain", "--response-frame", "94"], "--response-frame"),
        (["explain", "--response-frame", "999", "0", "00"], "no response with API key 999"),
        (["explain", "--response-frame", "94", "3", "00"], f"has the versions {get_versions(NAME)}, not 3"),
        (["explain", "--response-frame", "Nothing", "3", "00"], "no message NothingResponse"),
        (["encode", NAME, "0", "{}", "--client-id", "x"], "go with --frame"),
        (["encode", "RequestHeader", "1", "{}", "--frame"], "neither a request nor a response"),
        (["encode", "UnregisterControllerResponse", "0", "{}", "--frame", "--client-id", "x"], "--client-id"),
        (["schemas"], "list | show | diff"),
        (["schemas", "show", NAME, "9"], f"has the versions {get_versions(NAME)}, not 9"),
        (["schemas", "list", "more"], "unrecognized arguments: 1 argument"),
        (["decode", "0402ff", "0"], "NAME: an argument of 6 characters names no message"),
        (["explain", NAME, "0402ff0402"], "VERSION (an argument of 10 characters) is not a number"),
        (["--overlay", "x", "dump-log", "a"], "dump-log takes one --schemas"),
    ],
)
def test_usage_error_prints_one_line_and_exits_with_2(capsys: Capture, arguments: list[str], text: str) -> None:
    assert text in run_failing(capsys, USAGE_ERROR, *arguments)


def test_missing_data_on_a_terminal_is_a_usage_error(capsys: Capture, monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = Stdin(b"")
    monkeypatch.setattr(terminal, "isatty", lambda: True, raising=False)
    monkeypatch.setattr(sys, "stdin", terminal)
    assert "no DATA is given" in run_failing(capsys, USAGE_ERROR, "decode", NAME, "0")


def test_error_escapes_control_characters_of_the_input(capsys: Capture) -> None:
    assert "\x1b" not in run_failing(capsys, FAILURE, "explain", "a\nb\x1b[2J", "0", "00")


@pytest.mark.parametrize(
    "arguments", [[], ["explain"], ["decode"], ["encode"], ["schemas"], ["schemas", "diff"], ["dump-log"]]
)
def test_help_shows_usage(capsys: Capture, arguments: list[str]) -> None:
    with pytest.raises(SystemExit) as caught:
        main([*arguments, "--help"])
    assert caught.value.code == 0
    output = capsys.readouterr().out
    assert "usage: kafkaproto" in output


@pytest.mark.parametrize("command", ["explain", "decode", "encode", "schemas"])
def test_help_of_a_command_shows_examples(capsys: Capture, command: str) -> None:
    with pytest.raises(SystemExit):
        main([command, "--help"])
    assert f"\n  kafkaproto {command} " in capsys.readouterr().out


@pytest.mark.parametrize(
    ("command", "forwarded"),
    [
        pytest.param(
            "--schemas x.jar dump-log --format json a.log --max-bytes 5",
            "--schemas x.jar --format json a.log --max-bytes 5",
            id="option before the command",
        ),
        pytest.param("dump-log a.log --schemas y", "a.log --schemas y", id="option after the command"),
    ],
)
def test_dump_log_receives_the_arguments_and_decides_the_exit_code(monkeypatch, command, forwarded):
    dump_log = Mock(return_value=5)
    monkeypatch.setattr("kafkaproto.tools.inspect.dump_log.main", dump_log)
    assert main(command.split()) == dump_log.return_value
    dump_log.assert_called_once_with(forwarded.split())
