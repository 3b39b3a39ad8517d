"""Reads a capture of any size in bounded memory: each request with its response, and notes on what is unreadable.

Packets are read in windows. Requests are parsed one window late and responses two, so that packets captured out of
order find their place. Every packet is counted under one outcome, and each outcome that may hide a request gets a note.
"""

from __future__ import annotations

import math
from collections import Counter, deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from kafkaproto.captures.conversations import Conversation, Exchange, is_request, may_be_request
from kafkaproto.captures.flows import Flow
from kafkaproto.captures.headers import PacketError
from kafkaproto.captures.packet_counts import Outcome, PacketCounts
from kafkaproto.captures.packets import FIN, RST, SYN, guess_link, read_segment
from kafkaproto.captures.pcap_reader import CaptureError, Packet, is_capture, read_packets
from kafkaproto.captures.preamble import TLS as TLS  # noqa: PLC0414 - a re-export
from kafkaproto.captures.proxy_protocol import SIGNATURES
from kafkaproto.captures.response_detection import detect_responses
from kafkaproto.captures.tcp_reassembly import ConnectionTable, Piece
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.sets import SchemaSet

WINDOW_BYTES = 4 * 2**20

BACKLOG_BYTES = 32 * 2**20
"""After this much later traffic, a request that awaits its response is listed out of order instead of blocking the
rest. Such requests may take this much memory together; beyond that the oldest count as unanswered."""

INCOMPLETE_FRAME_BYTES = 101 * 2**20
"""Memory for all incomplete frames. Kafka's default limit for a request is 100 MiB."""

MAX_CONNECTIONS = 20_000
"""Beyond this many open connections, the longest idle ones are ended; they continue as new ones."""

_OVERHEAD = 700
"""The approximate memory of the objects around one packet or frame."""


@dataclass(frozen=True, slots=True)
class CapturedConnection:
    """A connection with requests or responses, numbered from 1. Bare frames have no addresses.

    ``proxy`` is the load balancer whose PROXY protocol header named the client. ``tunnel`` describes the tunnels that
    the connection was captured in.
    """

    number: int
    client: Address | None = None
    server: Address | None = None
    proxy: Address | None = None
    tunnel: str = ""

    def with_original_client(self, client: Address | None) -> CapturedConnection:
        """The connection with the client that a PROXY protocol header named, if any."""
        return self if client is None else replace(self, client=client, proxy=self.client)


@dataclass(slots=True)
class Capture:
    """A capture, or the next part of one: new connections, exchanges in time order, and what could not be read."""

    dialogues: list[CapturedConnection] = field(default_factory=list)
    exchanges: list[tuple[CapturedConnection, Exchange]] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    packets: Counter[Outcome] = field(default_factory=Counter)
    """What became of the packets of the whole capture. Only its last part has this."""

    def add(self, exchanges: Iterable[Exchange], client: Address | None = None, server: Address | None = None) -> int:
        """Add the exchanges of one connection. Returns its number."""
        connection = CapturedConnection(len(self.dialogues) + 1, client, server)
        self.dialogues.append(connection)
        for exchange in exchanges:
            self.exchanges.append((connection, exchange))
            exchange.number = len(self.exchanges)
        return connection.number

    def extend(self, part: Capture) -> None:
        self.dialogues += part.dialogues
        self.exchanges += part.exchanges
        self.notes += part.notes
        self.packets += part.packets


def read_input(schemas: SchemaSet, blocks: Sequence[bytes]) -> Capture:
    """Read blocks that are a capture file, packets, or the bytes of one side of a connection each. Never raises."""
    if not any(blocks):
        return Capture(notes=["there are no bytes"])
    if len(blocks) == 1 and is_capture(blocks[0]):
        return read_capture(schemas, read_packets(blocks[0]))
    packets = [
        Packet(number, 0.0, link, block, len(block))
        for number, block in enumerate(blocks, 1)
        if (link := guess_link(block)) is not None
    ]
    if not packets:
        return _read_frames(schemas, blocks)
    capture = read_capture(schemas, packets, is_whole=False)
    others = PacketCounts()
    others.add(Outcome.NOT_A_PACKET, count=len(blocks) - len(packets))
    capture.extend(Capture(notes=list(others.format_notes()), packets=others.totals))
    return capture


