"""Builds captures of Kafka conversations, and reads them back."""

from __future__ import annotations

import io
import struct
from collections.abc import Iterable

import kafkaproto
from kafkaproto import Message, SchemaSet
from kafkaproto.captures.capture import Capture
from kafkaproto.captures.pcap_reader import Packet, read_packets
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.messages import (
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.protocol.addresses import Address

BUNDLED = SchemaSet.bundled()
CLIENT = Address("127.0.0.1", 40000)
SERVER = Address("127.0.0.1", 9093)

# The block types of pcapng.
SECTION_BLOCK = 0x0A0D0D0A
INTERFACE_BLOCK = 1
OBSOLETE_PACKET_BLOCK = 2
SIMPLE_PACKET_BLOCK = 3
NAME_RESOLUTION_BLOCK = 4
STATISTICS_BLOCK = 5
ENHANCED_PACKET_BLOCK = 6
BYTE_ORDER_MAGIC = 0x1A2B3C4D
_BLOCK_OVERHEAD_BYTES = 12  # the type, and the size at both ends

_OPENED_AT_S = 0
_CLOSED_AT_S = 9
_FRAMES_PER_SECOND = 10


def encode_request(message: Message, version: int, correlation_id: int) -> bytes:
    return kafkaproto.encode_request(message, version, correlation_id=correlation_id, client_id="me")


def encode_response(message: Message, version: int, correlation_id: int) -> bytes:
    return kafkaproto.encode_response(message, version, correlation_id=correlation_id)


def build_pcap(frames: Iterable[bytes], segment_size: int = 65_000) -> bytes:
    """Return a pcap file in which client and server send the frames in turn."""
    file = io.BytesIO()
    connection = CaptureWriter(file).connection(CLIENT, SERVER, _OPENED_AT_S)
    for index, frame in enumerate(frames):
        sent_at_s = index / _FRAMES_PER_SECOND
        is_request = index % 2 == 0
        for start in range(0, len(frame), segment_size):
            connection.add(frame[start : start + segment_size], sent_at_s, by_client=is_request)
    connection.end(_CLOSED_AT_S, by_client=True)
    return file.getvalue()


def build_packets(frames: Iterable[bytes], *, segment_size: int = 65_000) -> list[Packet]:
    """Return the packets of a connection in which client and server send the frames in turn."""
    return list(read_packets(build_pcap(frames, segment_size)))


def build_conversation(exchange_count: int) -> list[bytes]:
    """Return alternating request and response frames, all of them different."""
    frames = []
    for index in range(exchange_count):
        request = UnregisterControllerRequest(controller_id=index)
        response = UnregisterControllerResponse(error_message="x" * index)
        frames.append(encode_request(request, version=0, correlation_id=index))
        frames.append(encode_response(response, version=0, correlation_id=index))
    return frames


def pair_frames(frames: list[bytes]) -> list[tuple[bytes, bytes]]:
    """Group alternating request and response frames into pairs."""
    return list(zip(frames[::2], frames[1::2], strict=True))


def list_frame_pairs(capture: Capture) -> list[tuple[bytes | None, bytes | None]]:
    """Return the request and response frame of each exchange, with ``None`` for a missing one."""
    frame_pairs = []
    for _, exchange in capture.exchanges:
        request_frame = exchange.request.data if exchange.request else None
        response_frame = exchange.response.data if exchange.response else None
        frame_pairs.append((request_frame, response_frame))
    return frame_pairs


def build_block(kind: int, body: bytes, order: str) -> bytes:
    """Build a pcapng block. ``order`` is the byte order in the notation of ``struct``."""
    size = len(body) + _BLOCK_OVERHEAD_BYTES
    return struct.pack(f"{order}II", kind, size) + body + struct.pack(f"{order}I", size)
