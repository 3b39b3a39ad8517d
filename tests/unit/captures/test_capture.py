"""K4: captures of any kind are read, and what is missing in them is told."""

from __future__ import annotations

import contextlib
import random
import struct
from collections.abc import Callable

import pytest

from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.headers import ETHERNET, IPV4, LINUX, LINUX_2, LOOP, NULL, RAW
from kafkaproto.captures.pcap_reader import CaptureError, Packet, is_capture, read_packets
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    MetadataRequest,
    MetadataResponse,
    ProduceRequest,
    SaslHandshakeRequest,
    SaslHandshakeResponse,
)
from kafkaproto.protocol.frames import with_length
from tests.golden.captures import capture
from tests.seeding import SEED
from tests.unit.captures.conversations import BUNDLED, CLIENT, SERVER, answer, block, packets, pairs, request, talk
from tests.unit.captures.dump_samples import ANSWER, REQUEST

# -- Files and links


@pytest.mark.parametrize("name", ["ethernet.pcap", "ethernet.pcapng", "ipv6.pcap", "cooked-1.pcap", "cooked-2.pcap"])
def test_captures_of_tcpdump(name: str) -> None:
    found = read_input(BUNDLED, [capture(name)])
    assert pairs(found) == [(REQUEST, ANSWER)]
    assert found.notes == []


def ethernet(data: bytes, tags: bytes = b"") -> bytes:
    return bytes(12) + tags + b"\x08\x00" + data


@pytest.mark.parametrize(
    ("link", "wrapped"),
    [
        (RAW, lambda data: data),
        (IPV4, lambda data: data),
        (NULL, lambda data: b"\x02\0\0\0" + data),
        (LOOP, lambda data: b"\0\0\0\x02" + data),
        (ETHERNET, ethernet),
        (ETHERNET, lambda data: ethernet(data, b"\x81\0\0\x07")),
        (ETHERNET, lambda data: ethernet(data, b"\x88\xa8\0\x07\x81\0\0\x08")),
        (ETHERNET, lambda data: ethernet(data) + bytes(6)),
        (LINUX, lambda data: bytes(14) + b"\x08\0" + data),
        (LINUX_2, lambda data: b"\x08\0" + bytes(18) + data),
    ],
)
def test_links(link: int, wrapped: Callable[[bytes], bytes]) -> None:
    sent = [one._replace(link=link, data=wrapped(one.data)) for one in packets([REQUEST, ANSWER])]
    assert pairs(read_capture(BUNDLED, sent)) == [(REQUEST, ANSWER)]


