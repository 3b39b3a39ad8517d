"""Tests the input forms, output and exit codes of ``kafkaproto decode``, ``encode`` and ``explain`` (K4)."""

from __future__ import annotations

import base64
import io
import json
import os
import pty
import subprocess
import sys
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto.messages import UnregisterControllerRequest, UnregisterControllerResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.unit.tools.inspect.command_runs import FRAME, NAME, Capture, run_failing

BODY = "0000270600"
COMMAND = [sys.executable, "-m", "kafkaproto.tools.inspect.kafkaproto_command"]
FAILURE = 1
USAGE_ERROR = 2
SIGPIPE_EXIT_CODE = 141


class Stdin(io.TextIOWrapper):
    """A stdin that holds these bytes."""

    def __init__(self, data: bytes) -> None:
        super().__init__(io.BytesIO(data))


def set_stdin(monkeypatch: pytest.MonkeyPatch, data: bytes) -> None:
    monkeypatch.setattr(sys, "stdin", Stdin(data))


def test_decode_and_encode_round_trip(capsys: Capture) -> None:
    assert main(["decode", NAME, "0", BODY, "--compact"]) == 0
    output = capsys.readouterr().out
    assert output == '{"controllerId": 9990}\n'
    assert main(["encode", NAME, "0", output]) == 0
    assert capsys.readouterr().out == f"{BODY}\n"


def test_decoded_json_is_indented(capsys: Capture) -> None:
    assert main(["decode", NAME, "0", BODY]) == 0
    assert capsys.readouterr().out == '{\n  "controllerId": 9990\n}\n'


@pytest.mark.parametrize(
    "arguments",
    [
        [f" {BODY[:4]}\n{BODY[4:]} "],
        ["00", "00", "27", "06", "00"],
        [f"0x{BODY.upper()}"],
        ["--hex", BODY],
        ["--base64", "AAAnBgA="],
        ["--base64", "AAAnBgA"],
    ],
)
def test_data_argument_may_be_hex_or_base64(capsys: Capture, arguments: list[str]) -> None:
    assert main(["decode", NAME, "0", "--compact", *arguments]) == 0
    assert capsys.readouterr().out == '{"controllerId": 9990}\n'


@pytest.mark.parametrize(
    ("arguments", "data"),
    [
        (["-"], b"0000 2706 00\n"),
        ([], b"0000270600"),
        (["--raw"], bytes.fromhex(BODY)),
        (["--raw", "-"], bytes.fromhex(BODY)),
        (["--base64", "-"], b"AAAn\nBgA=\n"),
    ],
)
def test_data_is_read_from_stdin(
    capsys: Capture, monkeypatch: pytest.MonkeyPatch, arguments: list[str], data: bytes
) -> None:
    set_stdin(monkeypatch, data)
    assert main(["decode", NAME, "0", "--compact", *arguments]) == 0
    assert capsys.readouterr().out == '{"controllerId": 9990}\n'


@pytest.mark.parametrize(
    ("arguments", "data"), [([], bytes.fromhex(BODY)), (["--hex"], b"0000270600\n"), (["--base64"], b"AAAnBgA=\n")]
)
def test_data_is_read_from_a_file(capsys: Capture, tmp_path: Path, arguments: list[str], data: bytes) -> None:
    path = tmp_path / "input"
    path.write_bytes(data)
    assert main(["decode", NAME, "0", "--compact", "--file", str(path), *arguments]) == 0
    assert capsys.readouterr().out == '{"controllerId": 9990}\n'


def test_request_frame_round_trips(capsys: Capture) -> None:
    arguments = ["encode", NAME, "0", '{"controllerId": 9990}', "--frame", "--correlation-id", "7", "--client-id", "me"]
    assert main(arguments) == 0
    assert capsys.readouterr().out == f"{FRAME}\n"
    assert main(["decode", "--request-frame", FRAME]) == 0
    assert json.loads(capsys.readouterr().out) == {
        "name": NAME,
        "version": 0,
        "headerVersion": 2,
        "header": {"requestApiKey": 94, "requestApiVersion": 0, "correlationId": 7, "clientId": "me"},
        "body": {"controllerId": 9990},
        "trailing": 0,
    }


