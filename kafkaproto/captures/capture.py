"""Reads a capture of any size in bounded memory, into requests with their responses and notes on unreadable parts.

Packets are read in windows. Requests are parsed one window late and responses two windows late, so that packets that
were captured out of order can be sorted first. Every packet is counted under one outcome, and each outcome that may
hide a request gets a note.

An *exchange* is a request with its response. A *flow* reads the exchanges of one TCP connection. A *horizon* is the
packet number up to which requests or responses are parsed.
"""

from __future__ import annotations

import math
from collections import Counter, deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from kafkaproto.captures.conversations import Conversation, Exchange
from kafkaproto.captures.flows import REQUEST_CORRELATION_ID, Flow
from kafkaproto.captures.headers import PacketError
from kafkaproto.captures.packet_counts import Outcome, PacketCounts
from kafkaproto.captures.packets import FIN, RST, SYN, guess_link, read_segment
from kafkaproto.captures.pasted_frames import classify_block, drop_chance_frames
from kafkaproto.captures.pcap_reader import CaptureError, Packet, is_capture, read_packets
from kafkaproto.captures.tcp_reassembly import Connection, ConnectionTable
from kafkaproto.captures.tcp_stream import Piece
from kafkaproto.protocol.addresses import Address
from kafkaproto.sets import SchemaSet

WINDOW_BYTES = 4 * 2**20
"""The amount of traffic in one window."""

BACKLOG_BYTES = 32 * 2**20
"""The amount of later traffic that a request without a response may hold back.

After that, the request is listed out of order. All such requests together may take the same amount of memory; beyond
it, the oldest are listed without a response.
"""

INCOMPLETE_FRAME_BYTES = 101 * 2**20
"""The memory limit for all incomplete frames together. Kafka's default limit for a request is 100 MiB."""

MAX_CONNECTIONS = 20_000
"""The limit for open connections. Beyond it, the longest idle connections are ended, and continue as new ones."""

_OVERHEAD_BYTES = 700
"""The approximate memory of the objects around one packet or frame."""

_EXCHANGE_OVERHEAD_BYTES = 2 * _OVERHEAD_BYTES
"""The approximate memory of a waiting exchange, apart from the bytes of its request."""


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
        """Return the connection with the client that a PROXY protocol header named, or unchanged without one."""
        if client is None:
            return self
        return replace(self, client=client, proxy=self.client)


@dataclass(slots=True)
class Capture:
    """The contents of a capture, or of the next part of a streamed capture."""

    dialogues: list[CapturedConnection] = field(default_factory=list)
    """The connections that first appear in this part."""
    exchanges: list[tuple[CapturedConnection, Exchange]] = field(default_factory=list)
    """The exchanges in time order, each with its connection."""
    notes: list[str] = field(default_factory=list)
    """Descriptions of the data that could not be read."""
    packets: Counter[Outcome] = field(default_factory=Counter)
    """The number of packets per outcome in the whole capture. Only the last part has these counts."""
    incomplete_connections: int = 0
    """The number of listed connections that have ended in this part, and some of whose requests could not be read."""

    def add(self, exchanges: Iterable[Exchange], client: Address | None = None, server: Address | None = None) -> int:
        """Add a connection with its exchanges, and return the connection's number."""
        connection = CapturedConnection(len(self.dialogues) + 1, client, server)
        self.dialogues.append(connection)
        for exchange in exchanges:
            self.exchanges.append((connection, exchange))
            exchange.number = len(self.exchanges)
        return connection.number

    def extend(self, part: Capture) -> None:
        """Append the next part of the capture."""
        self.dialogues += part.dialogues
        self.exchanges += part.exchanges
        self.notes += part.notes
        self.packets += part.packets
        self.incomplete_connections += part.incomplete_connections