@pytest.mark.parametrize("order", "<>")
@pytest.mark.parametrize(("magic", "unit"), [(0xA1B2C3D4, 1_000_000), (0xA1B23C4D, 1_000_000_000)])
def test_byte_orders_and_units_of_time(order: str, magic: int, unit: int) -> None:
    data = struct.pack(f"{order}IHHiIII", magic, 2, 4, 0, 0, 65535, RAW)
    data += struct.pack(f"{order}IIII", 7, unit // 2, 3, 9) + b"abc"
    assert is_capture(data)
    assert list(read_packets(data)) == [Packet(1, 7.5, RAW, b"abc", 9)]


@pytest.mark.parametrize("order", "<>")
def test_blocks_of_pcapng(order: str) -> None:
    """Times in an interface's unit, the older and the simple kind of packet, and a section in another byte order."""
    section = block(0x0A0D0D0A, struct.pack(f"{order}IHHq", 0x1A2B3C4D, 1, 0, -1), order)
    unit = struct.pack(f"{order}HHBxxxHHqHH", 9, 1, 3, 14, 8, 100, 0, 0)
    data = section + block(1, struct.pack(f"{order}HHI", RAW, 0, 0) + unit, order)
    data += block(6, struct.pack(f"{order}IIIII", 0, 0, 1500, 4, 4) + b"abcd", order)
    data += block(2, struct.pack(f"{order}HHIIII", 0, 0, 0, 2500, 4, 4) + b"abcd", order)
    data += block(3, struct.pack(f"{order}I", 4) + b"abcd", order) + block(5, bytes(12), order)
    assert is_capture(data)
    assert [(one.number, one.time) for one in read_packets(data + data)] == [
        (1, 101.5), (2, 102.5), (3, 0), (4, 101.5), (5, 102.5), (6, 0),
    ]  # fmt: skip


@pytest.mark.parametrize("name", ["ethernet.pcap", "ethernet.pcapng"])
def test_a_file_that_was_cut_short_keeps_what_it_has(name: str) -> None:
    whole = capture(name)
    all_packets = list(read_packets(whole))
    for size in range(4, len(whole)):
        found: list[Packet] = []
        with contextlib.suppress(CaptureError):
            found += read_packets(whole[:size])
        assert found == all_packets[: len(found)]
    assert "the file ends in" in read_input(BUNDLED, [whole[:-1]]).notes[0]


# -- Connections


def test_packets_in_any_order_sent_again_and_cut_into_pieces() -> None:
    source = random.Random(SEED)
    frames = talk(20)
    sent = packets(frames, most=7)
    sent += source.sample(sent, 30)
    start = sent[:3]
    rest = sent[3:]
    source.shuffle(rest)
    found = read_capture(BUNDLED, start + rest)
    assert sorted(pairs(found)) == sorted(zip(frames[::2], frames[1::2], strict=True)), SEED
    assert found.notes == ["connection 1: some packets were retransmitted"], SEED


def test_sequence_numbers_begin_again_after_4_gib() -> None:
    frames = talk(3)
    sent = [
        one._replace(data=one.data[:24] + ((number + 2**32 - 30) % 2**32).to_bytes(4, "big") + one.data[28:])
        for one in packets(frames)
        for number in [int.from_bytes(one.data[24:28], "big")]
    ]
    assert pairs(read_capture(BUNDLED, sent)) == list(zip(frames[::2], frames[1::2], strict=True))


def test_a_capture_that_begins_in_the_middle() -> None:
    """The first packet has the end of a request; the answer of another request is the first thing that came back."""
    frames = talk(6)
    middle = packets(frames, most=20)[6:]
    found = read_capture(BUNDLED, middle)
    assert pairs(found)[-4:] == list(zip(frames[4::2], frames[5::2], strict=True))
    assert "connection 1: begins before the capture" in found.notes


def test_missing_packets_cost_only_what_they_had() -> None:
    """Whichever packet is missing, all others are read, and the notes say how much isn't there."""
    frames = talk(8)
    expected = set(zip(frames[::2], frames[1::2], strict=True))
    sent = packets(frames)
    for missing in range(3, len(sent) - 2):
        found = read_capture(BUNDLED, sent[:missing] + sent[missing + 1 :])
        assert len(expected - set(pairs(found))) == 1, missing
        assert f"connection 1: {len(frames[missing - 3])} bytes weren't captured" in found.notes, missing


def test_packets_that_were_cut_short() -> None:
    """As tcpdump -s 60 leaves them: how long the frames are is known, so that all are found."""
    frames = talk(8)
    sent = [one._replace(data=one.data[:60]) for one in packets(frames)]
    found = [one for _, one in read_capture(BUNDLED, sent).exchanges]
    assert [one.api_key for one in found] == [94] * 8
    assert [one.request and one.request.size for one in found] == [len(frame) for frame in frames[::2]]
    assert [one.answer and one.answer.size for one in found] == [len(frame) for frame in frames[1::2]]


def test_any_packets_are_read_without_an_error() -> None:
    """K5, for captures: what is damaged or left out raises nothing."""
    whole = list(read_packets(capture("programs.pcap")))
    for number in range(150):
        source = random.Random(f"{SEED} {number}")
        at = source.randrange(len(whole) - 50)
        chosen = [one for one in whole[at : at + 50] if source.random() < 0.9]
        for index in range(0, len(chosen), 5):
            data = bytearray(chosen[index].data)
            data[source.randrange(len(data))] = source.randrange(256)
            chosen[index] = chosen[index]._replace(data=bytes(data[: source.randrange(20, len(data) + 1)]))
        read_capture(BUNDLED, chosen)


def test_every_request_of_real_programs_is_found() -> None:
    found = read_input(BUNDLED, [capture("programs.pcap")])
    assert found.notes == []
    frames = [frame for pair in pairs(found) for frame in pair if frame is not None]
    assert len(frames) == 2907
    assert all(one.api_key is not None for _, one in found.exchanges)


def test_tls_is_told() -> None:
    hello = bytes.fromhex("16030100050100000100")
    found = read_capture(BUNDLED, packets([hello]))
    assert found.exchanges == []
    assert found.notes == [f"skipped 1 packet: TLS, which cannot be read ({CLIENT} to {SERVER})"]


def test_another_protocol_is_told() -> None:
    found = read_capture(BUNDLED, packets([b"GET / HTTP/1.1\r\n\r\n", b"HTTP/1.1 200 OK\r\n\r\n"]))
    assert found.exchanges == []
    assert found.notes == [f"skipped 2 packets: TCP without a recognizable Kafka request ({CLIENT} to {SERVER})"]


# -- Which answer belongs to which request


def test_answers_are_found_by_their_correlation_ids() -> None:
    """Produce with acks 0 has no answer, and an unknown version of ApiVersions is answered in version 0."""
    silent = request(ProduceRequest(acks=0), 9, 1)
    asked = request(MetadataRequest(), 12, 2)
    came = answer(MetadataResponse(), 12, 2)
    newer = request(ApiVersionsRequest(), 4, 3)
    refused = answer(ApiVersionsResponse(error_code=35), 0, 3)
    found = read_capture(BUNDLED, packets([silent + asked + newer, refused + came]))
    assert pairs(found) == [(silent, None), (asked, came), (newer, refused)]
    assert [one.answered_version for _, one in found.exchanges] == [None, 12, 0]


def test_tokens_of_sasl_have_no_header() -> None:
    hand = request(SaslHandshakeRequest(mechanism="PLAIN"), 0, 1)
    shake = answer(SaslHandshakeResponse(mechanisms=["PLAIN"]), 0, 1)
    token = with_length(b"\0alice\0secret")
    done = with_length(b"")
    asked = request(MetadataRequest(), 12, 2)
    came = answer(MetadataResponse(), 12, 2)
    found = read_capture(BUNDLED, packets([hand, shake, token, done, asked, came]))
    assert pairs(found) == [(hand, shake), (token, done), (asked, came)]
    assert [one.api_key for _, one in found.exchanges] == [17, None, 3]


# -- Bytes without packets


def test_frames_alone() -> None:
    second = request(MetadataRequest(), 12, 8)
    assert pairs(read_input(BUNDLED, [REQUEST])) == [(REQUEST, None)]
    assert pairs(read_input(BUNDLED, [REQUEST + second])) == [(REQUEST, None), (second, None)]
    assert pairs(read_input(BUNDLED, [ANSWER])) == [(None, ANSWER)]
    assert pairs(read_input(BUNDLED, [ANSWER, REQUEST])) == [(REQUEST, ANSWER)]


@pytest.mark.parametrize(("frame", "pair"), [(REQUEST, (REQUEST, None)), (ANSWER, (None, ANSWER))])
def test_a_length_that_is_not_there_is_worked_out(frame: bytes, pair: tuple[bytes | None, bytes | None]) -> None:
    found = read_input(BUNDLED, [frame[4:]])
    assert pairs(found) == [pair]
    assert found.notes == ["added the missing length prefix"]
