"""``explain`` and ``tap`` report a version that is newer than their definitions as not checked, and not as broken.

FIRST_CONTACT is how a client of a later release opens a connection. Its first request has the next version of
ApiVersions, and a header with a tagged UUID. The node rejects that version in version 0, and the client retries.
"""

from __future__ import annotations

import json
import random
import signal
import socket
import subprocess
import sys
import uuid
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto import Message
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.contents import expand_nested
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    EnvelopeRequest,
    EnvelopeResponse,
    MetadataRequest,
    MetadataResponse,
    RequestHeader,
    SaslAuthenticateRequest,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.codec.command.explain_runs import run
from tests.support.captures.conversations import BUNDLED, build_pcap, encode_request, encode_response
from tests.support.codec.command_runs import Capture, run_failing
from tests.support.codec.definitions import build_definition, build_field, dump_definition

HOST = "127.0.0.1"
TIMEOUT_S = 30
INSTANCE_ID = uuid.UUID(int=0x0123456789ABCDEF)


def find_highest_version(message: Message | type[Message]) -> int:
    return message.schema().valid_versions.highest


def encode_newer_request(body: Message, *, api_key: int | None = None, version: int | None = None) -> bytes:
    """Encode a request of the next version, with the same body as in the highest one. Its correlation id is 1."""
    highest = find_highest_version(body)
    header = RequestHeader(
        request_api_key=body.schema().api_key if api_key is None else api_key,
        request_api_version=highest + 1 if version is None else version,
        correlation_id=1,
        client_id="me",
    )
    # One tagged field, with the tag 0 and 16 bytes.
    tag_section = b"\x01\x00\x10" + INSTANCE_ID.bytes
    return with_length(kafkaproto.encode(header, 1) + tag_section + kafkaproto.encode(body, highest))


HIGHEST = find_highest_version(ApiVersionsRequest)
GREETING = ApiVersionsRequest(client_software_name="next", client_software_version="1")
NEWER_REQUEST = encode_newer_request(GREETING)
FIRST_CONTACT = [
    NEWER_REQUEST,
    encode_response(ApiVersionsResponse(error_code=ErrorCode.UNSUPPORTED_VERSION), 0, correlation_id=1),
    encode_request(GREETING, HIGHEST, correlation_id=2),
    encode_response(ApiVersionsResponse(), HIGHEST, correlation_id=2),
]
REASON = (
    f"ApiVersions version {HIGHEST + 1} is newer than the definitions, which end at version {HIGHEST}; "
    "pass the jars of a newer release to --schemas"
)
NOT_CHECKED = "not checked: newer than the definitions"
NEWER_METADATA = [
    encode_newer_request(MetadataRequest()),
    encode_response(MetadataResponse(), find_highest_version(MetadataResponse), correlation_id=1),
]


def save_capture(directory: Path, frames: list[bytes]) -> str:
    path = directory / "capture.pcap"
    path.write_bytes(build_pcap(frames))
    return str(path)


@pytest.mark.parametrize(
    "arguments",
    [[NEWER_REQUEST.hex()], [NEWER_REQUEST[LENGTH_BYTES:].hex()], ["--request-frame", NEWER_REQUEST.hex()]],
    ids=["detected", "without its length", "named"],
)
def test_newer_frame_is_neither_valid_nor_broken(capsys: Capture, arguments: list[str]) -> None:
    assert main(["explain", *arguments]) == 1
    output = capsys.readouterr().out
    assert f"\nnot checked: {REASON}\n" in output
    assert '"me"' in output
    assert "broken" not in output


def test_json_of_a_newer_frame_has_a_fault_and_its_reason(capsys: Capture) -> None:
    assert main(["explain", "--json", "--request-frame", NEWER_REQUEST.hex()]) == 1
    document = json.loads(capsys.readouterr().out)
    assert document["notChecked"] == REASON
    assert document["fault"]["path"] == "header.request_api_version"


