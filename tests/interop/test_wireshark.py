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
from kafkaproto.protocol.frames import with_length
from kafkaproto.schema.model import MessageKind
from kafkaproto.schema.names import snake_case
from tests.golden.captures import capture
from tests.interop.tshark import FAULTS, Tshark
from tests.property.random_messages import BUNDLED, PAIRS, ROUNDS, random_damage, random_message
from tests.unit.docs.console import ROOT, Session
from tests.unit.docs.pages import Reader
from tests.unit.user_files.samples import DATA

CLIENT = Address("127.0.0.1", 40000)
SERVER = Address("127.0.0.1", 9093)
REQUESTS = [
    (BUNDLED.schema(name).api_key or 0, version)
    for name, version in PAIRS
    if BUNDLED.schema(name).kind is MessageKind.REQUEST
]


class Frames:
    """Frames of one connection, as a capture."""

    def __init__(self, server: Address = SERVER) -> None:
        self._file = io.BytesIO()
        self._written = CaptureWriter(self._file).connection(CLIENT, server, 0)
        self.explained: list[Explanation] = []

    def add(self, frame: bytes, explained: Explanation, *, by_client: bool) -> None:
        self._written.add(frame, len(self.explained) / 1000, by_client=by_client)
        self.explained.append(explained)

    def ask(self, request: Message, version: int, correlation_id: int, client_id: str = "me") -> None:
        frame = kafkaproto.encode_request(request, version, correlation_id=correlation_id, client_id=client_id)
        self.add(frame, kafkaproto.explain_request(frame), by_client=True)

    def answer(self, response: Message, key: int, version: int, correlation_id: int) -> None:
        frame = kafkaproto.encode_response(response, version, correlation_id=correlation_id)
        self.add(frame, kafkaproto.explain_response(frame, key, version), by_client=False)

    def capture(self) -> bytes:
        return self._file.getvalue()


def fields(explained: Explanation) -> Iterator[tuple[str, str]]:
    """Name and bytes of each field that the dissector has to show."""
    message = snake_case(explained.subject.split(" of ")[1].split(",")[0])
    for row in explained.rows:
        if row.kind is Kind.FIELD and row.value not in (None, b""):
            part, _, path = row.path.partition(".")
            steps = [step.partition("[")[0] for step in path.split(".")]
            name = steps[0].removeprefix("request_") if part == "header" else ".".join([message, *steps])
            # The length in front is part of a text's field, so that an empty text has bytes too.
            content = row.raw[row.head :] if isinstance(row.value, bytes) else row.raw
            yield "kafkaproto." + (name if path else "length"), content.hex()


def shown(message: ElementTree.Element) -> Iterator[tuple[str, str]]:
    for field in message.iter("field"):
        if field.get("name", "").startswith("kafkaproto.") and field.get("size") != "0":
            yield field.get("name", ""), field.get("value", "")


def test_every_frame_of_real_programs_is_read(tmp_path: Path) -> None:
    tshark = Tshark(tmp_path, capture("programs.pcap"))
    names = ["kafkaproto.api", "_ws.malformed", "_ws.lua.error", "kafkaproto.broken"]
    lines = tshark.run("-Y", "tcp.len > 0", "-T", "fields", *(word for name in names for word in ("-e", name)))
    found = [line.split("\t") for line in lines.splitlines()]
    assert len(found) == 2907
    assert [line for line in found if not line[0] or any(line[1:])] == []


def test_removed_versions_are_read_and_labelled(tmp_path):
    tshark = Tshark(tmp_path, (DATA / "kafka-3.9.pcap").read_bytes())
    lines = tshark.run("-d", "tcp.port==22000,kafkaproto", "-Y", f"kafkaproto.removed && !({FAULTS})").splitlines()
    assert len(lines) == 8
    assert "Produce v0 request (removed in Kafka 4.0)" in lines[0]


def test_the_page_is_right(tmp_path: Path) -> None:
    """The part of docs/traffic.md on Wireshark, whose commands read a capture that its reader has."""
    Tshark(tmp_path, capture("programs.pcap"))
    _, _, page = (ROOT / "docs" / "traffic.md").read_text("utf-8").partition("## In Wireshark")
    assert "tshark" in page
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(page)


def test_random_frames_are_read_as_by_the_codec(tmp_path: Path, seed: int) -> None:
    """Every request and response in every version."""
    frames = Frames()
    for number in range(ROUNDS):
        for key, version in REQUESTS:
            source = random.Random(f"{seed} wireshark {key} {version} {number}")
            request = random_message(source, BUNDLED.request(key).NAME, version)
            answer = random_message(source, BUNDLED.response(key).NAME, version)
            if getattr(answer, "error_code", 0) == 35:
                answer.error_code = 0  # type: ignore[attr-defined]
            correlation_id = len(frames.explained)
            frames.ask(request, version, correlation_id, "é")
            frames.answer(answer, key, version, correlation_id)
    tshark = Tshark(tmp_path, frames.capture())
    assert tshark.packets(FAULTS) == []
    messages = list(tshark.messages())
    for explained, message in zip(frames.explained, messages, strict=True):
        assert list(shown(message)) == list(fields(explained)), explained


