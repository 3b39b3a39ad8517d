"""Reads whatever people captured: each request in it with its answer, and what couldn't be read."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from kafkaproto.captures.conversations import Conversation, Exchange, is_request, may_be_request
from kafkaproto.captures.frames import Frame
from kafkaproto.captures.packets import PacketError, Segment, guess_link, segment_of
from kafkaproto.captures.pcap_reader import CaptureError, Packet, is_capture, read_packets
from kafkaproto.captures.response_detection import detect_responses
from kafkaproto.captures.tcp_reassembly import Connection, Piece, reassemble
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.sets import SchemaSet

TLS = b"\x16\x03"
"""What a connection with TLS begins with."""


@dataclass(frozen=True, slots=True)
class CapturedConnection:
    """A connection with requests or answers. ``number`` counts from 1.

    The addresses are ``None`` where only the bytes are known that were sent.
    """

    number: int
    client: Address | None = None
    server: Address | None = None


@dataclass(slots=True)
class Capture:
    """What is in a capture. The exchanges are in the order of their time, and ``notes`` say what couldn't be read."""

    dialogues: list[CapturedConnection] = field(default_factory=list)
    exchanges: list[tuple[CapturedConnection, Exchange]] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    def add(self, exchanges: Iterable[Exchange], client: Address | None = None, server: Address | None = None) -> int:
        """Add what was exchanged on one connection. Returns its number."""
        dialogue = CapturedConnection(len(self.dialogues) + 1, client, server)
        self.dialogues.append(dialogue)
        self.exchanges += [(dialogue, exchange) for exchange in exchanges]
        return dialogue.number


def read_input(schemas: SchemaSet, blocks: Sequence[bytes]) -> Capture:
    """Find out what was captured. Each block is a file, a packet, or what one side of a connection sent.

    Whatever the bytes are, this raises no error.
    """
    if not any(blocks):
        return Capture(notes=["there are no bytes"])
    if len(blocks) == 1 and is_capture(blocks[0]):
        return read_capture(schemas, read_packets(blocks[0]))
    links = [guess_link(block) for block in blocks]
    packets = [
        Packet(number, 0.0, link, block, len(block))
        for number, (link, block) in enumerate(zip(links, blocks, strict=True), 1)
        if link is not None
    ]
    return read_capture(schemas, packets, is_whole=False) if packets else _read_frames(schemas, blocks)


# -- Frames without their packets


def _read_frames(schemas: SchemaSet, blocks: Sequence[bytes]) -> Capture:
    found, conversation = Capture(), Conversation(schemas, from_begin=True)
    asked: list[Piece] = []
    answered: list[Piece] = []
    for number, block in enumerate(blocks, 1):
        data, is_from_client = _framed(schemas, block)
        (asked if is_from_client else answered).append(Piece(number, 0.0, data))
        if data != block:
            found.notes.append("there is no length in front, so it was worked out")
    exchanges = [exchange for piece in asked for exchange in conversation.asked(piece)]
    exchanges += [
        exchange for piece in answered for exchange in conversation.answered(piece) if exchange.request is None
    ]
    found.add([*exchanges, *conversation.end()])
    return found


def _framed(schemas: SchemaSet, data: bytes) -> tuple[bytes, bool]:
    """The bytes with a length in front, and whether they are requests. Programs that log a frame often leave it out."""
    forms = (data, with_length(data))
    for form in forms:
        if is_request(schemas, form):
            return form, True
    for form in forms:
        first = form[: LENGTH_BYTES + int.from_bytes(form[:LENGTH_BYTES], "big")]
        if any(detect_responses(schemas, first)):
            return form, False
    return data, may_be_request(schemas, data)


# -- Packets


def read_capture(schemas: SchemaSet, packets: Iterable[Packet], *, is_whole: bool = True) -> Capture:
    """Put together what the packets say. Whatever they are, this raises no error.

    Unless the capture ``is_whole``, somebody chose the packets, so that nothing is said of a connection's begin.
    """
    found = Capture()
    for connection in reassemble(_segments(found, packets)):
        _read_connection(schemas, connection, found, is_whole)
    found.exchanges.sort(key=lambda entry: entry[1].begin)
    return found


def _segments(found: Capture, packets: Iterable[Packet]) -> Iterator[Segment]:
    unread: Counter[str] = Counter()
    try:
        for packet in packets:
            try:
                segment = segment_of(packet)
            except PacketError as error:
                unread[str(error)] += 1
            else:
                if segment is not None:
                    yield segment
    except CaptureError as error:
        found.notes.append(str(error))
    found.notes += [f"packets that can't be read, {reason}: {number}" for reason, number in unread.items()]


def _read_connection(schemas: SchemaSet, connection: Connection, found: Capture, is_whole: bool) -> None:
    sent = {address: list(stream.pieces()) for address, stream in connection.streams.items()}
    if not any(sent.values()):
        return
    between = " and ".join(map(str, connection.streams))
    if any(pieces and pieces[0].data.startswith(TLS) for pieces in sent.values()):
        found.notes.append(f"encrypted by TLS, so that it can't be read: {between}")
        return
    client = connection.client or _asking(schemas, sent)
    if client is None or not sent[client]:
        _read_answers(sent, found, between)
        return
    server = next((address for address in sent if address != client), client)
    conversation = Conversation(schemas, from_begin=connection.client is not None)
    # All requests are read before the answers, since packets may be captured in another order than they came.
    exchanges = [exchange for piece in sent[client] for exchange in conversation.asked(piece)]
    exchanges += [
        exchange for piece in sent[server] for exchange in conversation.answered(piece) if exchange.request is None
    ]
    exchanges += conversation.end()
    if not any(exchange.request for exchange in exchanges):
        found.notes.append(f"no requests between {between}")
        return
    number = found.add(exchanges, client, server)
    missing = sum(piece.missing for pieces in sent.values() for piece in pieces)
    notes = {
        "begins before the capture": is_whole and connection.client is None,
        f"{missing} bytes weren't captured": missing,
        f"{conversation.skipped} bytes belong to no request or answer that could be found": conversation.skipped,
        "some packets were sent again": any(stream.repeated for stream in connection.streams.values()),
    }
    found.notes += [f"connection {number}: {note}" for note, is_so in notes.items() if is_so]


def _asking(schemas: SchemaSet, sent: dict[Address, list[Piece]]) -> Address | None:
    """The address that sent requests."""
    return next(
        (address for address, pieces in sent.items() if any(is_request(schemas, piece.data) for piece in pieces)), None
    )


def _read_answers(sent: dict[Address, list[Piece]], found: Capture, between: str) -> None:
    """Read the answers of a connection of which no request was captured, as far as they have packets of their own."""
    for server, pieces in sent.items():
        whole = [
            piece for piece in pieces if not piece.missing and piece.data == with_length(piece.data[LENGTH_BYTES:])
        ]
        if whole:
            client = next((address for address in sent if address != server), server)
            frames = [Frame(piece.packet, piece.time, piece.data, len(piece.data)) for piece in whole]
            number = found.add([Exchange(None, frame) for frame in frames], client, server)
            found.notes.append(f"connection {number}: the requests weren't captured, which say what answers are")
            return
    found.notes.append(f"no requests between {between}")