def test_stream_of_requests_names_the_newer_version_once(capsys: Capture) -> None:
    assert main(["explain", (NEWER_REQUEST * 2 + FIRST_CONTACT[2]).hex()]) == 0
    output, errors = capsys.readouterr()
    assert [NOT_CHECKED in line for line in output.splitlines()] == [True, True, False]
    assert errors == f"kafkaproto: {REASON}\n"


def test_capture_shows_the_rejection_and_the_retry(capsys: Capture, tmp_path: Path) -> None:
    capture = save_capture(tmp_path, FIRST_CONTACT)
    assert main(["explain", "--file", capture]) == 0
    output, errors = capsys.readouterr()
    _, first, retry = output.splitlines()
    assert first.endswith(f"{NOT_CHECKED} → UNSUPPORTED_VERSION")
    assert "client_software_name next" in retry
    assert errors == f"kafkaproto: {REASON}\n"

    assert main(["explain", "--file", capture, "--open", "1"]) == 1
    output = capsys.readouterr().out
    assert REASON in output
    assert "response frame of ApiVersionsResponse, version 0" in output
    assert "broken" not in output


def test_capture_of_known_versions_has_no_note(capsys: Capture, tmp_path: Path) -> None:
    assert main(["explain", "--file", save_capture(tmp_path, FIRST_CONTACT[2:] * 2)]) == 0
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    "request_frame",
    [NEWER_METADATA[0], encode_newer_request(MetadataRequest(), api_key=max(ApiKey) + 1, version=0)],
    ids=["version", "API"],
)
def test_response_to_a_newer_request_is_not_checked(capsys: Capture, tmp_path: Path, request_frame: bytes) -> None:
    capture = save_capture(tmp_path, [request_frame, NEWER_METADATA[1], *FIRST_CONTACT[2:]])
    first = json.loads(run(capsys, "explain", "--json", "--file", capture).splitlines()[0])
    assert first["request"] == first["answer"] == NOT_CHECKED

    assert main(["explain", "--file", capture, "--open", "1"]) == 1
    assert capsys.readouterr().out.count("is newer than the definitions") == 2


def test_forwarded_newer_request_and_its_response_are_not_checked() -> None:
    request_data, response_data = (frame[LENGTH_BYTES:] for frame in NEWER_METADATA)
    request = kafkaproto.explain_request(encode_request(EnvelopeRequest(request_data=request_data), 0, 1))
    response_frame = encode_response(EnvelopeResponse(response_data=response_data), 0, 1)
    response = kafkaproto.explain_response(response_frame, ApiKey.ENVELOPE, 0)
    for envelope in (expand_nested(BUNDLED, request), expand_nested(BUNDLED, response, request=request)):
        assert "(not checked: Metadata version " in str(envelope)


def test_body_of_a_newer_request_is_hidden() -> None:
    explanation = kafkaproto.explain_request(encode_newer_request(SaslAuthenticateRequest(auth_bytes=b"hunter2")))
    assert explanation.not_checked
    assert b"hunter2" in explanation.rest
    assert explanation.open_rest == b""


@pytest.mark.parametrize(
    "frame",
    [
        pytest.param(encode_newer_request(GREETING, version=HIGHEST + 100), id="distant version"),
        pytest.param(encode_newer_request(GREETING, version=-1), id="negative version"),
        pytest.param(encode_newer_request(GREETING, api_key=999, version=0), id="distant API key"),
        pytest.param(encode_newer_request(GREETING, api_key=ApiKey.LEADER_AND_ISR, version=9), id="removed API"),
        pytest.param(NEWER_REQUEST.replace(b"me", b"\xff\0"), id="binary client id"),
        pytest.param(NEWER_REQUEST[:-1], id="incorrect length"),
        pytest.param(bytes.fromhex("1603010040 0100003c 0303") + bytes(58), id="TLS"),
    ],
)
def test_other_undecodable_frame_is_broken(frame: bytes) -> None:
    explanation = kafkaproto.explain_request(frame)
    assert not explanation.not_checked
    assert "\nbroken at offset " in str(explanation)


