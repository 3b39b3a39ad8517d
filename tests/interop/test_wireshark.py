"""The dissector in tshark reads what the codec reads, field by field."""

from __future__ import annotations

import io
import random
import re
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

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
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import with_length
from kafkaproto.schema.model import MessageKind
from kafkaproto.schema.names import snake_case
from tests.golden.captures import load_capture
from tests.interop.tshark import ERROR_FILTER, Tshark
from tests.property.random_messages import BUNDLED, PAIRS, ROUNDS, random_damage, random_message
from tests.unit.docs.console import ROOT, Session
from tests.unit.docs.pages import Reader
from tests.unit.user_files.samples import DATA

CLIENT = Address("127.0.0.1", 40000)
SERVER = Address("127.0.0.1", 9093)
HEADER_START = 4
BODY_START = 14  # With a null client id.
REQUESTS = [
    (BUNDLED.schema(name).api_key or 0, version)
    for name, version in PAIRS
    if BUNDLED.schema(name).kind is MessageKind.REQUEST
]


class CaptureBuilder:
    """Frames of one connection, as a capture."""

    def __init__(self, server: Address = SERVER) -> None:
        self._file = io.BytesIO()
        self._connection = CaptureWriter(self._file).connection(CLIENT, server, 0)
        self.explanations: list[Explanation] = []

    def add(self, frame: bytes, explanation: Explanation, *, by_client: bool) -> None:
        self._connection.add(frame, len(self.explanations) / 1000, by_client=by_client)
        self.explanations.append(explanation)

    def add_request(self, request: Message, version: int, correlation_id: int, client_id: str = "me") -> None:
        frame = kafkaproto.encode_request(request, version, correlation_id=correlation_id, client_id=client_id)
        self.add(frame, kafkaproto.explain_request(frame), by_client=True)

    def add_response(self, response: Message, api_key: int, version: int, correlation_id: int) -> None:
        frame = kafkaproto.encode_response(response, version, correlation_id=correlation_id)
        self.add(frame, kafkaproto.explain_response(frame, api_key, version), by_client=False)

    def to_bytes(self) -> bytes:
        return self._file.getvalue()


def list_expected_fields(explanation: Explanation) -> Iterator[tuple[str, str]]:
    """Name and bytes of each field that the dissector has to show."""
    _, _, description = explanation.subject.partition(" of ")
    message_name, _, _ = description.partition(",")
    message = snake_case(message_name)
    for row in explanation.rows:
        if row.kind is Kind.FIELD and row.value not in (None, b""):
            part, _, path = row.path.partition(".")
            steps = [step.partition("[")[0] for step in path.split(".")]
            name = steps[0].removeprefix("request_") if part == "header" else ".".join([message, *steps])
            # The length in front is part of a text's field, so that an empty text has bytes too.
            content = row.raw[row.head :] if isinstance(row.value, bytes) else row.raw
            yield "kafkaproto." + (name if path else "length"), content.hex()


def list_dissected_fields(message: ElementTree.Element) -> Iterator[tuple[str, str]]:
    for field in message.iter("field"):
        if field.get("name", "").startswith("kafkaproto.") and field.get("size") != "0":
            yield field.get("name", ""), field.get("value", "")


def test_every_frame_of_real_programs_is_read(tmp_path: Path) -> None:
    tshark = Tshark(tmp_path, load_capture("programs.pcap"))
    names = ["kafkaproto.api", "_ws.malformed", "_ws.lua.error", "kafkaproto.broken"]
    output = tshark.run("-Y", "tcp.len > 0", "-T", "fields", *(f"-e{name}" for name in names))
    rows = [line.split("\t") for line in output.splitlines()]
    assert len(rows) == 2907
    for api, *errors in rows:
        assert api
        assert not any(errors), api


def test_removed_versions_are_read_and_labelled(tmp_path):
    tshark = Tshark(tmp_path, (DATA / "kafka-3.9.pcap").read_bytes())
    display_filter = f"kafkaproto.removed && !({ERROR_FILTER})"
    lines = tshark.run("-d", "tcp.port==22000,kafkaproto", "-Y", display_filter).splitlines()
    assert len(lines) == 8
    assert "Produce v0 request (removed in Kafka 4.0)" in lines[0]


def test_documented_tshark_commands_work(tmp_path: Path) -> None:
    # This writes the capture that the page's commands read.
    Tshark(tmp_path, load_capture("programs.pcap"))
    _, _, page = (ROOT / "docs" / "traffic.md").read_text("utf-8").partition("## In Wireshark")
    assert "tshark" in page
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(page)


def add_random_exchange(capture: CaptureBuilder, rng: random.Random, *, api_key: int, version: int) -> None:
    request = random_message(rng, BUNDLED.request(api_key).NAME, version)
    response = random_message(rng, BUNDLED.response(api_key).NAME, version)
    if getattr(response, "error_code", None) == ErrorCode.UNSUPPORTED_VERSION:
        # This code would switch an ApiVersions response to version 0.
        response.error_code = 0  # type: ignore[attr-defined]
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
    for number in range(400 * ROUNDS):
        rng = random.Random(f"{seed} wireshark damage {number}")
        api_key, version = rng.choice(REQUESTS)
        valid = kafkaproto.encode_request(random_message(rng, BUNDLED.request(api_key).NAME, version), version)
        # The header stays, or this would be a request of another kind.
        frame = with_length(valid[HEADER_START:BODY_START] + random_damage(rng, valid[BODY_START:]))
        capture.add(frame, kafkaproto.explain_request(frame), by_client=True)
    return capture


def test_damaged_frames_break_off_where_the_codec_does(tmp_path, seed):
    """K5: any input yields fields, trailing bytes, or an error with an offset."""
    capture = build_damaged_requests(seed)
    tshark = Tshark(tmp_path, capture.to_bytes())
    assert tshark.packets("_ws.malformed || _ws.lua.error") == []

    results = list(zip(capture.explanations, tshark.messages(), strict=True))
    readable = [(explanation, message) for explanation, message in results if explanation.fault is None]
    for explanation, message in readable:
        assert find_break_offset(message) is None, explanation

    broken = [(explanation, message) for explanation, message in results if has_length_error(explanation)]
    assert len(broken) > 50 * ROUNDS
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
    (response_line,) = tshark.packets("kafkaproto.unregister_controller_response.error_code == 136")
    header_filter = "kafkaproto.api_key == 94 && kafkaproto.api_version == 0 && kafkaproto.correlation_id == 7"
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
    hello = bytes.fromhex("1603010005 0100000100")
    tls.add(hello, kafkaproto.explain_request(hello), by_client=True)
    assert Tshark(tmp_path, tls.to_bytes()).packets("kafkaproto") == []


def test_raw_sasl_tokens_after_handshake_v0_are_recognized(tmp_path: Path) -> None:
    capture = CaptureBuilder()
    capture.add_request(SaslHandshakeRequest(mechanism="PLAIN"), version=0, correlation_id=1)
    capture.add_response(
        SaslHandshakeResponse(mechanisms=["PLAIN"]), ApiKey.SASL_HANDSHAKE, version=0, correlation_id=1
    )
    for token, by_client in ((b"\0alice\0secret", True), (b"", False)):
        frame = with_length(token)
        capture.add(frame, kafkaproto.explain_request(frame), by_client=by_client)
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
