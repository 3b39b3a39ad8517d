"""Tests that our Wireshark dissector reads the same fields as the codec."""

from __future__ import annotations

import io
import random
import re
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

import pytest

import kafkaproto
from kafkaproto import Message
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.explanation import Explanation, Kind
from kafkaproto.messages import (
    MetadataRequest,
    SaslHandshakeRequest,
    SaslHandshakeResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.base import UnknownTag
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.schema.model import MessageKind
from kafkaproto.schema.names import snake_case
from tests.interop.tshark import ERROR_FILTER, Tshark, write_tshark_inputs
from tests.support.codec.forks import FORK_TAG, REQUEST, build_tagged_field, copy_definition, write_overlay
from tests.support.codec.random_messages import BUNDLED, PAIRS, random_damage, random_message
from tests.support.docs.console import Session
from tests.support.docs.pages import Reader
from tests.support.paths import ROOT
from tests.support.recordings.captures import load_capture
from tests.support.seeding import ROUNDS
from tests.support.user_files.samples import DATA

pytestmark = pytest.mark.soak

CLIENT = Address("127.0.0.1", 40000)
SERVER = Address("127.0.0.1", 9093)
BODY_START = 14
"""The end of a request's length, API key, version, correlation id and null client id."""
PROGRAMS_FRAME_COUNT = 2907
"""The frames in programs.pcap, which tests/golden/captures/README.md describes."""
# The recorded traffic of a 3.9.1 broker: its port, and its frames in versions that Kafka 4.0 removed.
OLD_CAPTURE = DATA / "kafka-3.9.pcap"
OLD_BROKER_PORT = 22000
REMOVED_VERSION_FRAME_COUNT = 8
DAMAGED_REQUEST_COUNT = 400 * ROUNDS
MIN_LENGTH_ERRORS = 50 * ROUNDS
"""A lower bound that keeps the comparison of error offsets from being vacuous."""
# The API key and version of every request.
REQUESTS = [
    (BUNDLED.schema(name).api_key, version)
    for name, version in PAIRS
    if BUNDLED.schema(name).kind is MessageKind.REQUEST
]


class CaptureBuilder:
    """Frames of one connection, as a capture."""

    def __init__(self, server: Address = SERVER) -> None:
        self._file = io.BytesIO()
        self._connection = CaptureWriter(self._file).connection(CLIENT, server, time=0)
        self.explanations: list[Explanation] = []

    def add(self, frame: bytes, explanation: Explanation, *, by_client: bool) -> None:
        time_s = len(self.explanations) / 1000  # One frame per millisecond.
        self._connection.add(frame, time_s, by_client=by_client)
        self.explanations.append(explanation)

    def add_request(self, request: Message, version: int, correlation_id: int, client_id: str = "me") -> None:
        frame = kafkaproto.encode_request(request, version, correlation_id=correlation_id, client_id=client_id)
        self.add(frame, kafkaproto.explain_request(frame), by_client=True)

    def add_response(self, response: Message, api_key: int, version: int, correlation_id: int) -> None:
        frame = kafkaproto.encode_response(response, version, correlation_id=correlation_id)
        self.add(frame, kafkaproto.explain_response(frame, api_key, version), by_client=False)

    def to_bytes(self) -> bytes:
        return self._file.getvalue()


def name_dissector_field(message_name: str, path: str) -> str:
    """Translate the codec's path of a field, such as ``body.topics[0].name``, to the dissector's name for it."""
    path_without_indexes = re.sub(r"\[\d+\]", "", path)
    frame_part, _, field = path_without_indexes.partition(".")
    if not field:
        return "kafkaproto.length"  # The only field outside the header and the body.
    if frame_part == "header":
        return f"kafkaproto.{field.removeprefix('request_')}"
    return f"kafkaproto.{snake_case(message_name)}.{field}"


def list_expected_fields(explanation: Explanation) -> Iterator[tuple[str, str]]:
    """Yield the name and the hexadecimal bytes of each field that the dissector has to show."""
    message_name = re.search(r" of (?P<name>\w+)", explanation.subject)["name"]
    for row in explanation.rows:
        if row.kind is not Kind.FIELD or row.value in (None, b""):
            continue
        content = row.raw
        if isinstance(row.value, bytes):
            # Bytes are shown without their length prefix. A string includes it, so that an empty one is visible.
            content = row.raw[row.head :]
        yield name_dissector_field(message_name, row.path), content.hex()


def list_dissected_fields(message: ElementTree.Element) -> Iterator[tuple[str, str]]:
    for field in message.iter("field"):
        if field.get("name", "").startswith("kafkaproto.") and field.get("size") != "0":
            yield field.get("name", ""), field.get("value", "")


def test_every_frame_of_real_programs_is_read(tmp_path: Path) -> None:
    tshark = Tshark(tmp_path, load_capture("programs.pcap"))
    names = ["kafkaproto.api", "_ws.malformed", "_ws.lua.error", "kafkaproto.broken"]
    output = tshark.run("-Y", "tcp.len > 0", "-T", "fields", *(f"-e{name}" for name in names))
    rows = [line.split("\t") for line in output.splitlines()]
    assert len(rows) == PROGRAMS_FRAME_COUNT
    for api, *errors in rows:
        assert api
        assert not any(errors), api


def test_removed_versions_are_read_and_labelled(tmp_path):
    tshark = Tshark(tmp_path, OLD_CAPTURE.read_bytes())
    display_filter = f"kafkaproto.removed && !({ERROR_FILTER})"
    lines = tshark.run("-d", f"tcp.port=={OLD_BROKER_PORT},kafkaproto", "-Y", display_filter).splitlines()
    assert len(lines) == REMOVED_VERSION_FRAME_COUNT
    assert "Produce v0 request (removed in Kafka 4.0)" in lines[0]


def test_documented_tshark_commands_work(tmp_path: Path) -> None:
    write_tshark_inputs(tmp_path, load_capture("programs.pcap"))
    _, _, page = (ROOT / "docs/guides/libraries/traffic.md").read_text("utf-8").partition("## In Wireshark")
    assert "tshark" in page
    with Session(tmp_path) as session:
        # Runs each example, and compares its output with the page.
        Reader(tmp_path, session).read(page)


def add_random_exchange(capture: CaptureBuilder, rng: random.Random, *, api_key: int, version: int) -> None:
    request = random_message(rng, BUNDLED.request(api_key).NAME, version)
    response = random_message(rng, BUNDLED.response(api_key).NAME, version)
    if getattr(response, "error_code", None) == ErrorCode.UNSUPPORTED_VERSION:
        # This code would switch an ApiVersions response to version 0.
        response.error_code = ErrorCode.NONE
    correlation_id = len(capture.explanations)
    capture.add_request(request, version, correlation_id, client_id="é")
    capture.add_response(response, api_key, version, correlation_id)


def test_random_frames_are_read_as_by_the_codec(tmp_path: Path, seed: int) -> None:
    """Every request and response in every version."""
    capture = CaptureBuilder()
    for number in range(ROUNDS):
        for api_key, version in REQUESTS:
            rng = random.Random(f"{seed} wireshark {api_key} {version} {number}")
            add_random_exchange(capture, rng, api_key=api_key, version=version)
    tshark = Tshark(tmp_path, capture.to_bytes())
    assert tshark.packets(ERROR_FILTER) == []
    messages = list(tshark.messages())
    for explanation, message in zip(capture.explanations, messages, strict=True):
        assert list(list_dissected_fields(message)) == list(list_expected_fields(explanation)), explanation


def find_break_offset(message: ElementTree.Element) -> int | None:
    """Return the offset at which the dissector gave up, or None if it read the whole message."""
    broken = message.find(".//field[@name='kafkaproto.broken']")
    if broken is None:
        return None
    label, _, _ = broken.get("showname", "").partition(": ")
    return int(label.removeprefix("broken at offset "))


def has_length_error(explanation: Explanation) -> bool:
    """Match missing bytes and invalid varints. The dissector does not check nullability or string limits."""
    return explanation.fault is not None and bool(re.search(r"\bleft|varint", explanation.fault.reason))


def build_damaged_requests(seed: int) -> CaptureBuilder:
    capture = CaptureBuilder()
    for number in range(DAMAGED_REQUEST_COUNT):
        rng = random.Random(f"{seed} wireshark damage {number}")
        api_key, version = rng.choice(REQUESTS)
        valid = kafkaproto.encode_request(random_message(rng, BUNDLED.request(api_key).NAME, version), version)
        # The header stays, or this would be a request of another kind.
        frame = with_length(valid[LENGTH_BYTES:BODY_START] + random_damage(rng, valid[BODY_START:]))
        capture.add(frame, kafkaproto.explain_request(frame), by_client=True)
    return capture


def test_damaged_frames_break_off_where_the_codec_does(tmp_path, seed):
    """Any input yields fields, trailing bytes, or an error with an offset (K5 in docs/dev/requirements.md)."""
    capture = build_damaged_requests(seed)
    tshark = Tshark(tmp_path, capture.to_bytes())
    assert tshark.packets("_ws.malformed || _ws.lua.error") == []

    results = list(zip(capture.explanations, tshark.messages(), strict=True))
    readable = [(explanation, message) for explanation, message in results if explanation.fault is None]
    for explanation, message in readable:
        assert find_break_offset(message) is None, explanation

    broken = [(explanation, message) for explanation, message in results if has_length_error(explanation)]
    assert len(broken) > MIN_LENGTH_ERRORS
    for explanation, message in broken:
        offset = find_break_offset(message)
        assert offset is not None, explanation
        assert offset >= explanation.fault.offset


def build_interleaved_capture() -> bytes:
    """Capture an UnregisterController exchange with another request before its response."""
    capture = CaptureBuilder()
    request = UnregisterControllerRequest(controller_id=9990)
    response = UnregisterControllerResponse(error_code=ErrorCode.CONTROLLER_ID_NOT_REGISTERED)
    capture.add_request(request, version=0, correlation_id=7)
    capture.add_request(MetadataRequest(), version=12, correlation_id=8)
    capture.add_response(response, ApiKey.UNREGISTER_CONTROLLER, version=0, correlation_id=7)
    return capture.to_bytes()


def test_filters_match_header_fields_and_message_fields(tmp_path: Path) -> None:
    tshark = Tshark(tmp_path, build_interleaved_capture())
    (request_line,) = tshark.packets("kafkaproto.unregister_controller_request.controller_id == 9990")
    error_code = ErrorCode.CONTROLLER_ID_NOT_REGISTERED.value
    (response_line,) = tshark.packets(f"kafkaproto.unregister_controller_response.error_code == {error_code}")
    api_key = ApiKey.UNREGISTER_CONTROLLER.value
    header_filter = f"kafkaproto.api_key == {api_key} && kafkaproto.api_version == 0 && kafkaproto.correlation_id == 7"
    assert tshark.packets(header_filter) == [request_line, response_line]
    assert response_line.endswith("UnregisterController v0 response: CONTROLLER_ID_NOT_REGISTERED  ")


def test_second_pass_dissects_a_response_whose_request_is_filtered_out(tmp_path: Path) -> None:
    tshark = Tshark(tmp_path, build_interleaved_capture())
    second_pass = tshark.run("-2", "-R", "kafkaproto.request_in", "-T", "fields", "-e", "kafkaproto.api")
    assert second_pass == "UnregisterController\n"


def test_other_port_is_dissected_only_on_request(tmp_path: Path) -> None:
    elsewhere = CaptureBuilder(Address("::1", 19093))
    elsewhere.add_request(UnregisterControllerRequest(controller_id=9990), version=0, correlation_id=7)
    tshark = Tshark(tmp_path, elsewhere.to_bytes())
    assert tshark.packets("kafkaproto") == []
    assert "UnregisterController v0 request" in tshark.run("-d", "tcp.port==19093,kafkaproto")


def test_tls_is_not_dissected(tmp_path: Path) -> None:
    tls = CaptureBuilder()
    client_hello = bytes.fromhex("1603010005 0100000100")
    tls.add(client_hello, kafkaproto.explain_request(client_hello), by_client=True)
    assert Tshark(tmp_path, tls.to_bytes()).packets("kafkaproto") == []


def test_raw_sasl_tokens_after_handshake_v0_are_recognized(tmp_path: Path) -> None:
    capture = CaptureBuilder()
    capture.add_request(SaslHandshakeRequest(mechanism="PLAIN"), version=0, correlation_id=1)
    capture.add_response(
        SaslHandshakeResponse(mechanisms=["PLAIN"]), ApiKey.SASL_HANDSHAKE, version=0, correlation_id=1
    )
    client_token = with_length(b"\0alice\0secret")
    capture.add(client_token, kafkaproto.explain_request(client_token), by_client=True)
    server_token = with_length(b"")
    capture.add(server_token, kafkaproto.explain_request(server_token), by_client=False)
    capture.add_request(MetadataRequest(), version=12, correlation_id=2)
    tshark = Tshark(tmp_path, capture.to_bytes())
    assert tshark.packets(ERROR_FILTER) == []
    summaries = tshark.run("-Y", "kafkaproto", "-T", "fields", "-e", "_ws.col.Info").splitlines()
    assert [summary.strip() for summary in summaries] == [
        "SaslHandshake v0 request",
        "SaslHandshake v0 response",
        "SASL token",
        "SASL token",
        "Metadata v12 request",
    ]


def test_high_tag_of_a_fork_is_dissected_between_unknown_tags(tmp_path: Path) -> None:
    fork = BUNDLED.overlaid(write_overlay(tmp_path, copy_definition(REQUEST, build_tagged_field("Note", "string"))))
    unknown = (UnknownTag(FORK_TAG - 1, b"a"), UnknownTag(FORK_TAG + 1, b"bc"))
    frame = fork.encode_request(fork.message(REQUEST)(note="gone", unknown_tagged_fields=unknown), 0)
    capture = CaptureBuilder()
    capture.add(frame, fork.explain_request(frame), by_client=True)

    details = Tshark(tmp_path, capture.to_bytes(), fork).run("-O", "kafkaproto")
    assert re.search(r"tag 9999: 1 bytes\s+note: gone\s+tag 10001: 2 bytes", details), details