def read_input(schemas: SchemaSet, blocks: Sequence[bytes]) -> Capture:
    """Read one capture file, several packets, or blocks of frames from one side of a connection each.

    Invalid input results in notes, never in an exception.
    """
    if not any(blocks):
        return Capture(notes=["there are no bytes"])
    if len(blocks) == 1 and is_capture(blocks[0]):
        return read_capture(schemas, read_packets(blocks[0]))

    packets = _find_packets(blocks)
    if not packets:
        return _read_frames(schemas, blocks)

    capture = read_capture(schemas, packets, is_whole=False)
    skipped = PacketCounts()
    skipped.add(Outcome.NOT_A_PACKET, count=len(blocks) - len(packets))
    capture.extend(Capture(notes=list(skipped.format_notes()), packets=skipped.totals))
    return capture


def _find_packets(blocks: Sequence[bytes]) -> list[Packet]:
    """Return the blocks that are complete TCP packets."""
    packets = []
    for number, block in enumerate(blocks, 1):
        link = guess_link(block)
        if link is not None:
            packets.append(Packet(number, time=0.0, link=link, data=block, size=len(block)))
    return packets


def _read_frames(schemas: SchemaSet, blocks: Sequence[bytes]) -> Capture:
    """Read blocks of frames, without packet headers, as one connection."""
    capture = Capture()
    client_pieces: list[Piece] = []
    server_pieces: list[Piece] = []
    correlation_ids: set[bytes] = set()
    for number, block in enumerate(blocks, 1):
        data, is_from_client = classify_block(schemas, block, correlation_ids)
        piece = Piece(number, time=0.0, data=data)
        if is_from_client:
            client_pieces.append(piece)
            correlation_ids.add(data[REQUEST_CORRELATION_ID])
        else:
            server_pieces.append(piece)
        if data != block:
            capture.notes.append("added the missing length prefix")

    conversation = Conversation(schemas, from_begin=True)
    exchanges: list[Exchange] = []
    # All requests come first, so that a response is matched even if its block precedes that of its request.
    for piece in client_pieces:
        exchanges += conversation.add_client_piece(piece)
    for piece in server_pieces:
        # An exchange with a request is already in the list.
        exchanges += [exchange for exchange in conversation.add_server_piece(piece) if not exchange.request]
    exchanges += conversation.end()

    recognized, skipped_bytes = drop_chance_frames(schemas, exchanges)
    capture.add(recognized)
    capture.notes += conversation.describe_losses(skipped_bytes)
    return capture


def read_capture(schemas: SchemaSet, packets: Iterable[Packet], *, is_whole: bool = True) -> Capture:
    """Read all packets, and return the parts of `stream_capture` as one capture."""
    capture = Capture()
    for part in stream_capture(schemas, packets, is_whole=is_whole):
        capture.extend(part)
    # The stream yields an exchange out of order if it waited too long for its response.
    capture.exchanges.sort(key=_get_exchange_number)
    return capture


def _get_exchange_number(entry: tuple[CapturedConnection, Exchange]) -> int:
    _, exchange = entry
    return exchange.number


def stream_capture(schemas: SchemaSet, packets: Iterable[Packet], *, is_whole: bool = True) -> Iterator[Capture]:
    """Yield the capture in consecutive parts.

    Invalid input results in notes, never in an exception. Pass ``is_whole=False`` if the user selected the packets; a
    missing TCP handshake then gets no note.
    """
    table = ConnectionTable()
    counts = PacketCounts()
    timeline = _Timeline(schemas, table, counts, is_whole=is_whole)
    file_errors = []
    packets_without_payload = 0
    window_bytes = 0
    # The numbers of the last packets of the previous window, and of the window before it.
    request_horizon = 0
    response_horizon = 0

    try:
        for packet in packets:
            try:
                segment = read_segment(packet)
            except PacketError as error:
                counts.add(error.outcome, error.example)
                continue

            # Packets with payload are counted when their connection ends, and its outcome is known.
            if not segment.size:
                packets_without_payload += 1
                if not segment.flags & (SYN | FIN | RST):
                    continue

            new_connection = table.add(segment)
            if new_connection is not None:
                timeline.flows.append(_NumberedFlow(schemas, new_connection))

            window_bytes += len(segment.data) + _OVERHEAD_BYTES
            if window_bytes >= WINDOW_BYTES:
                # Responses are parsed two windows late, so there is no horizon for them in the first two windows.
                if response_horizon:
                    yield timeline.advance(request_horizon, response_horizon)
                window_bytes = 0
                response_horizon = request_horizon
                request_horizon = packet.number
    except CaptureError as error:
        file_errors.append(str(error))

    last_part = timeline.advance(request_horizon=math.inf, response_horizon=math.inf)
    counts.add(Outcome.NO_PAYLOAD, count=packets_without_payload)
    last_part.notes = [*file_errors, *counts.format_notes(), *last_part.notes]
    last_part.packets = counts.totals
    yield last_part


