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


def request(message: Message, version: int, correlation_id: int) -> bytes:
    return kafkaproto.encode_request(message, version, correlation_id=correlation_id, client_id="me")


def answer(message: Message, version: int, correlation_id: int) -> bytes:
    return kafkaproto.encode_response(message, version, correlation_id=correlation_id)


def written(frames: Iterable[bytes], most: int = 65_000) -> bytes:
    """A capture in which client and server sent the frames in turn, ``most`` bytes in a packet."""
    file = io.BytesIO()
    connection = CaptureWriter(file).connection(CLIENT, SERVER, 0)
    for number, frame in enumerate(frames):
        for start in range(0, len(frame), most):
            connection.add(frame[start : start + most], number / 10, by_client=number % 2 == 0)
    connection.end(9, by_client=True)
    return file.getvalue()


def packets(frames: Iterable[bytes], *, most: int = 65_000) -> list[Packet]:
    """The packets of such a capture."""
    return list(read_packets(written(frames, most)))


def talk(number: int) -> list[bytes]:
    """So many requests and their answers."""
    return [
        frame
        for id_ in range(number)
        for frame in (
            request(UnregisterControllerRequest(controller_id=id_), 0, id_),
            answer(UnregisterControllerResponse(error_message="x" * id_), 0, id_),
        )
    ]


def pairs(found: Capture) -> list[tuple[bytes | None, bytes | None]]:
    return [(one.request and one.request.data, one.answer and one.answer.data) for _, one in found.exchanges]


def block(kind: int, body: bytes, order: str) -> bytes:
    size = len(body) + 12
    return struct.pack(f"{order}II", kind, size) + body + struct.pack(f"{order}I", size)
