"""Writes the bytes of connections as a pcap file, with synthetic IP and TCP headers."""

from __future__ import annotations

import struct
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address, ip_address
from itertools import chain
from typing import BinaryIO

from kafkaproto.captures.headers import RAW
from kafkaproto.captures.packets import ACK, FIN, PSH, SYN
from kafkaproto.protocol.addresses import PORT_MAX, Address

_FILE_HEADER = struct.Struct("<IHH8xII")
"""Magic number, major and minor version, snapshot length and link type."""
_MAGIC = 0xA1B2C3D4
_MAJOR_VERSION = 2
_MINOR_VERSION = 4
_SNAPSHOT_LENGTH = 262_144

_PACKET_HEADER = struct.Struct("<IIII")
"""Seconds, microseconds, captured length and original length."""

_IPV4_HEADER = struct.Struct(">BxH4xBB2x4s4s")
"""Version with header length, total length, time to live, protocol, source and destination."""
_IPV4_VERSION_AND_LENGTH = 0x45
_IPV6_HEADER = struct.Struct(">B3xHBB16s16s")
"""Version, payload length, next header, hop limit, source and destination."""
_IPV6_VERSION = 0x60
_HOP_LIMIT = 64
_TCP_PROTOCOL = 6

_TCP_HEADER = struct.Struct(">HHIIBBH4x")
"""Both ports, sequence number, acknowledgement number, header length, flags and window."""
_TCP_DATA_OFFSET = 0x50
"""The header length: five 32-bit words, in the upper four bits."""
_TCP_WINDOW = 65_535

_MAX_PAYLOAD_BYTES = 65_000
"""The maximum payload of a packet, leaving space for the headers."""

_INITIAL_SEQUENCE_LIMIT = 2**20
"""Each connection starts at the next sequence number below this limit, so that its SYN does not look retransmitted.

The numbers are small because ``sequence_index`` never treats connections with small numbers as copies of each other.
"""


class CaptureWriter:
    """Writes packets to a pcap file, and flushes the file after each packet so that it can be read at any time."""

    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self._connection_count = 0
        self._open_connections: set[tuple[Address, Address]] = set()
        file.write(_FILE_HEADER.pack(_MAGIC, _MAJOR_VERSION, _MINOR_VERSION, _SNAPSHOT_LENGTH, RAW))

    def connection(self, client: Address, server: Address, time: float) -> WrittenConnection:
        """Write a TCP handshake, and return the new connection. Both hosts must be IP addresses."""
        return WrittenConnection(self, client, server, time)

    def reserve(self, client: Address, server: Address) -> tuple[Address, int]:
        """Return the client's address in the file, and the initial sequence number, for a new connection.

        A client may reuse its port while a proxy still serves the earlier connection. Readers could not separate the
        packets of the two connections, so the later one gets the lowest free port.
        """
        client = self._find_free_address(client, server)
        self._open_connections.add((client, server))
        self._connection_count += 1
        return client, self._connection_count % _INITIAL_SEQUENCE_LIMIT

    def release(self, client: Address, server: Address) -> None:
        """Allow a later connection to have these addresses."""
        self._open_connections.discard((client, server))

    def packet(self, time: float, data: bytes) -> None:
        """Write one packet, which begins with its IP header."""
        seconds = int(time)
        microseconds = int((time - seconds) * 1e6)
        header = _PACKET_HEADER.pack(seconds, microseconds, len(data), len(data))
        self._file.write(header + data)
        self._file.flush()

    def _find_free_address(self, client: Address, server: Address) -> Address:
        for port in chain([client.port], range(1, PORT_MAX + 1)):
            candidate = client._replace(port=port)
            if (candidate, server) not in self._open_connections:
                return candidate
        return client


@dataclass(slots=True)
class _Side:
    """The client or the server of a written connection."""

    address: Address
    packed_host: bytes
    next_sequence: int
    is_open: bool = True


class WrittenConnection:
    """Writes the packets of one TCP connection.

    Checksums are left at zero, as in a capture on a host whose network card computes them.
    """

    def __init__(self, writer: CaptureWriter, client: Address, server: Address, time: float) -> None:
        self._writer = writer
        client, initial_sequence = writer.reserve(client, server)

        client_host = ip_address(client.host)
        server_host = ip_address(server.host)
        self._is_ipv4 = client_host.version == 4 and server_host.version == 4
        if not self._is_ipv4:
            client_host = _map_to_ipv6(client_host)
            server_host = _map_to_ipv6(server_host)
        self._client = _Side(client, client_host.packed, initial_sequence)
        self._server = _Side(server, server_host.packed, initial_sequence)

        self._write_segment(self._client, SYN, time)
        self._write_segment(self._server, SYN | ACK, time)
        self._write_segment(self._client, ACK, time)

    def add(self, data: bytes, time: float, *, by_client: bool) -> None:
        """Write the bytes that one side sent."""
        sender = self._client if by_client else self._server
        for start in range(0, len(data), _MAX_PAYLOAD_BYTES):
            self._write_segment(sender, PSH | ACK, time, payload=data[start : start + _MAX_PAYLOAD_BYTES])

    def end(self, time: float, *, by_client: bool) -> None:
        """Write one side's FIN. When both sides have ended, their addresses are released."""
        sender = self._client if by_client else self._server
        self._write_segment(sender, FIN | ACK, time)
        sender.is_open = False
        if not self._client.is_open and not self._server.is_open:
            self._writer.release(self._client.address, self._server.address)

    def _write_segment(self, sender: _Side, flags: int, time: float, payload: bytes = b"") -> None:
        receiver = self._server if sender is self._client else self._client
        acknowledgement = receiver.next_sequence if flags & ACK else 0
        tcp_header = _TCP_HEADER.pack(
            sender.address.port,
            receiver.address.port,
            sender.next_sequence,
            acknowledgement,
            _TCP_DATA_OFFSET,
            flags,
            _TCP_WINDOW,
        )
        ip_header = self._pack_ip_header(sender.packed_host, receiver.packed_host, len(tcp_header) + len(payload))
        self._writer.packet(time, ip_header + tcp_header + payload)

        next_sequence = sender.next_sequence + len(payload)
        if flags & (SYN | FIN):
            # Each of these flags takes one sequence number.
            next_sequence += 1
        sender.next_sequence = next_sequence % 2**32

    def _pack_ip_header(self, source: bytes, target: bytes, segment_size: int) -> bytes:
        if self._is_ipv4:
            total_size = _IPV4_HEADER.size + segment_size
            return _IPV4_HEADER.pack(_IPV4_VERSION_AND_LENGTH, total_size, _HOP_LIMIT, _TCP_PROTOCOL, source, target)
        return _IPV6_HEADER.pack(_IPV6_VERSION, segment_size, _TCP_PROTOCOL, _HOP_LIMIT, source, target)


def _map_to_ipv6(host: IPv4Address | IPv6Address) -> IPv6Address:
    if isinstance(host, IPv6Address):
        return host
    return IPv6Address(f"::ffff:{host}")