def _read_frames(schemas: SchemaSet, blocks: Sequence[bytes]) -> Capture:
    capture, conversation = Capture(), Conversation(schemas, from_begin=True)
    requests: list[Piece] = []
    responses: list[Piece] = []
    for number, block in enumerate(blocks, 1):
        data, is_from_client = _as_frames(schemas, block)
        (requests if is_from_client else responses).append(Piece(number, 0.0, data))
        if data != block:
            capture.notes.append("added the missing length prefix")
    exchanges = [exchange for piece in requests for exchange in conversation.asked(piece)]
    exchanges += [exchange for piece in responses for exchange in conversation.answered(piece) if not exchange.request]
    capture.add([*exchanges, *conversation.end()])
    capture.notes += conversation.describe_losses()
    return capture


def _as_frames(schemas: SchemaSet, data: bytes) -> tuple[bytes, bool]:
    """The bytes with their length prefix, which logs often omit, and whether they are requests."""
    if data.startswith(SIGNATURES):
        return data, True
    forms = (data, with_length(data))
    for form in forms:
        if is_request(schemas, form):
            return form, True
    for form in forms:
        if any(detect_responses(schemas, form[: LENGTH_BYTES + int.from_bytes(form[:LENGTH_BYTES])])):
            return form, False
    return data, may_be_request(schemas, data)


def read_capture(schemas: SchemaSet, packets: Iterable[Packet], *, is_whole: bool = True) -> Capture:
    """All parts of `stream_capture` at once."""
    capture = Capture()
    for part in stream_capture(schemas, packets, is_whole=is_whole):
        capture.extend(part)
    capture.exchanges.sort(key=lambda entry: entry[1].number)
    return capture


def stream_capture(schemas: SchemaSet, packets: Iterable[Packet], *, is_whole: bool = True) -> Iterator[Capture]:
    """The capture in consecutive parts. Never raises.

    Unless ``is_whole``, the user selected the packets, so a missing TCP handshake is not worth a note.
    """
    table, counts, notes = ConnectionTable(), PacketCounts(), []
    timeline = _Timeline(schemas, table, counts, is_whole)
    size = previous = before_previous = without_payload = 0
    try:
        for packet in packets:
            try:
                segment = read_segment(packet)
            except PacketError as error:
                counts.add(error.outcome, error.example)
                continue
            # Packets with payload are counted when their connection ends, and its outcome is known.
            if not segment.size:
                without_payload += 1
                if not segment.flags & (SYN | FIN | RST):
                    continue
            if (connection := table.add(segment)) is not None:
                timeline.flows.append(_NumberedFlow(schemas, connection))
            size += len(segment.data) + _OVERHEAD
            if size >= WINDOW_BYTES:
                if before_previous:
                    yield timeline.advance(previous, before_previous)
                size, previous, before_previous = 0, packet.number, previous
    except CaptureError as error:
        notes.append(str(error))
    last = timeline.advance(math.inf, math.inf)
    counts.add(Outcome.NO_PAYLOAD, count=without_payload)
    last.notes[:0] = [*notes, *counts.format_notes()]
    last.packets = counts.totals
    yield last


class _NumberedFlow(Flow):
    label = CapturedConnection(0)
    """Replaced at the flow's first exchange."""
    labelled_addresses: tuple[Address, Address] | None = None
    """The flow's addresses then. They were a guess if it had no requests yet."""


_Entry = tuple[_NumberedFlow, Exchange]


