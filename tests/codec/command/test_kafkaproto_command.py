"""The input forms and output of ``kafkaproto decode``, ``encode`` and ``explain`` (K4 in docs/dev/requirements.md).

The commands take a message name, a version and the data. NAME is UnregisterControllerRequest. FRAME is BODY with a
length prefix and a request header, which has the correlation id 7 and the client id "me".
"""

from __future__ import annotations

import base64
import io
import json
import subprocess
import sys
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto.messages import UnregisterControllerRequest, UnregisterControllerResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.codec.command_runs import FRAME, NAME, Capture

# The exit code of a failed command.
FAILURE = 1

BODY = "0000270600"
"""Version 0 of the request: the controller id 9990, and no tagged fields."""
COMMAND = [sys.executable, "-m", "kafkaproto.tools.inspect.kafkaproto_command"]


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
        pytest.param([f" {BODY[:4]}\n{BODY[4:]} "], id="hex with whitespace"),
        pytest.param(["00", "00", "27", "06", "00"], id="one argument per byte"),
        pytest.param([f"0x{BODY.upper()}"], id="0x prefix"),
        pytest.param(["--hex", BODY], id="explicit hex"),
        pytest.param(["--base64", "AAAnBgA="], id="base64"),
        pytest.param(["--base64", "AAAnBgA"], id="base64 without padding"),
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


@pytest.mark.extended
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
    controller_id = "00002706"
    unknown_tags = "02 0501ff 060161"  # The count, and then the tag, size and value of each field.
    assert main(["decode", NAME, "0", "--compact", controller_id + unknown_tags]) == 0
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
        # The frame's length prefix grows by one, to include the extra byte.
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
    auth_bytes = b"\xab" * 100
    body = len(auth_bytes).to_bytes(4, "big") + auth_bytes
    arguments = ["explain", "SaslAuthenticateRequest", "0", body.hex(), "--show-secrets"]
    main(arguments)
    assert "(100 bytes)" in capsys.readouterr().out
    main([*arguments, "--full"])
    assert auth_bytes.hex(" ") in capsys.readouterr().out


def test_examples_in_the_help_work(capsys: Capture) -> None:
    assert main(["explain", "--request-frame", "00000012005e000000000007", "00026d6500", "0000270600"]) == 0
    assert main(["decode", "--request-frame", "--base64", "AAAAEgBeAAAAAAAHAAJtZQAAACcGAA=="]) == 0
    assert '"clientId": "me"' in capsys.readouterr().out


def test_library_decodes_the_sample_frame() -> None:
    assert kafkaproto.decode_request(bytes.fromhex(FRAME)).body == UnregisterControllerRequest(controller_id=9990)
