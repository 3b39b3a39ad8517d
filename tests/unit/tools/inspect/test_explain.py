"""K4: ``kafkaproto explain`` finds out what it was given, and shows it."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto.messages import MetadataResponse, SaslAuthenticateResponse
from kafkaproto.protocol.error_codes import ErrorCode
from tests.golden.captures import capture
from tests.unit.captures.dump_samples import ANSWER, DUMPS, REQUEST
from tests.unit.tools.inspect.command_runs import Capture, failure
from tests.unit.tools.inspect.explain_runs import run


@pytest.fixture
def programs(tmp_path: Path) -> Path:
    path = tmp_path / "programs.pcap"
    path.write_bytes(capture("programs.pcap"))
    return path


def test_a_request_says_what_it_is(capsys: Capture) -> None:
    shown = run(capsys, "explain", REQUEST.hex())
    assert shown == f"{kafkaproto.explain_request(REQUEST)}\n"
    assert run(capsys, "explain", *REQUEST.hex(" ").split()) == shown
    assert run(capsys, "explain", "--file", DUMPS / "hexdump-C.txt") == shown


@pytest.mark.parametrize("name", ["tcpdump-x.txt", "wireshark-follow.txt"])
def test_a_single_request_is_shown_whole_with_its_answer(capsys: Capture, name: str) -> None:
    request = kafkaproto.explain_request(REQUEST)
    answer = kafkaproto.explain_response(ANSWER, 94, 0)
    assert run(capsys, "explain", "--file", DUMPS / name) == f"{request}\n\n{answer}\n"
    shown = json.loads(run(capsys, "explain", "--file", DUMPS / name, "--format", "json"))
    assert shown == {"request": request.to_json(), "answer": answer.to_json()}


def test_an_answer_does_not_say_what_it_is(capsys: Capture) -> None:
    """All that fit are listed, each with a command that shows the answer as that."""
    shown = run(capsys, "explain", ANSWER.hex())
    commands = [line.strip() for line in shown.splitlines() if line.startswith("  kafkaproto ")]
    assert f"kafkaproto explain --response-frame UnregisterController 0 {ANSWER.hex()}" in commands
    for command in commands:
        assert run(capsys, *shlex.split(command)[1:]).startswith("response frame of ")
    found = json.loads(run(capsys, "explain", ANSWER.hex(), "--format", "json"))["answers"]
    assert {"api": "UnregisterController", "apiKey": 94, "versions": [0]} in found
    assert len(found) == len(commands)


def test_commands_for_an_answer_do_not_repeat_what_is_long_or_secret(capsys: Capture) -> None:
    long = kafkaproto.encode_response(MetadataResponse(cluster_id="c" * 60), 12, correlation_id=7).hex()
    assert "explain --response-frame Metadata 12 DATA\n" in run(capsys, "explain", long)
    secret = kafkaproto.encode_response(SaslAuthenticateResponse(auth_bytes=b"v=x"), 1, correlation_id=7).hex()
    assert "explain --response-frame SaslAuthenticate 1 DATA\n" in run(capsys, "explain", secret)


def test_a_capture_has_a_line_for_each_request(capsys: Capture, programs: Path) -> None:
    lines = run(capsys, "explain", "--file", programs).splitlines()
    found = [line for line in lines if not line.startswith("connection ")]
    assert len(found) == 1458
    (line,) = [line for line in found if "RemoveRaftVoter" in line and "→ done" in line][:1]
    assert "voter_id 9990, voter_directory_id" in line
    number = line.split()[0]
    opened = run(capsys, "explain", "--file", programs, "--open", number)
    assert opened.startswith("request frame of RemoveRaftVoterRequest, version 0")
    assert "\n\nresponse frame of RemoveRaftVoterResponse, version 0" in opened


def test_a_capture_as_json(capsys: Capture, programs: Path) -> None:
    lines = [json.loads(line) for line in run(capsys, "explain", "--file", programs, "--format", "json").splitlines()]
    assert [line["number"] for line in lines] == list(range(1, 1459))
    (line,) = [line for line in lines if line["api"] == "UnregisterBroker"][:1]
    assert line["request"] == {"brokerId": 1}
    assert line["answer"]["errorCode"] == ErrorCode.BROKER_ID_NOT_REGISTERED


def test_an_answer_without_its_request_can_be_opened(capsys: Capture, tmp_path: Path) -> None:
    """What the answer is can be said then."""
    path = tmp_path / "answers.txt"
    path.write_text((DUMPS / "tcpdump-x.txt").read_text("utf-8").split("length 22\n")[1].partition("\n0")[2], "utf-8")
    shown = run(capsys, "explain", "--file", path)
    command = f"kafkaproto explain --response-frame UnregisterController 0 --file {path}"
    assert command in shown
    assert "CONTROLLER_ID_NOT_REGISTERED" in run(capsys, *command.split()[1:])


@pytest.mark.parametrize(
    ("code", "words", "text"),
    [
        (1, ["deadbeef"], "found no Kafka request or response"),
        (1, ["00000005 00000001 ff"], "9 bytes that are neither a request nor a response"),
        (1, [""], "there are no bytes"),
        (1, ["no dump!"], "DATA: "),
        (2, [REQUEST.hex(), "--open", "2"], "--open 2: the requests are numbered from 1 to 1"),
    ],
)
def test_what_cannot_be_shown_is_one_line(capsys: Capture, code: int, words: list[str], text: str) -> None:
    assert text in failure(capsys, code, "explain", *words)