@pytest.mark.extended
def test_random_bytes_are_not_a_newer_version() -> None:
    rng = random.Random(0)
    for _ in range(5000):
        assert not kafkaproto.explain_request(with_length(rng.randbytes(rng.randrange(100)))).not_checked


def test_newer_version_as_an_argument_names_the_option(capsys: Capture) -> None:
    assert "--schemas" in run_failing(capsys, 2, "explain", "ApiVersionsRequest", str(HIGHEST + 1), "00")
    assert "--schemas" not in run_failing(capsys, 2, "explain", "LeaderAndIsrRequest", "99", "00")


def test_newer_definitions_show_every_field_of_their_header(capsys: Capture, tmp_path: Path) -> None:
    names = ["RequestHeader", "ApiVersionsRequest", "ApiVersionsResponse"]
    sources = {name: json.loads(run(capsys, "schemas", "show", name, "--source")) for name in names}
    header_version = find_highest_version(RequestHeader) + 1
    versions = f"{header_version}+"
    header_fields = [field for field in sources["RequestHeader"]["fields"] if "tag" not in field]
    header_fields.append(build_field("ClientInstanceId", "uuid", versions, tag=0, taggedVersions=versions))
    sources["RequestHeader"] = build_definition(
        *header_fields, name="RequestHeader", type="header", validVersions=f"1-{header_version}", flexibleVersions="2+"
    )
    for name in names[1:]:
        sources[name]["validVersions"] = f"0-{HIGHEST + 1}"
    sources["ApiVersionsRequest"]["headerVersions"] = {
        "0-2": "1",
        f"3-{HIGHEST}": "2",
        f"{HIGHEST + 1}+": str(header_version),
    }
    for name, source in sources.items():
        (tmp_path / f"{name}.json").write_text(dump_definition(source))

    capture = save_capture(tmp_path, FIRST_CONTACT)
    output = run(capsys, "explain", "--schemas", tmp_path, "--file", capture, "--open", "1")
    (row,) = [line for line in output.splitlines() if " client_instance_id " in line]
    assert row.endswith(uuid_to_text(INSTANCE_ID))


@pytest.mark.extended
def test_tap_forwards_newer_versions_and_names_the_option() -> None:
    frames = [*FIRST_CONTACT, *NEWER_METADATA]
    with socket.create_server((HOST, 0)) as listener:
        listener.settimeout(TIMEOUT_S)
        command = [sys.executable, "-m", main.__module__, "tap", "--listen", f"{HOST}:0"]
        command += ["--to", f"{HOST}:{listener.getsockname()[1]}"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8") as tap:
            try:
                port = int(tap.stdout.readline().rpartition(":")[2])
                with socket.create_connection((HOST, port), TIMEOUT_S) as client, listener.accept()[0] as node:
                    for index, frame in enumerate(frames):
                        sender, receiver = (node, client) if index % 2 else (client, node)
                        sender.sendall(frame)
                        with receiver.makefile("rb") as stream:
                            assert stream.read(len(frame)) == frame
                    first, retry, metadata = (tap.stdout.readline().rstrip() for _ in range(3))
            finally:
                tap.send_signal(signal.SIGTERM)
            errors = tap.stderr.read()

    assert first.endswith(f"{NOT_CHECKED} → UNSUPPORTED_VERSION")
    assert "client_software_name next" in retry
    assert metadata.endswith(f"{NOT_CHECKED} → {NOT_CHECKED}")
    assert errors.count(REASON) == 1
    assert "cannot rewrite the addresses in a response: Metadata version " in errors


def test_decode_names_the_option_for_a_newer_request_frame(capsys: Capture) -> None:
    assert REASON in run_failing(capsys, 1, "decode", "--request-frame", NEWER_REQUEST.hex())
