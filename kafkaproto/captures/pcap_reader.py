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

_MICROSECOND = 1e-6
_NANOSECOND = 1e-9

_MAGIC_BYTES = 4
_PCAP_TIME_UNITS = {0xA1B2C3D4: _MICROSECOND, 0xA1B23C4D: _NANOSECOND}
"""The magic numbers of pcap files, each with the time unit that it selects."""
_PCAP_FILE_HEADER = "I16xI"
"""Magic number and link type."""
_PCAP_PACKET_HEADER = "IIII"
"""Seconds, fraction of a second, captured length and original length."""
_PCAP_LINK_TYPE_MASK = 0xFFFF
"""The upper bits of the link type field describe a trailing checksum."""

# The block types of pcapng.
_SECTION_BLOCK = 0x0A0D0D0A
_INTERFACE_BLOCK = 1
_OBSOLETE_PACKET_BLOCK = 2
_SIMPLE_PACKET_BLOCK = 3
_ENHANCED_PACKET_BLOCK = 6
_BLOCKS_WITHOUT_PACKETS = {
    _SECTION_BLOCK,
    4,  # name resolution
    5,  # interface statistics
    10,  # decryption secrets
    0x80000001,  # macOS's process list
}

_BYTE_ORDER_MAGIC = 0x1A2B3C4D
_BLOCK_HEADER_BYTES = 8
"""A block starts with its type and its length."""
_BLOCK_TRAILER_BYTES = 4
"""A block ends with a copy of its length."""
_MIN_BLOCK_BYTES = _BLOCK_HEADER_BYTES + _BLOCK_TRAILER_BYTES
_MAX_BLOCK_BYTES = 16 * 2**20
_ALIGNMENT = 4

# The sizes of the fixed fields at the start of a block's body, and of an option.
_INTERFACE_HEADER_BYTES = 8
_SIMPLE_PACKET_HEADER_BYTES = 4
_PACKET_HEADER_BYTES = 20
_OPTION_HEADER_BYTES = 4

# The option codes of an interface block.
_END_OF_OPTIONS = 0
_TIME_UNIT_OPTION = 9
_TIME_OFFSET_OPTION = 14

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
    """Return whether the bytes start a pcap or pcapng file."""
    is_pcap = _detect_pcap_byte_order(data) is not None
    # The type of a section block is the same in both byte orders.
    is_pcapng = data[:_MAGIC_BYTES] == _SECTION_BLOCK.to_bytes(_MAGIC_BYTES)
    return is_pcap or is_pcapng


def read_packets(data: bytes | IO[bytes]) -> Iterator[Packet]:
    """Yield the packets of a pcap or pcapng file, given as bytes or a buffered stream. Raises ``CaptureError``."""
    file = io.BytesIO(data) if isinstance(data, bytes | bytearray | memoryview) else data
    try:
        first_bytes = file.read(_MIN_BLOCK_BYTES)
        byte_order = _detect_pcap_byte_order(first_bytes)
        if byte_order is None:
            yield from _read_pcapng(first_bytes, file)
        else:
            yield from _read_pcap(first_bytes, file, byte_order)
    except (OSError, EOFError, zlib.error) as error:
        raise CaptureError(f"cannot read the rest of the file: {error}") from None


def _detect_pcap_byte_order(data: bytes) -> str | None:
    """Return the ``struct`` prefix for the byte order of a pcap file, or ``None`` for other bytes."""
    if len(data) < _MAGIC_BYTES:
        return None
    for byte_order in ("<", ">"):
        (magic,) = struct.unpack_from(f"{byte_order}I", data)
        if magic in _PCAP_TIME_UNITS:
            return byte_order
    return None


def _read_pcap(first_bytes: bytes, file: IO[bytes], byte_order: str) -> Iterator[Packet]:
    file_header = struct.Struct(byte_order + _PCAP_FILE_HEADER)
    packet_header = struct.Struct(byte_order + _PCAP_PACKET_HEADER)

    header = first_bytes + file.read(file_header.size - len(first_bytes))
    if len(header) < file_header.size:
        raise CaptureError("the file ends in the pcap header")
    magic, link = file_header.unpack(header)
    link &= _PCAP_LINK_TYPE_MASK
    time_unit = _PCAP_TIME_UNITS[magic]

    packet_number = 0
    while header := file.read(packet_header.size):
        packet_number += 1
        if len(header) < packet_header.size:
            raise CaptureError(f"the file ends in the header of packet {packet_number}")
        seconds, fraction, captured_size, size = packet_header.unpack(header)
        if captured_size > _MAX_BLOCK_BYTES:
            raise CaptureError(f"invalid length {captured_size} of packet {packet_number}")

        data = file.read(captured_size)
        if len(data) < captured_size:
            raise CaptureError(f"the file ends in packet {packet_number}")
        yield new_tuple(Packet, (packet_number, seconds + fraction * time_unit, link, data, size))


