"""Reads the packets of pcap and pcapng files, which tcpdump, Wireshark and others write.

``read_packets`` yields all complete packets before it raises ``CaptureError``, so a truncated file remains useful.
"""

from __future__ import annotations

import io
import struct
import zlib
from collections.abc import Iterator
from typing import IO, NamedTuple

from kafkaproto.errors import KafkaProtoError

# The magic number of a pcap file determines its time unit.
_PCAP = {0xA1B2C3D4: 1e-6, 0xA1B23C4D: 1e-9}
_PCAP_HEADER, _PCAP_PACKET = "IHHiIII", "IIII"

_SECTION, _INTERFACE, _OLD_PACKET, _SIMPLE_PACKET, _PACKET = 0x0A0D0D0A, 1, 2, 3, 6
_WITHOUT_PACKETS = {_SECTION, 4, 5, 10, 0x80000001}
"""The other block types are name resolution, interface statistics, decryption secrets, and macOS's process list."""
_SECTION_MAGIC = 0x1A2B3C4D
_END_OF_OPTIONS, _TIME_UNIT, _TIME_OFFSET = 0, 9, 14
_MIN_BLOCK, _MAX_BLOCK = 12, 16 * 2**20

UNKNOWN_BLOCK = -1
"""The link type of a pcapng block of an unknown type, which may hold packets. Its data is that type, big-endian."""

new_tuple = tuple.__new__
"""Builds a named tuple in half the time of its constructor, for the code that runs once per packet."""


class CaptureError(KafkaProtoError):
    """The rest of a capture is unreadable. The message has the position and the reason."""


class Packet(NamedTuple):
    """A packet as it was captured.

    * ``number`` counts from 1, as in Wireshark.
    * ``time`` is in seconds, and 0 if it isn't known.
    * ``link`` is the link type, which determines the first header.
    * ``size`` is the original length. ``data`` is shorter if the capture truncated the packet.
    """

    number: int
    time: float
    link: int
    data: bytes
    size: int


def is_capture(data: bytes) -> bool:
    """Whether the bytes are a pcap or pcapng file."""
    return _byte_order(data) != "" or data[:4] == struct.pack("<I", _SECTION)


def read_packets(data: bytes | IO[bytes]) -> Iterator[Packet]:
    """The packets of a pcap or pcapng file, given as bytes or a buffered stream. Raises ``CaptureError``."""
    file = io.BytesIO(data) if isinstance(data, bytes | bytearray | memoryview) else data
    try:
        start = file.read(_MIN_BLOCK)
        yield from (_read_pcap if _byte_order(start) else _read_pcapng)(start, file)
    except (OSError, EOFError, zlib.error) as error:
        raise CaptureError(f"cannot read the rest of the file: {error}") from None


def _byte_order(data: bytes) -> str:
    """The byte order of a pcap file, as ``struct`` spells it. Empty for anything else."""
    for order in "<>":
        if len(data) >= 4 and struct.unpack(f"{order}I", data[:4])[0] in _PCAP:
            return order
    return ""


def _read_pcap(start: bytes, file: IO[bytes]) -> Iterator[Packet]:
    order = _byte_order(start)
    header, record = struct.Struct(order + _PCAP_HEADER), struct.Struct(order + _PCAP_PACKET)
    start += file.read(header.size - len(start))
    if len(start) < header.size:
        raise CaptureError("the file ends in the pcap header")
    magic, _, _, _, _, _, link = header.unpack(start)
    link &= 0xFFFF  # the upper bits describe a trailing checksum
    number, unit = 0, _PCAP[magic]
    while start := file.read(record.size):
        number += 1
        if len(start) < record.size:
            raise CaptureError(f"the file ends in the header of packet {number}")
        seconds, fraction, captured, size = record.unpack(start)
        if captured > _MAX_BLOCK:
            raise CaptureError(f"invalid length {captured} of packet {number}")
        data = file.read(captured)
        if len(data) < captured:
            raise CaptureError(f"the file ends in packet {number}")
        yield new_tuple(Packet, (number, seconds + fraction * unit, link, data, size))


class _Interface(NamedTuple):
    link: int
    unit: float
    offset: int
    snapshot_length: int


def _read_pcapng(start: bytes, file: IO[bytes]) -> Iterator[Packet]:
    at, number, order = 0, 0, "<"
    interfaces: list[_Interface] = []
    while start:
        if len(start) < _MIN_BLOCK:
            raise CaptureError(f"the file ends in the header of the block at byte {at}")
        (kind,) = struct.unpack_from(f"{order}I", start)
        if kind == _SECTION:
            order = "<" if struct.unpack_from("<I", start, 8)[0] == _SECTION_MAGIC else ">"
            interfaces = []
        (size,) = struct.unpack_from(f"{order}I", start, 4)
        if not _MIN_BLOCK <= size <= _MAX_BLOCK or size % 4:
            raise CaptureError(f"invalid length {size} of the block at byte {at}")
        block = start + file.read(size - _MIN_BLOCK)
        if len(block) < size:
            raise CaptureError(f"the file ends in the block at byte {at}")
        body = block[8:-4]
        try:
            if kind == _INTERFACE:
                interfaces.append(_interface(body, order))
            elif kind in (_PACKET, _OLD_PACKET, _SIMPLE_PACKET):
                number += 1
                yield _packet(kind, body, order, number, interfaces)
            elif kind not in _WITHOUT_PACKETS:
                number += 1
                yield Packet(number, 0.0, UNKNOWN_BLOCK, kind.to_bytes(4), size)
        except (struct.error, IndexError):
            raise CaptureError(f"the block at byte {at} is incomplete") from None
        at += size
        start = file.read(_MIN_BLOCK)


def _interface(body: bytes, order: str) -> _Interface:
    link, snapshot_length = struct.unpack_from(f"{order}H2xI", body)
    unit, offset, at = 1e-6, 0, 8
    while at + 4 <= len(body):
        code, size = struct.unpack_from(f"{order}HH", body, at)
        value = body[at + 4 : at + 4 + size]
        if code == _END_OF_OPTIONS:
            break
        if code == _TIME_UNIT and value:
            unit = float(2 if value[0] & 0x80 else 10) ** -(value[0] & 0x7F)
        elif code == _TIME_OFFSET and size == 8:
            (offset,) = struct.unpack(f"{order}q", value)
        at += 4 + size + -size % 4
    return _Interface(link, unit, offset, snapshot_length)


def _packet(kind: int, body: bytes, order: str, number: int, interfaces: list[_Interface]) -> Packet:
    if kind == _SIMPLE_PACKET:
        (size,) = struct.unpack_from(f"{order}I", body)
        # Without this limit, the block's padding would count as data. Zero means no limit.
        captured = min(size, interfaces[0].snapshot_length or size)
        return Packet(number, 0.0, interfaces[0].link, body[4 : 4 + captured], size)
    # The older kind has a count of lost packets beside the number of the interface.
    form = "HxxIIII" if kind == _OLD_PACKET else "IIIII"
    interface_id, high, low, captured, size = struct.unpack_from(order + form, body)
    interface = interfaces[interface_id]
    time = ((high << 32) + low) * interface.unit + interface.offset
    return Packet(number, time, interface.link, body[20 : 20 + captured], size)
