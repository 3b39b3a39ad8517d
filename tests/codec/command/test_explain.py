"""``kafkaproto explain`` recognizes requests, responses and captures by itself (K4 in docs/dev/requirements.md).

REQUEST is an UnregisterController request of version 0, and RESPONSE rejects it with CONTROLLER_ID_NOT_REGISTERED.
The files in DUMPS hold the same frames, as various tools print them.
"""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto.messages import MetadataResponse, SaslAuthenticateResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.codec.captures.dump_samples import DUMPS, REQUEST, RESPONSE
from tests.codec.command.explain_runs import run
from tests.support.codec.command_runs import Capture, run_failing
from tests.support.recordings.captures import load_capture
from tests.support.releases import get_versions

VERSIONS = get_versions("UnregisterControllerResponse")

# The exit codes of the command.
FAILURE = 1
USAGE_ERROR = 2

CAPTURED_REQUEST_COUNT = 1458
"""The number of requests in programs.pcap."""


@pytest.fixture
def programs_pcap(tmp_path: Path) -> Path:
    """A capture of real Kafka traffic, which tests/golden/captures/README.md describes.

    It includes a successful RemoveRaftVoter for voter 9990. Its first UnregisterBroker is for the unknown broker 1.
    """
    path = tmp_path / "programs.pcap"
    path.write_bytes(load_capture("programs.pcap"))
    return path


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param([REQUEST.hex()], id="one argument"),
        pytest.param(REQUEST.hex(" ").split(), id="one argument per byte"),
        pytest.param(["--file", DUMPS / "hexdump-C.txt"], id="file"),
    ],
)
def test_request_is_recognized(capsys, arguments):
    assert run(capsys, "explain", *arguments) == f"{kafkaproto.explain_request(REQUEST)}\n"


@pytest.mark.parametrize("name", ["tcpdump-x.txt", "wireshark-follow.txt"])
def test_single_exchange_is_shown_in_full_as_text_and_as_json(capsys: Capture, name: str) -> None:
    request = kafkaproto.explain_request(REQUEST)
    response = kafkaproto.explain_response(RESPONSE, ApiKey.UNREGISTER_CONTROLLER, version=0)
    assert run(capsys, "explain", "--file", DUMPS / name) == f"{request}\n\n{response}\n"
    output = json.loads(run(capsys, "explain", "--file", DUMPS / name, "--format", "json"))
    assert output == {"request": request.to_json(), "answer": response.to_json()}


def list_suggested_commands(capsys: Capture, frame: bytes) -> list[str]:
    """Explain a response without its request, and return the commands that the output suggests."""
    output = run(capsys, "explain", frame.hex())
    return [line.strip() for line in output.splitlines() if line.startswith("  kafkaproto ")]


def test_lone_response_lists_a_working_command_for_each_matching_api(capsys: Capture) -> None:
    commands = list_suggested_commands(capsys, RESPONSE)
    assert f"kafkaproto explain --response-frame UnregisterController {VERSIONS.highest} {RESPONSE.hex()}" in commands
    for command in commands:
        _program, *arguments = shlex.split(command)
        assert run(capsys, *arguments).startswith("response frame of ")


def test_json_output_of_a_lone_response_lists_each_matching_api(capsys: Capture) -> None:
    candidates = json.loads(run(capsys, "explain", RESPONSE.hex(), "--format", "json"))["answers"]
    assert {
        "api": "UnregisterController",
        "apiKey": ApiKey.UNREGISTER_CONTROLLER,
        "versions": list(VERSIONS),
    } in candidates
    assert len(candidates) == len(list_suggested_commands(capsys, RESPONSE))


def test_suggested_command_omits_long_data(capsys: Capture) -> None:
    frame = kafkaproto.encode_response(MetadataResponse(cluster_id="c" * 60), version=12, correlation_id=7)
    assert "kafkaproto explain --response-frame Metadata 12 DATA" in list_suggested_commands(capsys, frame)


def test_suggested_command_omits_secret_data(capsys: Capture) -> None:
    frame = kafkaproto.encode_response(SaslAuthenticateResponse(auth_bytes=b"v=x"), version=1, correlation_id=7)
    assert "kafkaproto explain --response-frame SaslAuthenticate 1 DATA" in list_suggested_commands(capsys, frame)


def test_capture_has_a_line_for_each_request(capsys: Capture, programs_pcap: Path) -> None:
    lines = run(capsys, "explain", "--file", programs_pcap).splitlines()
    request_lines = [line for line in lines if not line.startswith("connection ")]
    assert len(request_lines) == CAPTURED_REQUEST_COUNT


@pytest.mark.extended
def test_open_option_shows_the_exchange_with_that_number(capsys: Capture, programs_pcap: Path) -> None:
    request_lines = run(capsys, "explain", "--file", programs_pcap).splitlines()
    line = next(line for line in request_lines if "RemoveRaftVoter" in line and "→ done" in line)
    assert "voter_id 9990, voter_directory_id" in line
    number = line.split()[0]
    details = run(capsys, "explain", "--file", programs_pcap, "--open", number)
    assert details.startswith("request frame of RemoveRaftVoterRequest, version 0")
    assert "\n\nresponse frame of RemoveRaftVoterResponse, version 0" in details


@pytest.mark.extended
def test_json_output_of_a_capture_has_a_line_for_each_request(capsys: Capture, programs_pcap: Path) -> None:
    lines = [
        json.loads(line) for line in run(capsys, "explain", "--file", programs_pcap, "--format", "json").splitlines()
    ]
    assert [line["number"] for line in lines] == list(range(1, CAPTURED_REQUEST_COUNT + 1))
    line = next(line for line in lines if line["api"] == "UnregisterBroker")
    assert line["request"] == {"brokerId": 1}
    assert line["answer"]["errorCode"] == ErrorCode.BROKER_ID_NOT_REGISTERED


def test_command_suggested_for_a_captured_response_works(capsys: Capture, tmp_path: Path) -> None:
    dump = (DUMPS / "tcpdump-x.txt").read_text("utf-8")
    # The request's packet has 22 bytes. The next packet begins with a timestamp, whose first digit is 0.
    after_request_heading = dump.split("length 22\n")[1]
    _, _, response_dump = after_request_heading.partition("\n0")
    path = tmp_path / "response.txt"
    path.write_text(response_dump, "utf-8")

    output = run(capsys, "explain", "--file", path)
    command = f"kafkaproto explain --response-frame UnregisterController {VERSIONS.highest} --file {path}"
    assert command in output
    assert "CONTROLLER_ID_NOT_REGISTERED" in run(capsys, *command.split()[1:])


@pytest.mark.parametrize(
    ("code", "arguments", "text"),
    [
        (FAILURE, ["deadbeef"], "found no Kafka request or response"),
        (FAILURE, ["00000005 00000001 ff"], "9 bytes that are neither a request nor a response"),
        (FAILURE, [""], "there are no bytes"),
        (FAILURE, ["no dump!"], "DATA: "),
        (USAGE_ERROR, [REQUEST.hex(), "--open", "2"], "--open 2: the requests are numbered from 1 to 1"),
    ],
)
def test_unrecognized_input_is_a_one_line_error(capsys: Capture, code: int, arguments: list[str], text: str) -> None:
    assert text in run_failing(capsys, code, "explain", *arguments)