class _Timeline:
    """Numbers the exchanges of all connections by time, and releases them when they are complete."""

    def __init__(self, schemas: SchemaSet, table: ConnectionTable, counts: PacketCounts, is_whole: bool) -> None:
        self._schemas = schemas
        self.flows: list[_NumberedFlow] = []
        self._table, self._counts, self._is_whole = table, counts, is_whole
        self._connections = self._exchanges = 0
        self._unnumbered: list[_Entry] = []
        self._windows: deque[deque[_Entry]] = deque()
        self._overdue: list[_Entry] = []

    def advance(self, request_horizon: float, response_horizon: float) -> Capture:
        part = Capture()
        self._read_flows(part, request_horizon, response_horizon)
        self._limit_incomplete_frames(part)
        self._number(response_horizon)
        for flow, exchange in self._release():
            if exchange.answer is None and flow.conversation is not None:
                flow.conversation.forget(exchange)
            part.exchanges.append((flow.label, exchange))
        return part

    def _read_flows(self, part: Capture, request_horizon: float, response_horizon: float) -> None:
        flows, self.flows = list(self._separate_flows()), []
        idle = max(sorted(flow.connection.last_packet for flow in flows)[:-MAX_CONNECTIONS], default=0)
        for flow in flows:
            connection = flow.connection
            has_data = any(stream.parts for stream in connection.streams.values())
            exchanges = flow.read(request_horizon, response_horizon) if has_data else []
            is_over = connection.is_closed or connection.last_packet <= idle or response_horizon == math.inf
            ends = is_over and connection.last_packet <= response_horizon
            if ends:
                exchanges += flow.end()
            if exchanges and flow.labelled_addresses != flow.addresses:
                self._label(flow)
                part.dialogues.append(flow.label)
            self._unnumbered += [(flow, exchange) for exchange in exchanges]
            if ends:
                self._close(flow, part)
            else:
                self.flows.append(flow)

    def _separate_flows(self) -> Iterator[_NumberedFlow]:
        """Each flow, then the connections that had been taken for its copies."""
        for flow in self.flows:
            yield flow
            for connection in self._table.separate(flow.connection):
                yield _NumberedFlow(self._schemas, connection)

    def _label(self, flow: _NumberedFlow) -> None:
        self._connections += 1
        label = CapturedConnection(self._connections, *flow.addresses, tunnel=flow.connection.tunnel)
        flow.label = label.with_original_client(flow.original_client)
        flow.labelled_addresses = flow.addresses

    def _close(self, flow: _NumberedFlow, part: Capture) -> None:
        count = flow.connection.payload_packets
        if flow.label.number:
            self._counts.add(Outcome.READ, count=count)
            part.notes += flow.notes(flow.label.number, is_whole=self._is_whole)
        else:
            self._counts.add(*flow.diagnose(), count=count)
        self._table.remove(flow.connection)

    def _limit_incomplete_frames(self, part: Capture) -> None:
        conversations = (flow.conversation for flow in self.flows if flow.conversation is not None)
        cutters = [cutter for sides in conversations for cutter in (sides.requests, sides.responses) if cutter.buffered]
        total = 0
        for cutter in sorted(cutters, key=lambda cutter: cutter.buffered):
            total += cutter.buffered
            if total > INCOMPLETE_FRAME_BYTES:
                part.notes.append(f"skipped the body of a frame of more than {cutter.buffered} bytes to save memory")
                cutter.truncate()

    def _number(self, horizon: float) -> None:
        entries = sorted(self._unnumbered, key=lambda entry: entry[1].begin)
        count = len(entries)
        while count and entries[count - 1][1].begin[1] > horizon:
            count -= 1
        self._unnumbered = entries[count:]
        self._windows.append(deque(entries[:count]))
        for _, exchange in self._windows[-1]:
            self._exchanges += 1
            exchange.number = self._exchanges

    def _release(self) -> Iterator[_Entry]:
        if len(self._windows) * WINDOW_BYTES > BACKLOG_BYTES:
            self._overdue += self._windows.popleft()
        size, waiting, done = 0, list[_Entry](), list[_Entry]()
        for flow, exchange in reversed(self._overdue):
            waits = size < BACKLOG_BYTES and flow.awaits_response(exchange)
            if waits and exchange.request is not None:
                size += len(exchange.request.data) + 2 * _OVERHEAD
            (waiting if waits else done).append((flow, exchange))
        self._overdue = waiting[::-1]
        yield from reversed(done)
        while self._windows:
            window = self._windows[0]
            while window:
                flow, exchange = window[0]
                if flow.awaits_response(exchange):
                    return
                yield window.popleft()
            self._windows.popleft()