@pytest.mark.parametrize("key", ["94", "UnregisterController", "UnregisterControllerResponse"])
def test_response_frame_is_selected_by_key_or_name(capsys: Capture, key: str) -> None:
    frame = kafkaproto.encode_response(
        UnregisterControllerResponse(error_code=ErrorCode.CONTROLLER_ID_NOT_REGISTERED), version=0, correlation_id=7
    )
    assert main(["decode", "--response-frame", key, "0", frame.hex()]) == 0
    assert json.loads(capsys.readouterr().out)["body"]["errorCode"] == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
    assert main(["explain", "--response-frame", key, "0", frame.hex()]) == 0
    assert "CONTROLLER_ID_NOT_REGISTERED" in capsys.readouterr().out


def test_response_is_encoded_as_a_frame(capsys: Capture) -> None:
    value = json.dumps(kafkaproto.to_json(UnregisterControllerResponse(), version=0))
    arguments = ["--frame", "--correlation-id", "7", "--base64"]
    assert main(["encode", "UnregisterControllerResponse", "0", value, *arguments]) == 0
    frame = base64.b64decode(capsys.readouterr().out)
    assert kafkaproto.decode_response(frame, ApiKey.UNREGISTER_CONTROLLER, version=0).correlation_id == 7


def test_raw_output_is_the_bytes() -> None:
    process = subprocess.run(
        [*COMMAND, "encode", NAME, "0", "-", "--raw"],
        input=b'{"controllerId": 9990}',
        capture_output=True,
        check=True,
    )
    assert process.stdout == bytes.fromhex(BODY)
    assert process.stderr == b""


def test_decode_warns_that_it_omits_unknown_tags(capsys: Capture) -> None:
    assert main(["decode", NAME, "0", "--compact", "0000270602 0501ff 060161"]) == 0
    printed = capsys.readouterr()
    assert printed.out == '{"controllerId": 9990}\n'
    assert printed.err == (
        "kafkaproto: left out: 2 tagged fields that the definitions do not know; explain shows them\n"
    )


@pytest.mark.parametrize(
    ("arguments", "exit_code"),
    [
        pytest.param([NAME, "0", BODY], 0, id="valid body"),
        pytest.param([NAME, "0", BODY[:-2]], FAILURE, id="truncated body"),
        pytest.param([NAME, "0", f"{BODY}00"], FAILURE, id="extra byte after a body"),
        pytest.param(["--request-frame", FRAME.replace("00000012", "00000013"), "ff"], 0, id="extra byte in a frame"),
    ],
)
def test_explain_exits_with_1_only_for_invalid_bytes(capsys: Capture, arguments: list[str], exit_code: int) -> None:
    assert main(["explain", *arguments]) == exit_code
    assert capsys.readouterr().err == ""


def test_explain_prints_the_same_as_the_library(capsys: Capture) -> None:
    view = kafkaproto.explain(NAME, version=0, data=bytes.fromhex(BODY))
    assert main(["explain", NAME, "0", BODY]) == 0
    assert capsys.readouterr().out == f"{view}\n"
    assert main(["explain", NAME, "0", BODY, "--format", "json"]) == 0
    assert json.loads(capsys.readouterr().out) == view.to_json()


def test_full_option_shows_long_values_completely(capsys: Capture) -> None:
    arguments = ["explain", "SaslAuthenticateRequest", "0", f"00000064{'ab' * 100}", "--show-secrets"]
    main(arguments)
    assert "(100 bytes)" in capsys.readouterr().out
    main([*arguments, "--full"])
    assert f"{'ab ' * 99}ab" in capsys.readouterr().out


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
        (["explain", NAME, "7"], f"VERSION: {NAME} has the versions 0, not 7"),
        (["explain", "UnregisterControlerRequest", "0"], f"{NAME} is meant?"),
        (["explain", NAME, "0", "--file", "x", "--hex", "00"], "both --file and DATA are given"),
        (["explain", NAME, "0", "00", "--raw"], "--raw requires --file or stdin"),
        (["explain", NAME, "0", "00", "--hex", "--base64"], "--base64"),
        (["explain", NAME, "0", "00", "--colour"], "unrecognized arguments: --colour"),
        (["explain", "--response-frame", "94"], "--response-frame"),
        (["explain", "--response-frame", "999", "0", "00"], "no response with API key 999"),
        (["explain", "--response-frame", "94", "3", "00"], "has the versions 0, not 3"),
        (["explain", "--response-frame", "Nothing", "3", "00"], "no message NothingResponse"),
        (["encode", NAME, "0", "{}", "--client-id", "x"], "go with --frame"),
        (["encode", "RequestHeader", "1", "{}", "--frame"], "neither a request nor a response"),
        (["encode", "UnregisterControllerResponse", "0", "{}", "--frame", "--client-id", "x"], "--client-id"),
        (["schemas"], "list | show | diff"),
        (["schemas", "show", NAME, "9"], "has the versions 0, not 9"),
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


