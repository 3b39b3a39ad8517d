"""Writes the bytes of connections as a pcap file, with the headers that packets have."""

from __future__ import annotations

import struct
from ipaddress import IPv4Address, IPv6Address, ip_address
from itertools import chain
from typing import BinaryIO

from kafkaproto.captures.headers import RAW
from kafkaproto.captures.packets import ACK, FIN, PSH, SYN
from kafkaproto.protocol.addresses import PORT_MAX, Address

_MAGIC, _MOST = 0xA1B2C3D4, 262_144
_PAYLOAD = 65_000
"""The maximum payload of a packet, leaving space for the headers."""

_INITIAL_NUMBERS = 2**20
"""Each connection starts at the next sequence number below this, so that its SYN does not look retransmitted.
The numbers are small because ``sequence_index`` does not take connections with small numbers for copies."""


class CaptureWriter:
    """Writes packets into a file, which can be read after each of them."""

    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self._connections = 0
        self._open: set[tuple[Address, Address]] = set()
        file.write(struct.pack("<IHHiIII", _MAGIC, 2, 4, 0, 0, _MOST, RAW))

    def connection(self, client: Address, server: Address, time: float) -> WrittenConnection:
        """Write how a connection is made between these addresses, which are those of IP."""
        return WrittenConnection(self, client, server, time)

    def reserve(self, client: Address, server: Address) -> tuple[Address, int]:
        """Returns the client's address in the file, and the initial sequence number, for a new connection.

        A client may reuse its port while a proxy still serves the earlier connection. Readers could not separate the
        packets of the two, so the later one gets the lowest free port.
        """
        ports = chain([client.port], range(1, PORT_MAX + 1))
        candidates = (client._replace(port=port) for port in ports)
        free = next((candidate for candidate in candidates if (candidate, server) not in self._open), client)
        self._open.add((free, server))
        self._connections += 1
        return free, self._connections % _INITIAL_NUMBERS

    def release(self, client: Address, server: Address) -> None:
        """Allow a later connection to have these addresses."""
        self._open.discard((client, server))

    def packet(self, time: float, data: bytes) -> None:
        """Write one packet, which begins with its header of IP."""
        seconds = int(time)
        self._file.write(struct.pack("<IIII", seconds, int((time - seconds) * 1e6), len(data), len(data)) + data)
        self._file.flush()


class WrittenConnection:
    """One connection in the file. Checksums are left at zero, as where a network card works them out."""

    def __init__(self, writer: CaptureWriter, client: Address, server: Address, time: float) -> None:
        self._writer = writer
        client, initial_number = writer.reserve(client, server)
        self._addresses = client, server
        self._open_sides = {0, 1}
        hosts = ip_address(client.host), ip_address(server.host)
        self._is_ipv4 = all(host.version == 4 for host in hosts)
        self._hosts = tuple(host.packed if self._is_ipv4 else _as_ipv6(host).packed for host in hosts)
        self._ports = client.port, server.port
        self._next = [initial_number, initial_number]
        self._segment(0, SYN, time)
        self._segment(1, SYN | ACK, time)
        self._segment(0, ACK, time)

    def add(self, data: bytes, time: float, *, by_client: bool) -> None:
        """Write what one side sent."""
        for start in range(0, len(data), _PAYLOAD):
            self._segment(0 if by_client else 1, PSH | ACK, time, data[start : start + _PAYLOAD])

    def end(self, time: float, *, by_client: bool) -> None:
        """Write that one side sends nothing more."""
        side = 0 if by_client else 1
        self._segment(side, FIN | ACK, time)
        self._open_sides.discard(side)
        if not self._open_sides:
            self._writer.release(*self._addresses)

    def _segment(self, side: int, flags: int, time: float, data: bytes = b"") -> None:
        source, target = side, 1 - side
        size = 20 + len(data)
        tcp = struct.pack(
            ">HHIIBBHHH", self._ports[source], self._ports[target], self._next[source],
            self._next[target] if flags & ACK else 0, 5 << 4, flags, 65_535, 0, 0,
        )  # fmt: skip
        if self._is_ipv4:
            ip = struct.pack(">BBHHHBBH", 4 << 4 | 5, 0, 20 + size, 0, 0, 64, 6, 0)
        else:
            ip = struct.pack(">IHBB", 6 << 28, size, 6, 64)
        self._writer.packet(time, ip + self._hosts[source] + self._hosts[target] + tcp + data)
        self._next[source] = (self._next[source] + len(data) + (flags & (SYN | FIN) != 0)) % 2**32


def _as_ipv6(host: IPv4Address | IPv6Address) -> IPv6Address:
    return host if isinstance(host, IPv6Address) else IPv6Address(f"::ffff:{host}")