_UNNUMBERED = CapturedConnection(number=0)
"""The label of a flow that has had no exchange. Real connections are numbered from 1."""


class _NumberedFlow(Flow):
    """A flow with the numbered connection under which its exchanges are listed."""

    def __init__(self, schemas: SchemaSet, connection: Connection) -> None:
        super().__init__(schemas, connection)
        self.label = _UNNUMBERED
        """The numbered connection, which is assigned at the flow's first exchange."""
        self.labelled_addresses: tuple[Address, Address] | None = None
        """The flow's addresses when the label was assigned. They were a guess if the flow had no requests yet."""


_Entry = tuple[_NumberedFlow, Exchange]


def _get_exchange_begin(entry: _Entry) -> tuple[float, int]:
    _, exchange = entry
    return exchange.begin


def _find_idle_horizon(flows: Iterable[Flow]) -> int:
    """Return the packet number after which only `MAX_CONNECTIONS` flows were active, or 0 if all flows fit."""
    last_packets = sorted(flow.connection.last_packet for flow in flows)
    last_packets_of_excess_flows = last_packets[:-MAX_CONNECTIONS]
    return max(last_packets_of_excess_flows, default=0)


class _Timeline:
    """Numbers the exchanges of all connections by time, and releases them when they are complete."""

    def __init__(self, schemas: SchemaSet, table: ConnectionTable, counts: PacketCounts, *, is_whole: bool) -> None:
        self._schemas = schemas
        self._table = table
        self._counts = counts
        self._is_whole = is_whole
        self.flows: list[_NumberedFlow] = []
        self._connection_count = 0
        self._exchange_count = 0
        self._unnumbered: list[_Entry] = []
        self._windows: deque[deque[_Entry]] = deque()
        """The numbered exchanges that are not yet released, in order, grouped by the window that numbered them."""
        self._overdue: list[_Entry] = []
        """The exchanges that waited for longer than `BACKLOG_BYTES` allows, and no longer hold back later ones."""

    def advance(self, request_horizon: float, response_horizon: float) -> Capture:
        """Read requests and responses up to these packet numbers, and return the next part of the capture."""
        part = Capture()
        self._read_flows(part, request_horizon, response_horizon)
        self._limit_incomplete_frames(part)
        self._number_exchanges(response_horizon)
        for flow, exchange in self._release_exchanges():
            if exchange.response is None and flow.conversation is not None:
                flow.conversation.forget(exchange)
            part.exchanges.append((flow.label, exchange))
        return part

    def _read_flows(self, part: Capture, request_horizon: float, response_horizon: float) -> None:
        """Collect the new exchanges of all flows, and close the flows that have ended."""
        flows = list(self._separate_flows())
        self.flows = []
        idle_horizon = _find_idle_horizon(flows)
        is_end_of_capture = response_horizon == math.inf

        for flow in flows:
            connection = flow.connection
            exchanges = []
            if any(stream.parts for stream in connection.streams.values()):
                exchanges = flow.read(request_horizon, response_horizon)

            should_close = connection.is_closed or connection.last_packet <= idle_horizon or is_end_of_capture
            # A flow stays open until all of its packets have been read.
            has_ended = should_close and connection.last_packet <= response_horizon
            if has_ended:
                exchanges += flow.end()

            if exchanges and flow.labelled_addresses != flow.addresses:
                self._assign_label(flow)
                part.dialogues.append(flow.label)
            self._unnumbered += [(flow, exchange) for exchange in exchanges]

            if has_ended:
                self._close_flow(flow, part)
            else:
                self.flows.append(flow)

    def _separate_flows(self) -> Iterator[_NumberedFlow]:
        """Yield each flow, followed by a new flow for each connection that was mistaken for a copy of it."""
        for flow in self.flows:
            yield flow
            for connection in self._table.separate(flow.connection):
                yield _NumberedFlow(self._schemas, connection)

    def _assign_label(self, flow: _NumberedFlow) -> None:
        self._connection_count += 1
        client, server = flow.addresses
        label = CapturedConnection(self._connection_count, client, server, tunnel=flow.connection.tunnel)
        flow.label = label.with_original_client(flow.original_client)
        flow.labelled_addresses = flow.addresses

    def _close_flow(self, flow: _NumberedFlow, part: Capture) -> None:
        """Count the flow's packets under their outcome, add its notes, and remove its connection."""
        packet_count = flow.connection.payload_packets
        if flow.label.number:
            self._counts.add(Outcome.READ, count=packet_count)
            part.notes += flow.notes(flow.label.number, is_whole=self._is_whole)
            part.incomplete_connections += flow.has_unread_requests
        else:
            outcome, example = flow.diagnose()
            self._counts.add(outcome, example, count=packet_count)
        self._table.remove(flow.connection)

    def _limit_incomplete_frames(self, part: Capture) -> None:
        """Truncate the largest incomplete frames, until the rest fit into `INCOMPLETE_FRAME_BYTES`."""
        cutters = []
        for flow in self.flows:
            if flow.conversation is not None:
                both_sides = (flow.conversation.requests, flow.conversation.responses)
                cutters += [cutter for cutter in both_sides if cutter.buffered]

        total_bytes = 0
        for cutter in sorted(cutters, key=lambda cutter: cutter.buffered):
            total_bytes += cutter.buffered
            if total_bytes > INCOMPLETE_FRAME_BYTES:
                part.notes.append(f"skipped the body of a frame of more than {cutter.buffered} bytes to save memory")
                cutter.truncate()

    def _number_exchanges(self, horizon: float) -> None:
        """Number the exchanges in time order, up to the last one that begins at or before packet ``horizon``."""
        entries = sorted(self._unnumbered, key=_get_exchange_begin)
        count = len(entries)
        while count:
            _, exchange = entries[count - 1]
            _, packet = exchange.begin
            if packet <= horizon:
                break
            count -= 1

        window = deque(entries[:count])
        for _, exchange in window:
            self._exchange_count += 1
            exchange.number = self._exchange_count
        self._windows.append(window)
        self._unnumbered = entries[count:]

    def _release_exchanges(self) -> Iterator[_Entry]:
        """Yield the finished overdue exchanges, then the others in order until one still awaits its response."""
        if len(self._windows) * WINDOW_BYTES > BACKLOG_BYTES:
            self._overdue += self._windows.popleft()
        yield from self._take_finished_overdue()

        while self._windows:
            window = self._windows[0]
            while window:
                flow, exchange = window[0]
                if flow.awaits_response(exchange):
                    return
                yield window.popleft()
            self._windows.popleft()

    def _take_finished_overdue(self) -> list[_Entry]:
        """Remove and return the overdue exchanges that await no response, or that exceed the memory limit."""
        waiting: list[_Entry] = []
        finished: list[_Entry] = []
        waiting_bytes = 0
        # The newest come first, so that the memory limit ends the wait of the oldest.
        for flow, exchange in reversed(self._overdue):
            if waiting_bytes < BACKLOG_BYTES and flow.awaits_response(exchange):
                waiting.append((flow, exchange))
                if exchange.request is not None:
                    waiting_bytes += len(exchange.request.data) + _EXCHANGE_OVERHEAD_BYTES
            else:
                finished.append((flow, exchange))
        self._overdue = waiting[::-1]
        return finished[::-1]