class _Interface(NamedTuple):
    """A network interface that a pcapng file describes. Both times are in seconds."""

    link: int
    time_unit: float
    time_offset: int
    snapshot_length: int


def _read_pcapng(first_bytes: bytes, file: IO[bytes]) -> Iterator[Packet]:
    """Yield the packets of a pcapng file, from which ``first_bytes`` have already been read."""
    position = 0
    packet_number = 0
    byte_order = "<"
    interfaces: list[_Interface] = []
    block_start = first_bytes
    while block_start:
        if len(block_start) < _MIN_BLOCK_BYTES:
            raise CaptureError(f"the file ends in the header of the block at byte {position}")
        (block_type,) = struct.unpack_from(f"{byte_order}I", block_start)
        if block_type == _SECTION_BLOCK:
            # Each section has its own byte order and its own interfaces.
            (magic,) = struct.unpack_from("<I", block_start, _BLOCK_HEADER_BYTES)
            byte_order = "<" if magic == _BYTE_ORDER_MAGIC else ">"
            interfaces = []

        (size,) = struct.unpack_from(f"{byte_order}4xI", block_start)
        if not _MIN_BLOCK_BYTES <= size <= _MAX_BLOCK_BYTES or size % _ALIGNMENT:
            raise CaptureError(f"invalid length {size} of the block at byte {position}")
        block = block_start + file.read(size - _MIN_BLOCK_BYTES)
        if len(block) < size:
            raise CaptureError(f"the file ends in the block at byte {position}")

        body = block[_BLOCK_HEADER_BYTES:-_BLOCK_TRAILER_BYTES]
        try:
            if block_type == _INTERFACE_BLOCK:
                interfaces.append(_parse_interface(body, byte_order))
            elif block_type in (_ENHANCED_PACKET_BLOCK, _OBSOLETE_PACKET_BLOCK, _SIMPLE_PACKET_BLOCK):
                packet_number += 1
                yield _parse_packet(block_type, body, byte_order, packet_number, interfaces)
            elif block_type not in _BLOCKS_WITHOUT_PACKETS:
                packet_number += 1
                yield Packet(packet_number, time=0.0, link=UNKNOWN_BLOCK, data=block_type.to_bytes(4), size=size)
        except (struct.error, IndexError):
            raise CaptureError(f"the block at byte {position} is incomplete") from None

        position += size
        block_start = file.read(_MIN_BLOCK_BYTES)


def _parse_interface(body: bytes, byte_order: str) -> _Interface:
    link, snapshot_length = struct.unpack_from(f"{byte_order}H2xI", body)
    time_unit = _MICROSECOND
    time_offset = 0
    offset_layout = struct.Struct(f"{byte_order}q")
    for code, size, value in _iter_options(body[_INTERFACE_HEADER_BYTES:], byte_order):
        if code == _TIME_UNIT_OPTION and value:
            time_unit = _decode_time_unit(value[0])
        elif code == _TIME_OFFSET_OPTION and size == offset_layout.size:
            (time_offset,) = offset_layout.unpack(value)
    return _Interface(link, time_unit, time_offset, snapshot_length)


def _iter_options(data: bytes, byte_order: str) -> Iterator[tuple[int, int, bytes]]:
    """Yield the code, the stated size and the value of each option."""
    position = 0
    while position + _OPTION_HEADER_BYTES <= len(data):
        code, size = struct.unpack_from(f"{byte_order}HH", data, position)
        if code == _END_OF_OPTIONS:
            return
        value_start = position + _OPTION_HEADER_BYTES
        yield code, size, data[value_start : value_start + size]
        padding = -size % _ALIGNMENT
        position = value_start + size + padding


def _decode_time_unit(resolution: int) -> float:
    """Return the time unit in seconds. The highest bit selects the base, and the other bits are a negative exponent."""
    base = 2.0 if resolution & 0x80 else 10.0
    exponent = resolution & 0x7F
    return base**-exponent


def _parse_packet(
    block_type: int, body: bytes, byte_order: str, packet_number: int, interfaces: list[_Interface]
) -> Packet:
    if block_type == _SIMPLE_PACKET_BLOCK:
        # This block has no time, and belongs to the first interface.
        (size,) = struct.unpack_from(f"{byte_order}I", body)
        interface = interfaces[0]
        time = 0.0
        data_start = _SIMPLE_PACKET_HEADER_BYTES
        # Without this limit, the block's padding would count as data. Zero means no limit.
        captured_size = min(size, interface.snapshot_length or size)
    else:
        # The obsolete block has a count of lost packets beside the number of the interface.
        layout = "HxxIIII" if block_type == _OBSOLETE_PACKET_BLOCK else "IIIII"
        interface_id, time_high, time_low, captured_size, size = struct.unpack_from(byte_order + layout, body)
        interface = interfaces[interface_id]
        time = ((time_high << 32) + time_low) * interface.time_unit + interface.time_offset
        data_start = _PACKET_HEADER_BYTES

    data = body[data_start : data_start + captured_size]
    return Packet(packet_number, time, interface.link, data, size)