def test_dump_log_receives_its_arguments_unchanged(monkeypatch: pytest.MonkeyPatch) -> None:
    received: list[list[str]] = []

    def dump(arguments: list[str]) -> int:
        received.append(arguments)
        return 5

    monkeypatch.setattr("kafkaproto.tools.inspect.dump_log.main", dump)
    assert main(["--schemas", "x.jar", "dump-log", "--format", "json", "a.log", "--max-bytes", "5"]) == 5
    assert main(["dump-log", "a.log", "--schemas", "y"]) == 5
    assert received == [
        ["--schemas", "x.jar", "--format", "json", "a.log", "--max-bytes", "5"],
        ["a.log", "--schemas", "y"],
    ]


def run_on_terminal(*arguments: str, **environment: str) -> str:
    """Run the command with a terminal as its stdout, and return the output."""
    reader_fd, terminal_fd = pty.openpty()
    env = {key: value for key, value in os.environ.items() if key not in ("NO_COLOR", "TERM", "FORCE_COLOR")}
    command = [*COMMAND, *arguments]
    try:
        subprocess.run(
            command,
            stdout=terminal_fd,
            stdin=subprocess.DEVNULL,
            env={**env, "TERM": "xterm", **environment},
            check=True,
        )
        return os.read(reader_fd, 65536).decode()
    finally:
        os.close(reader_fd)
        os.close(terminal_fd)


def test_colours_are_used_only_on_a_capable_terminal(capsys: Capture) -> None:
    arguments = ["explain", NAME, "0", BODY]
    main(arguments)
    plain = capsys.readouterr().out
    assert "\x1b" not in plain
    coloured = run_on_terminal(*arguments)
    assert "\x1b[" in coloured
    assert "9990" in coloured
    assert run_on_terminal(*arguments, NO_COLOR="1").replace("\r\n", "\n") == plain
    assert run_on_terminal(*arguments, TERM="dumb").replace("\r\n", "\n") == plain


def test_long_output_goes_through_the_pager(capsys: Capture) -> None:
    """This pager marks and prints the third line, and exits before it has read the rest."""
    main(["schemas", "list"])
    lines = capsys.readouterr().out.splitlines()
    output = run_on_terminal("schemas", "list", PAGER="sed -n 's/^/| /;3{p;q}'", NO_COLOR="1")
    assert output.splitlines() == [f"| {lines[2]}"]


def test_short_output_bypasses_the_pager() -> None:
    assert "|" not in run_on_terminal("explain", NAME, "0", BODY, PAGER="sed 's/^/| /'", NO_COLOR="1")


def test_missing_pager_is_ignored() -> None:
    assert run_on_terminal("schemas", "show", NAME, LINES="3", PAGER="no-such-pager").count("\n") > 3


def test_plain_output_needs_no_rich() -> None:
    code = (
        "import sys; from kafkaproto.tools.inspect.kafkaproto_command import main; "
        f"main(['explain', '{NAME}', '0', '{BODY}']); "
        "print([name for name in ('rich', 'trio', 'crc32c', 'cramjam') if name in sys.modules])"
    )
    process = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert process.stdout.splitlines()[-1] == "[]"


def test_closed_pipe_ends_the_command_quietly() -> None:
    command = [*COMMAND, "schemas", "list", "--format", "json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.read(10)
        process.stdout.close()
        assert process.stderr.read() == b""
    assert process.returncode == SIGPIPE_EXIT_CODE


def test_examples_in_the_help_work(capsys: Capture) -> None:
    assert main(["explain", "--request-frame", "00000012005e000000000007", "00026d6500", "0000270600"]) == 0
    assert main(["decode", "--request-frame", "--base64", "AAAAEgBeAAAAAAAHAAJtZQAAACcGAA=="]) == 0
    assert '"clientId": "me"' in capsys.readouterr().out
    assert kafkaproto.decode_request(bytes.fromhex(FRAME)).body == UnregisterControllerRequest(controller_id=9990)