def test_damaged_frames_break_off_where_the_codec_does(tmp_path: Path, seed: int) -> None:
    """K5: any bytes end in fields, in bytes left over, or in a place and a reason."""
    frames = Frames()
    for number in range(400 * ROUNDS):
        source = random.Random(f"{seed} wireshark damage {number}")
        key, version = source.choice(REQUESTS)
        whole = kafkaproto.encode_request(random_message(source, BUNDLED.request(key).NAME, version), version)
        # The header stays, or this would be a request of another kind.
        frame = with_length(whole[4:14] + random_damage(source, whole[14:]))
        frames.add(frame, kafkaproto.explain_request(frame), by_client=True)
    tshark = Tshark(tmp_path, frames.capture())
    assert tshark.packets("_ws.malformed || _ws.lua.error") == []
    both = 0
    for explained, message in zip(frames.explained, tshark.messages(), strict=True):
        broken = message.find(".//field[@name='kafkaproto.broken']")
        if explained.fault is None:
            assert broken is None, explained
        elif re.search(r"\bleft|varint", explained.fault.reason):
            # Kafka has some rules more: what may not be null, and how long texts are at most.
            assert broken is not None, explained
            found = re.match(r"broken at offset (\d+): ", broken.get("showname", ""))
            assert found is not None
            assert int(found[1]) >= explained.fault.offset
            both += 1
    assert both > 50 * ROUNDS


def test_filters(tmp_path: Path) -> None:
    """The header's fields are on requests and answers alike; others carry their message."""
    frames = Frames()
    request = UnregisterControllerRequest(controller_id=9990)
    answer = UnregisterControllerResponse(error_code=136)
    frames.ask(request, 0, 7)
    frames.ask(MetadataRequest(), 12, 8)
    frames.answer(answer, 94, 0, 7)
    tshark = Tshark(tmp_path, frames.capture())
    (asked,) = tshark.packets("kafkaproto.unregister_controller_request.controller_id == 9990")
    (answered,) = tshark.packets("kafkaproto.unregister_controller_response.error_code == 136")
    both = "kafkaproto.api_key == 94 && kafkaproto.api_version == 0 && kafkaproto.correlation_id == 7"
    assert tshark.packets(both) == [asked, answered]
    assert answered.endswith("UnregisterController v0 response: CONTROLLER_ID_NOT_REGISTERED  ")
    # A second pass dissects again, and needn't see the request.
    again = tshark.run("-2", "-R", "kafkaproto.request_in", "-T", "fields", "-e", "kafkaproto.api")
    assert again == "UnregisterController\n"


def test_other_ports_and_other_protocols(tmp_path: Path) -> None:
    frame = bytes.fromhex("00000012005e00000000000700026d65000000270600")
    elsewhere = Frames(Address("::1", 19093))
    elsewhere.add(frame, kafkaproto.explain_request(frame), by_client=True)
    tshark = Tshark(tmp_path, elsewhere.capture())
    assert tshark.packets("kafkaproto") == []
    assert "UnregisterController v0 request" in tshark.run("-d", "tcp.port==19093,kafkaproto")

    tls = Frames()
    hello = bytes.fromhex("1603010005 0100000100")
    tls.add(hello, kafkaproto.explain_request(hello), by_client=True)
    assert Tshark(tmp_path, tls.capture()).packets("kafkaproto") == []


def test_tokens_of_sasl_have_no_header(tmp_path: Path) -> None:
    """After version 0 of SaslHandshake they come as they are, and the requests behind them are requests again."""
    frames = Frames()
    frames.ask(SaslHandshakeRequest(mechanism="PLAIN"), 0, 1)
    frames.answer(SaslHandshakeResponse(mechanisms=["PLAIN"]), 17, 0, 1)
    for token, by_client in ((b"\0alice\0secret", True), (b"", False)):
        frame = with_length(token)
        frames.add(frame, kafkaproto.explain_request(frame), by_client=by_client)
    frames.ask(MetadataRequest(), 12, 2)
    tshark = Tshark(tmp_path, frames.capture())
    assert tshark.packets(FAULTS) == []
    said = [line.split("Kafka ")[1].split(maxsplit=1)[1].strip() for line in tshark.packets("kafkaproto")]
    assert said == [
        "SaslHandshake v0 request", "SaslHandshake v0 response", "SASL token", "SASL token", "Metadata v12 request",
    ]  # fmt: skip
